package runs

import (
	"bytes"
	"encoding/json"
	"maps"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/redact"
)

// adoptDecisions gives the tasks the decisions in the run journal, and over them those of a plan, which may be nil.
func (r *runner) adoptDecisions(plan *Plan) error {
	all := readState(r, (*history.State).ListDecisions)
	var changed engine.Decided
	if plan != nil {
		changed = maps.Clone(plan.Decisions)
	}
	maps.DeleteFunc(changed, func(key string, value json.RawMessage) bool { return bytes.Equal(all[key], value) })
	maps.Copy(all, changed)
	r.env.decisions.Continue(all, func(changed engine.Decided) {
		_ = r.recordDecisions(changed) // after an error, the run ends at its next record
	})
	return r.recordDecisions(changed)
}

func (r *runner) recordDecisions(changed engine.Decided) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	hasLastLine := r.state.Stop != nil || r.state.End != nil // a survey may follow it
	if len(changed) == 0 || hasLastLine {
		return nil
	}
	return r.recordLocked(history.DecisionsLine{T: "decisions", Decisions: redact.Decisions(r.scrub, changed)})
}
