package planner

import (
	"cmp"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// ListFirstWork returns the work that the plan has left to the beginning of its run.
func ListFirstWork(p *Plan) []engine.LongWork {
	return lists.Filter(p.longWork, func(work engine.LongWork) bool { return work.First != nil })
}

// postponeFor returns engine.Look.Postpone for the entry of a task.
func (w *planWalk) postponeFor(e *Entry) func(engine.LongWork) {
	return func(work engine.LongWork) {
		text := work.Text
		switch {
		case work.First != nil:
			text += ", before " + w.findFirstRisk(e).Address
		case e.Definition.Purpose != engine.AddsMember: // an addition only begins the work, and says so
			text += ", in " + e.Address
		}
		w.plan.longWork = append(w.plan.longWork, work)
		if !slices.Contains(w.plan.Later, text) {
			w.plan.Later = append(w.plan.Later, text)
			e.Usual = cmp.Or(e.Usual, e.Definition.UsualOf(e.Args))
			e.Usual.Seconds += work.Seconds
		}
	}
}

// findFirstRisk returns the first entry that puts a member at risk, or else the present one.
func (w *planWalk) findFirstRisk(present *Entry) *Entry {
	for e := range w.plan.usualEntries() {
		if e.mayChange() && e.Needed && evaluate.RisksMember(e.Deed(), e.Effect, w.memberUnit(e.Host)) {
			return e
		}
	}
	return present
}
