package planner

import (
	"cmp"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// ListFirstWork returns the work that the plan has left to the beginning of its run.
func ListFirstWork(p *Plan) []engine.LongWork { return lists.Filter(chooseWork(p.longWork), isFirst) }

func isFirst(work engine.LongWork) bool { return work.First != nil }

func isOffer(work engine.LongWork) bool { return work.Name != "" && !isFirst(work) }

// chooseWork leaves out either the offers, or the work that they stand for.
func chooseWork(all []engine.LongWork) []engine.LongWork {
	hasOffer := func(work engine.LongWork) bool {
		return slices.ContainsFunc(all, func(other engine.LongWork) bool { return isOffer(other) && other.Name == work.Name })
	}
	if slices.ContainsFunc(all, func(work engine.LongWork) bool { return isFirst(work) && !hasOffer(work) }) {
		return slices.DeleteFunc(slices.Clone(all), isOffer)
	}
	return slices.DeleteFunc(slices.Clone(all), isFirst)
}

// postponeFor returns engine.Look.Postpone for the entry of a task.
func (w *planWalk) postponeFor(e *Entry) func(engine.LongWork) {
	return func(work engine.LongWork) {
		switch {
		case isOffer(work) && !w.isOnWayForward(e):
			return
		case isFirst(work):
			work.Text += ", before the first change"
		case !isOffer(work):
			work.Text += ", in " + e.Address
		}
		if !slices.ContainsFunc(w.plan.longWork, func(earlier engine.LongWork) bool { return earlier.Text == work.Text }) {
			e.Usual = cmp.Or(e.Usual, e.Definition.UsualOf(e.Args))
			e.Usual.Seconds += work.Seconds
		}
		w.plan.longWork = append(w.plan.longWork, work)
	}
}

// listLongWork fills Plan.Later.
func (m *planner) listLongWork() {
	for _, work := range chooseWork(m.plan.longWork) {
		m.plan.Later = lists.AppendNew(m.plan.Later, work.Text)
	}
}
