package runs

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/observe"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// currentBudget returns the cluster's budget without the members that running tasks stop.
// The caller holds mu.
func (r *runner) currentBudget() world.Budget { return r.budgetOf(&r.world.Cluster) }

// budgetOf is currentBudget for any survey.
func (r *runner) budgetOf(c *world.Cluster) world.Budget {
	b := c.Budget()
	for host := range r.down {
		if evaluate.HasHealthyVoter(c, host) {
			b.Healthy--
		}
	}
	return b
}

// markMemberStopping notes that the task is about to stop the member on its host, and
// returns the budget without it. The caller holds mu.
func (x *taskRun) markMemberStopping() *world.Budget {
	x.down[x.host], x.moved = false, time.Now()
	return new(x.noteModel())
}

// unmarkMemberStopping notes that the task has ended. If it succeeded, its Advance has the
// member's new state; else the next survey has.
func (x *taskRun) unmarkMemberStopping(err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if _, ok := x.down[x.host]; !ok {
		return
	}
	x.moved = time.Now()
	delete(x.down, x.host)
	if err != nil {
		x.down[x.host] = true
	}
}

// noteExposure notes the present budget, for the time from now on.
func (r *runner) noteExposure() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.noteModel()
}

// noteModel measures the exposure by the model, and returns its budget. A model without a cluster says
// nothing once a member has answered: quiet surveys add no members to it. The caller holds mu.
func (r *runner) noteModel() world.Budget {
	b := r.currentBudget()
	if b.Known || !r.exposure.Seen {
		r.exposure.Note(b, r.env.now())
	}
	return b
}

// A member may fail while a task waits for something else, or only reads. So the cluster is
// surveyed while tasks run, if no task has done so for watchEvery. A failure counts once it
// has lasted for observe.PauseAgain, and is reported after a second survey.
const watchEvery = 1500 * time.Millisecond

// exposedEvery is how often it is recorded that the cluster still cannot tolerate a failure.
// If the process is killed, only the time since the last record has to be estimated.
const exposedEvery = 5 * time.Second

// watchQuorum begins to survey the cluster while tasks run. The function that it returns
// ends that.
func (r *runner) watchQuorum(ctx context.Context) (end func()) {
	if r.env.Survey == nil || len(r.program.Cluster.Endpoints) == 0 {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	over := make(chan struct{})
	go func() {
		defer close(over)
		for wait := watchEvery; engine.Sleep(ctx, wait); {
			if wait = watchEvery - r.sinceSurvey(); wait <= 0 {
				r.watchOnce(ctx)
				wait = watchEvery
			}
		}
	}()
	return func() {
		cancel()
		<-over
	}
}

func (r *runner) watchOnce(ctx context.Context) {
	began, asked := r.env.now(), time.Now()
	c := r.surveyQuietly(ctx)
	lost := r.lostMembers(&c)
	if len(lost) > 0 {
		if time.Since(asked) > observe.PauseAgain && ctx.Err() == nil { // it has been silent for that long already
			r.adoptSurvey(&c, began, asked)
		}
		if !engine.Sleep(ctx, observe.PauseAgain) {
			return
		}
		asked = time.Now()
		c = r.surveyQuietly(ctx)
		lost = r.lostMembers(&c)
	}
	if ctx.Err() != nil {
		return
	}
	r.adoptSurvey(&c, began, asked)
	r.recordStillExposed()
	r.reportMembers(&c, lost)
}

// sinceSurvey returns how long ago the last survey of a task has ended.
func (r *runner) sinceSurvey() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Since(r.seen)
}

// surveyQuietly surveys the cluster beside the tasks.
func (r *runner) surveyQuietly(ctx context.Context) world.Cluster {
	return r.survey(ctx, time.Time{}, engine.SkipSilent)
}

// adoptSurvey measures the exposure by a quiet survey that was asked for at asked; a failure counts from
// began. In the model it only updates who serves, since a task may be changing the members.
func (r *runner) adoptSurvey(c *world.Cluster, began, asked time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !c.Known || r.seen.After(asked) || r.moved.After(asked) {
		return // a task knows better
	}
	for _, m := range c.Members {
		known := r.world.Cluster.Member(m.ID)
		if _, stopping := r.down[m.Host]; known != nil && !stopping {
			known.Health, known.Why = m.Health, m.Why
		}
	}
	r.noteSurvey(c, began)
}

// noteSurvey measures the exposure by a survey that began at began and has just ended, and records what has
// changed. If that cannot be recorded, the run ends at its next record. The caller holds mu.
func (r *runner) noteSurvey(c *world.Cluster, began time.Time) {
	if !c.Known && began.Before(r.exposure.FirstAnswer) {
		return // it has asked before the cluster was there
	}
	if c.Known && r.exposure.FirstAnswer.IsZero() {
		r.exposure.FirstAnswer = r.env.now()
	}
	budgets := []world.Budget{r.budgetOf(c)}
	if c.Outage.Known {
		budgets = slices.Insert(budgets, 0, c.Outage)
	}
	for _, b := range budgets {
		at, isChange := r.exposure.DateChange(b, began, r.env.now())
		r.exposure.Note(b, at)
		if isChange {
			_ = r.recordLocked(history.SpareLine{T: "spare", Budget: b, At: at})
		}
	}
}

// lostMembers returns what is to be reported of each member that has served during this run
// and does not in c, by ID; of the whole cluster if nobody answers, with the ID "". It leaves
// out what tasks of the run have stopped.
func (r *runner) lostMembers(c *world.Cluster) map[string]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	lost := map[string]string{}
	if !c.Known {
		if slices.ContainsFunc(r.world.Cluster.Members, func(m world.Member) bool { return r.served[m.ID] && !r.hasStopped(m.Host) }) {
			lost[""] = "The cluster no longer answers: " + prose.OneLine(c.Why)
		}
		return lost
	}
	for _, m := range c.Members {
		if m.Health != world.Healthy && r.served[m.ID] && !r.hasStopped(m.Host) {
			lost[m.ID] = c.UniqueLabel(m) + " no longer serves: " + cmp.Or(m.Why, "it does not answer")
		}
	}
	return lost
}

// hasStopped reports whether a task of this run is stopping the member on the host, or has
// stopped it. The caller holds mu.
func (r *runner) hasStopped(host string) bool {
	if _, stopping := r.down[host]; stopping {
		return true
	}
	h := r.world.Hosts[host]
	return h != nil && h.Units[r.program.Cluster.On(host).Unit] == "stopped"
}

// reportMembers reports each member that was lost, once, and then that it serves again.
func (r *runner) reportMembers(c *world.Cluster, lost map[string]string) {
	var texts []string
	r.mu.Lock()
	for _, id := range slices.Sorted(maps.Keys(lost)) {
		if !r.missed[id] {
			r.missed[id] = true
			texts = append(texts, lost[id])
		}
	}
	for _, id := range slices.Sorted(maps.Keys(r.missed)) {
		m := c.Member(id)
		switch {
		case lost[id] != "" || !c.Known:
			continue
		case m != nil && m.Health == world.Healthy:
			texts = append(texts, c.UniqueLabel(*m)+" serves again")
		case id == "":
			texts = append(texts, "The cluster answers again")
		}
		delete(r.missed, id)
	}
	r.noteServing(c)
	r.mu.Unlock()
	for _, text := range texts {
		if c.Known {
			text += " (" + c.Budget().String() + ")"
		}
		r.emit(Event{Kind: Finding, Message: text + "."})
	}
}

// noteServing remembers which members serve. The caller holds mu.
func (r *runner) noteServing(c *world.Cluster) {
	for _, m := range c.Members {
		if m.Health == world.Healthy {
			r.served[m.ID] = true
		}
	}
}

// recordStillExposed records, if the last record is some time ago, that the cluster still
// cannot tolerate a failure.
func (r *runner) recordStillExposed() {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.env.now()
	if r.exposure.Since.IsZero() || now.Sub(r.recorded) < exposedEvery {
		return
	}
	b := r.exposure.Last
	if !b.IsExposed() {
		return // the members do not answer at this moment
	}
	_ = r.recordLocked(history.SpareLine{T: "spare", Budget: b, At: now})
}
