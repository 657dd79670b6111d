// Package watch follows the quorum of the cluster while a run works on it. It knows which members the run is stopping,
// which ones it has lost, and for how long the cluster could not tolerate a failure. It must not know tasks or hosts.
package watch

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Run is what a Watch needs of its run.
type Run struct {
	// Lock guards Model and the Watch, so that the run can ask a guard, claim a stop and record its intent in one step.
	Lock    sync.Locker
	Model   *world.World
	Cluster engine.Cluster
	Now     func() time.Time

	// These are called with Lock.
	Record     func(history.SpareLine)
	LastRecord func() time.Time

	// These are called without Lock.
	Survey func(context.Context) world.Cluster // does not wait for endpoints that are known to be silent
	Say    func(sentence string)
}

// Watch is the watch of one process. The caller of any method but Start holds Run.Lock, or runs no task.
type Watch struct {
	Exposure history.Exposure

	run      Run
	surveyed time.Time       // when the last survey of a task has ended
	moved    time.Time       // when a task last began to stop a member, or changed who serves
	stops    map[string]stop // by host
	paused   []string        // the IDs of the members that tasks keep from serving
	served   map[string]bool // by ID, the members that were seen to serve
	missed   map[string]bool // by ID, the members that are reported as lost
}

// stop is how far a task has come with the stop of a member, as long as the model does not have the result.
type stop int

const (
	underway stop = iota
	failed        // the next survey shows whether the member serves
)

func New(run Run) *Watch {
	return &Watch{run: run, stops: map[string]stop{}, served: map[string]bool{}, missed: map[string]bool{}}
}

// TakeSurvey puts the survey of a task into the model. isCutShort says that the members had no time to answer.
func (w *Watch) TakeSurvey(c world.Cluster, began time.Time, isCutShort bool) {
	w.run.Model.Cluster, w.surveyed = c, time.Now()
	maps.DeleteFunc(w.stops, func(_ string, s stop) bool { return s == failed })
	w.noteServing(&c)
	if !isCutShort {
		w.measureSurvey(&c, began)
	}
}

// SinceSurvey returns how long ago the last survey of a task has ended.
func (w *Watch) SinceSurvey() time.Duration { return time.Since(w.surveyed) }

// Advance applies the effect of a task to the model. It returns the budgets before and after it; nil if they are equal.
func (w *Watch) Advance(effect func(*world.World)) (before, after *world.Budget) {
	b := w.run.Model.Cluster.Budget()
	effect(w.run.Model)
	a := w.run.Model.Cluster.Budget()
	w.measureModel()
	if a == b {
		return nil, nil
	}
	w.moved = time.Now()
	return &b, &a
}

// BeginStop notes that a task with this verdict is about to stop the member on a host, or to pause a member. It returns
// the budget without that member.
func (w *Watch) BeginStop(host string, v world.Verdict) world.Budget {
	w.moved = time.Now()
	if v.Stops {
		w.stops[host] = underway
	}
	if v.Pauses != "" {
		w.paused = lists.AppendNew(w.paused, v.Pauses)
	}
	return w.measureModel()
}

// EndStop notes that such a task has ended. After a success, Advance brings the member's new state. After a
// failure, the next survey does.
func (w *Watch) EndStop(host string, v world.Verdict, hasFailed bool) {
	if slices.Contains(w.paused, v.Pauses) {
		w.paused, w.moved = lists.Without(w.paused, v.Pauses), time.Now()
		w.measureModel()
	}
	if !w.isStopping(host) {
		return
	}
	w.moved = time.Now()
	delete(w.stops, host)
	if hasFailed {
		w.stops[host] = failed
	}
}

// WithdrawStop notes that the member still serves, because its task asks the guard again.
func (w *Watch) WithdrawStop(host string, v world.Verdict) {
	w.EndStop(host, v, false)
	w.measureModel()
}

// ListStopping returns the hosts whose members serve in the model, although tasks may have stopped them.
func (w *Watch) ListStopping() []string { return slices.Sorted(maps.Keys(w.stops)) }

func (w *Watch) isStopping(host string) bool {
	_, isStopping := w.stops[host]
	return isStopping
}

// HasStopped reports whether a task of this process is stopping the member on a host, or has stopped it.
func (w *Watch) HasStopped(host string) bool {
	return w.isStopping(host) || w.unitState(host) == "stopped"
}

// HasStarted reports whether this process has started the member on a host, and has not stopped it since.
func (w *Watch) HasStarted(host string) bool { return strings.HasPrefix(w.unitState(host), "start") }

func (w *Watch) unitState(host string) string {
	h := w.run.Model.Hosts[host]
	if h == nil {
		return ""
	}
	return h.Units[w.run.Cluster.On(host).Unit]
}

// budgetOf returns the budget of a survey without the members that tasks are stopping or pausing.
func (w *Watch) budgetOf(c *world.Cluster) world.Budget {
	return c.BudgetWithout(w.ListStopping(), w.paused)
}

// measureModel measures the exposure by the model, and returns its budget. A model without a cluster says nothing once
// a member has answered, because the watch's own surveys add no members to the model.
func (w *Watch) measureModel() world.Budget {
	b := w.budgetOf(&w.run.Model.Cluster)
	if b.Known || !w.Exposure.Seen {
		w.Exposure.Note(b, w.run.Now())
	}
	return b
}

// measureSurvey measures the exposure by a survey that has just ended, and records what has changed.
func (w *Watch) measureSurvey(c *world.Cluster, began time.Time) {
	if !c.Known && began.Before(w.Exposure.FirstAnswer) {
		return // it has asked before the cluster was there
	}
	if c.Known && w.Exposure.FirstAnswer.IsZero() {
		w.Exposure.FirstAnswer = w.run.Now()
	}
	if !c.Known && c.Refused { // the members may well serve their other clients
		w.Exposure.EndOutage(began)
	}
	budgets := []world.Budget{w.budgetOf(c)}
	if c.Outage.Known {
		budgets = slices.Insert(budgets, 0, c.Outage)
	}
	for _, b := range budgets {
		at, isChange := w.Exposure.DateChange(b, began, w.run.Now())
		w.Exposure.Note(b, at)
		if isChange {
			w.run.Record(history.SpareLine{T: "spare", Budget: b, At: at})
		}
	}
}

func (w *Watch) noteServing(c *world.Cluster) {
	for _, m := range c.Members {
		if m.Health == world.Healthy {
			w.served[m.ID] = true
		}
	}
}
