package planner

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/observe"
)

// planLoss asks the task's type what the cluster would lose.
func (w *planWalk) planLoss(ctx context.Context, t *engine.Task, e *Entry, s *engine.Scope, args cty.Value) {
	if !t.Type.MayLose() {
		return
	}
	var host conn.Reader
	if spec, ds := evaluate.HostSpec(w.program, t, e.Host, s); !ds.HasErrors() {
		if planned, err := w.host(ctx, spec); err == nil { // else the task's own observation reports it
			host = planned.Reader
		}
	}
	look := w.env.NewLook(w.program, host)
	if !w.asksAnew {
		look.Consent = w.past.FindConsent(false)
	}
	if w.isOnWayForward(e) { // else the run would ask in vain
		look.Postpone = w.postponeFor(e)
	}
	defer observe.BeginOnHosts(&look, observe.LossOf(t.Type), observe.ForPlan)()
	defer w.reportIfSlow(*e, &look)()
	e.loss = t.Type.Loses(ctx, look, args, w.world)
}

// planDoubtfulLoss is planLoss for a task that would fail in the present state. A resumed run may still come to it, for
// example after it has stopped the members again.
func (w *planWalk) planDoubtfulLoss(ctx context.Context, t *engine.Task, e Entry, s *engine.Scope, args cty.Value) {
	if w.resumed != nil && !w.closes() {
		w.planLoss(ctx, t, &e, s, args)
		w.resumed.doubtful = append(w.resumed.doubtful, e)
	}
}

// listLosses gives the plan each loss once. The run asks about one that is not certain when it comes to that task.
func (m *planner) listLosses() {
	var entries []Entry
	if m.resumed != nil && !m.isAbort() {
		for _, loss := range m.past.Head.Losses {
			entries = append(entries, Entry{loss: loss})
		}
		entries = append(entries, m.resumed.doubtful...)
	}
	var texts, listed []string
	for _, e := range append(entries, m.plan.Entries...) {
		loss := e.loss
		isSettled := m.resumed != nil && !m.past.MustConfirm(loss)
		switch {
		case loss == engine.Loss{}, isSettled, slices.Contains(listed, loss.Typed):
			continue
		case loss.Typed == "":
			m.addWarnings(engine.Diagnostics{{Summary: "Cannot tell whether the cluster loses " + loss.What, Detail: loss.Detail}})
		case e.Perhaps:
			texts = append(texts, fmt.Sprintf("%s if %s runs; you must then type %q", loss.What, e.Address, loss.Typed))
		default:
			texts = append(texts, fmt.Sprintf("%s; you must type %q", loss.What, loss.Typed))
			m.plan.Losses = append(m.plan.Losses, loss)
		}
		listed = append(listed, loss.Typed)
	}
	m.plan.Headline.Loses = strings.Join(texts, "; ")
	m.plan.Counts.Questions += len(m.plan.Losses)
}
