package render

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// loopKey matches the key of a round in an address.
var loopKey = lazyregexp.New(`\["(?:[^"\\]|\\.)*"\]`)

func withoutKeys(address string) string { return loopKey.ReplaceAllString(address, "") }

func plainKey(key string) string { return cleanLine(strings.Trim(key, `["]`)) }

// entryGroup is entries of a short plan that follow each other. If a playbook is called for several elements, its tasks
// are one group with a heading. Without that, a stop and a start of each member would look like a stop of all members.
type entryGroup struct {
	loop    string // the address of that call, without its own key; "" for the tasks between such calls
	entries []*runs.Entry
}

// groupByLoop assigns each entry to the innermost of its calls that has more than one round.
func groupByLoop(entries []*runs.Entry) (groups []entryGroup) {
	keys := map[string][]string{} // by loop
	for _, e := range entries {
		for _, loop := range listLoops(e) {
			keys[loop] = lists.AppendNew(keys[loop], entryGroup{loop: loop}.keyOf(e))
		}
	}
	for _, e := range entries {
		innermost := ""
		for _, loop := range listLoops(e) {
			if len(keys[loop]) > 1 {
				innermost = loop
			}
		}
		if len(groups) == 0 || groups[len(groups)-1].loop != innermost {
			groups = append(groups, entryGroup{loop: innermost})
		}
		last := &groups[len(groups)-1]
		last.entries = append(last.entries, e)
	}
	return groups
}

// listLoops returns the calls with a key that lead to an entry, the outermost first.
func listLoops(e *runs.Entry) []string {
	call := runs.CallPath(e.Address)
	return lists.Map(loopKey.FindAllStringIndex(call, -1), func(at []int) string { return call[:at[0]] })
}

// keyOf returns the round of the group's loop to which an entry belongs.
func (g entryGroup) keyOf(e *runs.Entry) string {
	if g.loop == "" {
		return ""
	}
	return loopKey.FindString(e.Address[len(g.loop):])
}

// listKeys returns the rounds of the loop, in their order; none for the tasks between loops.
func (g entryGroup) listKeys() (keys []string) {
	for _, e := range g.entries {
		keys = lists.AppendNew(keys, plainKey(g.keyOf(e)))
	}
	return lists.Without(keys, "")
}

// describe returns the heading of a loop.
func (g entryGroup) describe(plan *runs.Plan) string {
	keys := g.listKeys()
	if slices.ContainsFunc(plan.Entries, func(e runs.Entry) bool { return e.Parallel > 1 && e.Address == g.loop+g.keyOf(g.entries[0]) }) {
		return "For " + strings.Join(keys, ", ") + ", side by side:"
	}
	return "For " + strings.Join(keys, ", then ") + ":"
}
