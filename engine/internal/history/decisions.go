package history

import (
	"maps"

	"github.com/etcdplay/etcdplay/engine"
)

// DecisionsLine has the decisions that are new or have changed: those of a process's plan, or one that a task has made.
type DecisionsLine struct {
	T         string         `json:"t"` // "decisions"
	Decisions engine.Decided `json:"decisions"`
}

// ListDecisions returns the latest value of each decision. The result is never nil.
func (f *State) ListDecisions() engine.Decided {
	all := engine.Decided{}
	for _, line := range f.lines {
		if KindOf(line) == "decisions" {
			_ = DecodeLine(line, func(l DecisionsLine) { maps.Copy(all, l.Decisions) }) // tasks cope with missing decisions
		}
	}
	return all
}
