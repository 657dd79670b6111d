package runs

import (
	"context"
	"errors"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/maxage"
	"github.com/etcdplay/etcdplay/engine/world"
)

// stagesOfChange returns the safety sequence of every change. Nothing is sent before announce, and nothing but the start
// probe before apply.
func stagesOfChange() []stage {
	return []stage{
		(*change).checkMembers,
		(*change).observeState,
		(*change).findEarlierChange,
		(*change).planFromState,
		(*change).refuseRemovedMembers,
		(*change).checkRemoval,
		(*change).checkRest,
		(*change).checkOtherClusters,
		(*change).awaitOtherRuns,
		(*change).confirmRepetition,
		(*change).compareWithPlan,
		(*change).confirmLosses,
		(*change).consultGuard,
		(*change).awaitOtherRounds,
		(*change).announce,
		(*change).probeStart,
		(*change).consultGuardAgain,
		(*change).apply,
	}
}

type stage func(*change, context.Context) (stageEnd, error)

// stageEnd says what follows a stage that has no error.
type stageEnd int

const (
	nextStage    stageEnd = iota
	finished              // the change has its results
	observeAgain          // time has passed, so all stages begin again
)

// change is one pass through stagesOfChange.
type change struct {
	*taskRun
	conn conn.Host // nil if the task has no host
	look engine.Look

	observed  engine.State
	repeat    history.Repeat
	planned   engine.Planned
	predicted cty.Value
	takesOver []string // IDs of runs
	verdict   world.Verdict
	budget    world.Budget
	results   cty.Value

	// The observation is out of date if one of these differs later.
	questions int32 // about losses, by any round
	wakes     int   // from suspensions of the process
	// hasWaited says that the intent has waited too long for the fleet's store.
	hasWaited bool
}

// makeChange returns the results of the task's change, which may turn out not to be needed.
func (x *taskRun) makeChange(ctx context.Context, host conn.Host, look engine.Look) (cty.Value, error) {
	for {
		c := &change{taskRun: x, conn: host, look: look}
		end, err := c.runStages(ctx)
		if err != nil || end != observeAgain {
			return c.results, err
		}
		look.Quiet = x.endQuiet()
	}
}

func (c *change) runStages(ctx context.Context) (stageEnd, error) {
	for _, stage := range stagesOfChange() {
		end, err := stage(c, ctx)
		if err != nil || end != nextStage {
			return end, err
		}
	}
	return finished, nil
}

func (c *change) checkMembers(ctx context.Context) (stageEnd, error) {
	if c.runsAgain { // a later task may still have to be settled
		return nextStage, nil
	}
	return nextStage, c.membersAsLeft(ctx)
}

// observeState reads the host and surveys the cluster side by side. The guard needs both.
func (c *change) observeState(ctx context.Context) (_ stageEnd, err error) {
	c.questions = c.lossQuestions.Load()
	surveyed := make(chan struct{})
	go func() {
		defer close(surveyed)
		if c.t.Type.Surveyed {
			c.surveySince(ctx, c.look.Quiet, c.modelPolicy())
		}
	}()
	defer func() { <-surveyed }() // also after a panic
	c.observed, err = c.observe(ctx, c.look)
	<-surveyed
	if err != nil {
		c.emitStart(engine.Planned{})
	}
	return nextStage, err
}

// findEarlierChange finishes a change that an earlier attempt of the phase has made, and that cannot be made twice.
func (c *change) findEarlierChange(context.Context) (stageEnd, error) {
	c.repeat = c.asRepeat(c.observed)
	done, results, remains := c.findRemaining(c.repeat)
	if !remains {
		return nextStage, nil
	}
	c.emitStart(done)
	c.how, c.changed, c.results = Already, false, results
	return finished, nil
}

// planFromState finishes a change that is not needed.
func (c *change) planFromState(ctx context.Context) (stageEnd, error) {
	if c.runsAgain {
		c.observed = engine.State{} // the observation says that the command is not needed
	}
	c.planned, c.predicted = c.planNow(c.observed)
	for _, text := range c.planned.Secrets {
		c.scrub.Add(text)
	}
	if !c.planned.Needed && c.predicted.IsWhollyKnown() {
		c.emitStart(c.planned)
		c.how, c.changed, c.results = Already, false, c.withEarlierChange(c.repeat, c.predicted)
		plain, _ := c.predicted.UnmarkDeep()
		return finished, c.verify(ctx, c.look, plain)
	}
	if err := c.refuseForeignMember(ctx, c.look); err != nil {
		return nextStage, err
	}
	c.emitStart(c.planned)
	c.how, c.changed = Executed, true
	return nextStage, nil
}

func (c *change) checkRemoval(context.Context) (stageEnd, error) {
	return nextStage, decide(c.runWalk, func(w next.Walk) next.Decision { return w.Removal(c.t, c.plain, c.place) }).Err()
}

func (c *change) checkOtherClusters(ctx context.Context) (stageEnd, error) {
	return nextStage, c.guardNeighbours(ctx, c.look, c.planned)
}

// awaitOtherRuns waits for the commands of the runs that this change takes over.
func (c *change) awaitOtherRuns(ctx context.Context) (_ stageEnd, err error) {
	c.takesOver, err = c.listTakeovers(ctx, c.look)
	if err != nil {
		return nextStage, err
	}
	isOutdated, err := c.awaitCommands(ctx, c.takesOver)
	if isOutdated {
		return observeAgain, err
	}
	return nextStage, err
}

func (c *change) confirmRepetition(ctx context.Context) (stageEnd, error) {
	isDone, err := c.confirmSecondRun(ctx)
	if err != nil || !isDone {
		return nextStage, err
	}
	c.results, err = c.takeAsDone()
	return finished, err
}

func (c *change) compareWithPlan(context.Context) (stageEnd, error) {
	if c.attempt == 1 {
		if err := c.checkAgainstPlan(&c.predicted); err != nil {
			return nextStage, err
		}
	}
	if c.attempt == 1 || c.runsAgain { // then the first attempt may only have found the command done
		return nextStage, c.refuseUnapproved(c.predicted)
	}
	return nextStage, nil
}

func (c *change) confirmLosses(ctx context.Context) (stageEnd, error) {
	err := c.checkLoss(ctx, c.look)
	if c.wasOperatorAsked() {
		return observeAgain, err
	}
	return nextStage, err
}

// wasOperatorAsked reports whether this round or another one has asked about a loss since the observation.
func (c *change) wasOperatorAsked() bool { return c.lossQuestions.Load() != c.questions }

// consultGuard returns hooksDue if the guard agrees, and before tasks have to run first.
func (c *change) consultGuard(ctx context.Context) (_ stageEnd, err error) {
	c.verdict, c.budget, err = c.checkGuard(ctx, c.observed)
	if err != nil {
		return nextStage, err
	}
	if err := c.guardProbe(&c.verdict); err != nil {
		return nextStage, err
	}
	if c.planned.Needed || c.verdict.Stops {
		return nextStage, c.checkHooks(c.verdict)
	}
	return nextStage, nil
}

// awaitOtherRounds waits until the guards of the rounds that act together have agreed.
func (c *change) awaitOtherRounds(ctx context.Context) (stageEnd, error) {
	c.wakes = c.suspensions.countNow()
	if err := c.awaitGuards(ctx); err != nil {
		return nextStage, err
	}
	if c.wasOperatorAsked() {
		return observeAgain, nil
	}
	return nextStage, c.refuseForeignMember(ctx, c.look) // the guard may have waited
}

// announce writes the run's note on the hosts, and the intent into the run journal.
func (c *change) announce(ctx context.Context) (stageEnd, error) {
	guarded := time.Now()
	if c.changesCluster() {
		c.notes.Leave(ctx, c.takesOver)
	}
	err := c.recordIntent(c.observed, c.verdict, c.budget)
	c.hasWaited = c.env.Fleet.Mirror != nil && time.Since(guarded) > maxage.BeforeMirror
	return nextStage, err
}

// wasHeldUp reports whether the process was suspended, or has waited for the store, since the guard has agreed.
func (c *change) wasHeldUp() bool { return c.hasWaited || c.suspensions.countNow() != c.wakes }

func (c *change) probeStart(ctx context.Context) (stageEnd, error) {
	if c.probe.Host == "" || c.wasHeldUp() {
		return nextStage, nil
	}
	if err := c.makeProbe(ctx); err != nil {
		return nextStage, err
	}
	c.look.Quiet = c.endQuiet()
	return nextStage, nil
}

// consultGuardAgain withdraws the intent if the guard no longer agrees, or if the observation may be out of date.
func (c *change) consultGuardAgain(ctx context.Context) (stageEnd, error) {
	if !c.wasHeldUp() {
		if err := c.confirmGuard(ctx, c.observed, c.verdict); err != nil {
			return nextStage, c.recordOutcome(history.EffectNone, err)
		}
	}
	if c.wasHeldUp() {
		return observeAgain, c.recordFailure(history.EffectNone, errors.New("the process was suspended before the change was started"), nil)
	}
	return nextStage, nil
}

func (c *change) apply(ctx context.Context) (_ stageEnd, err error) {
	hands := engine.Hands{Look: c.look, Host: c.conn, Stop: c.stopped(), Afterwards: c.postpone}
	if c.env.ShowsOutput && len(c.t.Withheld) == 0 {
		hands.ShowOutput = c.showLastLine
	}
	hands.Guard = func(ctx context.Context) error { return c.confirmGuard(ctx, c.observed, c.verdict) }
	c.results, err = c.applyAndVerify(ctx, hands, c.observed, c.planned)
	c.endStop(err)
	return finished, err
}
