package planner

import (
	"errors"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/world"
)

// The plan of a resume goes past a task that would fail now, because the run may wait for what is missing. This file
// finds the first failure for which waiting cannot help, so that nothing is stopped or removed on the way to it.

// errEdited says that a change was sent with other arguments than it has now.
var errEdited = errors.New("the files were edited")

// Obstacle is a task at which a resumed run is certain to stop.
type Obstacle struct {
	Address  string
	Findings engine.Diagnostics
	Cause    error

	index int // of its entry
}

// FindCertainObstacle returns the obstacle in the plan of a resume; nil if there is none.
func FindCertainObstacle(p *Plan) *Obstacle { return p.obstacle }

// noteObstacle judges the failure that the plan has just found at the entry with an index. After a failure, the model no
// longer says what the run would find.
func (w *planWalk) noteObstacle(t *engine.Task, index int) {
	e := &w.plan.Entries[index]
	if w.resumed.hasDoubt || w.isAbort() || !w.isOnWayForward(e) {
		return
	}
	w.resumed.hasDoubt = true
	if w.isCertain(t, e) {
		w.plan.obstacle = &Obstacle{Address: e.Address, Findings: w.plan.Failed, Cause: w.plan.cause, index: index}
	}
}

func (w *planWalk) isCertain(t *engine.Task, e *Entry) bool {
	cause, c := w.plan.cause, &w.world.Cluster
	_, isRefusal := errors.AsType[*world.Refusal](cause)
	isBeforeSettling := slices.ContainsFunc(w.plan.Entries, func(e Entry) bool { return e.Open }) || w.past.IsOpen(e.Address)
	switch {
	case errors.Is(cause, errEdited):
		return true
	case errors.Is(cause, outcome.ErrDrift):
		return !isBeforeSettling
	case !isRefusal && !errors.Is(cause, errPlanned): // a host or a reading has failed
		return false
	case isBeforeSettling, !c.Known, c.Uncertain, w.without != nil, w.mayRunTasksAgainFor(t, e):
		return false
	case e.Verdict.Err() != nil:
		return e.isRefusedForGood
	}
	return w.world.WithStarted(w.memberUnit).Cluster.Budget() == c.Budget()
}

// isRefusedForGood reports whether a check of the guard also fails once all members serve that may only be starting.
func (w *planWalk) isRefusedForGood(t *engine.Task, e *Entry, args cty.Value, state engine.State) bool {
	later := t.Type.Guard(e.Host, args, state, w.world.WithStarted(w.memberUnit).WithStopped(w.alongside))
	return slices.ContainsFunc(later.Checks, func(c world.Check) bool {
		return !c.Holds && slices.ContainsFunc(e.Verdict.Checks, func(now world.Check) bool { return now.ID == c.ID && !now.Holds })
	})
}

func (w *planWalk) memberUnit(host string) string { return w.program.Cluster.On(host).Unit }

// mayRunTasksAgainFor reports whether the last finished change on a host that the entry concerns is a state, such as a
// stop. If that is lost, the run restores it first, and the plan does not foresee that.
func (w *planWalk) mayRunTasksAgainFor(t *engine.Task, e *Entry) bool {
	host := e.Host
	if e.Args != cty.NilVal {
		args, _ := e.Args.UnmarkDeep()
		for _, id := range evaluate.MemberIDArguments(t, args) {
			if m := w.world.Cluster.Find(id); m != nil {
				host = m.Host
			}
		}
	}
	for _, earlier := range slices.Backward(w.plan.Entries) {
		isFinishedChange := earlier.Recorded && !earlier.Skipped && earlier.Effect != engine.Read
		if isFinishedChange && earlier.Host == host && earlier.Definition != nil {
			return earlier.Definition.Lasting()
		}
	}
	return false
}

// refuseAtObstacle ends the plan of a resume at its obstacle, unless the run has something else to do first, such as the
// start of a member that it has stopped. The run then stops before its first harm.
func (m *planner) refuseAtObstacle() {
	o := m.plan.obstacle
	if o == nil || len(m.past.Pairs.ListLeft()) > 0 {
		return
	}
	isRefused := outcome.StatusOf(o.Cause) == outcome.Refused
	for _, e := range m.plan.Entries[:o.index] {
		mayBeSkipped := e.Place == engine.InRescue && e.Perhaps
		if isDue := e.Open || (e.mayChange() && e.Needed && !mayBeSkipped); !isDue {
			continue
		}
		isNewStep := e.Place == engine.InPhase && !e.Open
		if isNewStep && evaluate.RisksMember(e.Deed(), e.Effect, m.plan.Program.Cluster.On(e.Host).Unit) {
			isRefused = true
			break
		}
		if isCommand := e.Definition != nil && e.Definition.Opaque; !isNewStep || !isCommand {
			return
		}
	}
	if !isRefused {
		return
	}
	m.plan.Entries, m.plan.Outputs = m.plan.Entries[:o.index+1], nil
	m.plan.Failed, m.plan.cause = o.Findings, o.Cause
}

// RefuseResume makes the plan of a resume fail, and says how to go on.
func RefuseResume(p *Plan, past *history.State, cause error, findings engine.Diagnostics) {
	obstacle := next.Lasting
	if evaluate.NeedsAbort(cause) {
		obstacle = next.Final
	}
	advice := next.Advise(past, obstacle)
	p.Failed, p.cause, p.Advice, p.GoOn = findings, cause, advice.Sentence, advice.Command
	if earlier := past.ListEarlierChanges(); len(earlier) > 0 && past.WayBack.State != history.WayBackDone {
		p.Advice = "The earlier changes of the run were not undone; the last was " + earlier[len(earlier)-1] + ". " + p.Advice
	}
}
