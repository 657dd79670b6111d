package evaluate

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
)

// CallPath returns the calls in an address: `task.join["b"]/` in `task.join["b"]/task.add`.
// Slashes in keys, between quotes, do not count.
func CallPath(address string) string {
	end, quoted := 0, false
	for i := 0; i < len(address); i++ {
		switch c := address[i]; {
		case quoted && c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case c == '/' && !quoted:
			end = i + 1
		}
	}
	return address[:end]
}

// OutermostCall returns the round of the program with a prefix to which an address belongs: `task.join["b"]` of
// `task.join["b"]/task.add`.
func OutermostCall(address, prefix string) string {
	for len(CallPath(address)) > len(prefix) {
		address = strings.TrimSuffix(CallPath(address), "/")
	}
	return address
}

// TaskName returns the name of a task in its own playbook: "add" of `task.join["b"]/task.add`, and
// "stop" of `task.stop["a"]`.
func TaskName(address string) string {
	name, _, _ := strings.Cut(address[len(CallPath(address)):], "[")
	return strings.TrimPrefix(name, "task.")
}

// WithoutKeys returns an address without the keys of loops: `task.join/task.add` of
// `task.join["b"]/task.add`.
func WithoutKeys(address string) string {
	var b strings.Builder
	quoted, inKey := false, false
	for i := 0; i < len(address); i++ {
		switch c := address[i]; {
		case quoted && c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '[' || c == ']':
			inKey = c == '['
		case !inKey:
			b.WriteByte(c)
		}
	}
	return b.String()
}

// IsHook reports whether an address is that of a hook's task.
func IsHook(address string) bool { return strings.HasPrefix(address, "hook.") }

// BelongsTo reports whether address is one of the tasks, a round of one, or a task of a
// playbook that one of them calls.
func BelongsTo(address string, tasks []string) bool {
	return slices.ContainsFunc(tasks, func(t string) bool {
		rest, ok := strings.CutPrefix(address, t)
		return ok && (rest == "" || rest[0] == '[' || rest[0] == '/')
	})
}

// ListRepeated returns the addresses of the tasks that count as not run after the phase has failed.
func ListRepeated(ph *engine.Phase, prefix string) (addresses []string) {
	for _, t := range slices.Concat(ph.Tasks, ph.Rescue, ph.Always) {
		if !t.StaysDone {
			addresses = append(addresses, prefix+"task."+t.Name)
		}
	}
	return addresses
}

// ListRemembered returns the addresses of the tasks whose changes a phase remembers when it begins again.
func ListRemembered(ph *engine.Phase, prefix string) []string {
	return ListRepeated(&engine.Phase{Tasks: ph.Tasks}, prefix)
}

// IsUnknownLoop reports whether the address stands for all rounds of a loop whose list only the run knows.
func IsUnknownLoop(address string) bool { return strings.HasSuffix(address, "[*]") }
