package operation

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/advice"
)

// CommandWith returns the command that plans or runs the playbook again, with these values as NAME=VALUE. It
// lacks inventory and cluster, which the console adds. A secret is replaced by VALUE.
func (op *Operation) CommandWith(values []string) string {
	return op.FormatCommand(op.Invocation.Vars, values)
}

func nameOfValue(value string) string {
	name, _, _ := strings.Cut(value, "=")
	return strings.TrimSpace(name)
}

// FormatCommand is CommandWith for a request that is not open. public are those of its values that are no secrets.
func (req *Request) FormatCommand(public, values []string) string {
	words := []string{"run", req.Playbook}
	if req.Dry {
		words[0] = "plan"
	}
	for _, path := range req.VarsFiles {
		words = append(words, "--vars-file", path)
	}
	for _, v := range req.Vars {
		name := nameOfValue(v)
		bound := findValue(public, name) // with an absolute path or time
		switch {
		case slices.ContainsFunc(values, func(other string) bool { return strings.HasPrefix(other, name+"=") }):
		case bound >= 0:
			words = append(words, "--var", public[bound])
		default:
			words = append(words, "--var", name+"=VALUE")
		}
	}
	for _, v := range values {
		words = append(words, "--var", v)
	}
	if !req.Dry {
		for _, id := range req.TakesOver {
			words = append(words, "--take-over", id)
		}
	}
	if req.SkipHooks {
		words = append(words, "--skip-hooks")
	}
	return advice.Command(words...)
}
