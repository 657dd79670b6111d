package runs

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// isGivenTimeout reports whether an input may differ from the one with which the run was started. A timeout decides
// how long a task may take, and not what it does. Only --var counts, since later processes get that from the run journal.
func isGivenTimeout(in engine.Input) bool { return in.IsTimeout && in.Source == "--var" }

// recordTimeouts records the timeouts that this process was given, so that a later resume or abort has them too.
func (r *runner) recordTimeouts(inv Invocation) error {
	changed := lists.Filter(inv.Vars, func(assignment string) bool {
		name, _, _ := strings.Cut(assignment, "=")
		isTimeout := slices.ContainsFunc(r.program.Inputs, func(in engine.Input) bool { return in.Name == name && isGivenTimeout(in) })
		return isTimeout && !slices.Contains(r.state.Head.Invocation.Vars, assignment)
	})
	if len(changed) == 0 {
		return nil
	}
	return r.record(history.OverrideLine{T: "override", Text: prose.List(changed), Vars: changed, By: r.by, At: r.env.now()})
}
