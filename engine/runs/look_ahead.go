package runs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// Nothing is stopped or removed ahead of a refusal that is certain. The plan of a new run ends at its first refusal. But a
// resume goes on in spite of its plan's doubts, and a plan cannot always tell which member is removed after an addition.
// In these two cases, the run plans its rest before it puts a member at risk.

var errObstacleAhead = errors.New("a later task would stop the run")

// lookAhead is what a process has found out about the rest of its run.
type lookAhead struct {
	mu      sync.Mutex
	isClear bool     // the last plan has judged all tasks, and none was an obstacle
	planned []string // the addresses of the changes before which the run has planned
	// announced has the summaries of the announcements that the operator has seen.
	announced []string
	first     []engine.LongWork // that the last plan has left to the run, and that is not done
}

// follow notes the plan that the operator has seen.
func (a *lookAhead) follow(plan *Plan, isResumed bool) {
	doubtful, _ := plan.FirstObstacle()
	a.isClear = (doubtful == nil || !isResumed) && !planner.RemovesUnknownMember(plan)
	a.first = planner.ListFirstWork(plan)
	for _, d := range planner.ListAnnouncements(plan) {
		a.announced = append(a.announced, d.Summary)
	}
}

// checkRest refuses a change that puts a member at risk if a later task is certain to stop the run. Any change waits for
// the long checks, since even a command or a new leader may destroy what they have to see.
func (c *change) checkRest(ctx context.Context) (stageEnd, error) {
	if isForward := !c.rollsBack() && c.back == nil && !c.inHook() && !c.runsAgain; !isForward {
		return nextStage, nil
	}
	defer c.clock.Pause()() // this is not the task's own work, and the operator may have to decide
	c.ahead.mu.Lock()
	defer c.ahead.mu.Unlock()
	risksMember := evaluate.RisksMember(c.t.Type.DeedOf(c.plain), c.effect, c.runWalk.program.Cluster.On(c.host).Unit)
	if !risksMember || c.ahead.isClear || slices.Contains(c.ahead.planned, c.address) {
		return c.doFirstWork(ctx)
	}
	rest, err := c.planAhead(ctx)
	if err != nil {
		return nextStage, err
	}
	if err := c.adoptPlanAhead(rest); err != nil {
		return nextStage, err
	}
	c.ahead.follow(rest, true)
	c.ahead.planned = append(c.ahead.planned, c.address)
	return observeAgain, nil
}

// doFirstWork makes the long checks that the plan has left to the run. The caller holds ahead.mu.
func (c *change) doFirstWork(ctx context.Context) (stageEnd, error) {
	if len(c.ahead.first) == 0 {
		return nextStage, nil
	}
	look := c.look
	look.Host = nil
	for _, work := range c.ahead.first {
		loss, err := work.First(ctx, look)
		if err == nil {
			err = c.confirmLoss(ctx, loss)
		}
		if err != nil {
			return nextStage, err
		}
	}
	c.ahead.first = nil
	return observeAgain, nil
}

// adoptPlanAhead takes the decisions of a plan that nobody has seen, such as what a member loses that is about to be
// stopped. So it shows what only that plan announces. The caller holds ahead.mu.
func (c *change) adoptPlanAhead(rest *Plan) error {
	for _, d := range planner.ListAnnouncements(rest) {
		if !slices.Contains(c.ahead.announced, d.Summary) {
			c.ahead.announced = append(c.ahead.announced, d.Summary)
			c.warn(d)
		}
	}
	return c.adoptDecisions(rest)
}

// planAhead plans what is left of the run. It returns an error if a later task is certain to stop the run.
func (x *taskRun) planAhead(ctx context.Context) (*Plan, error) {
	copied, err := history.Replay(readState(x.runner, (*history.State).Lines)) // the plan adds lines of its own
	if err != nil {
		return nil, err
	}
	quiet := x.env
	quiet.Looking = nil
	rest, err := planner.MakeRest(ctx, x.runner.program, quiet.forPlan(), planner.Past{State: copied, Edits: x.edits, Format: x.format})
	if err != nil {
		return nil, fmt.Errorf("planning the rest of the run: %w", err)
	}
	o := planner.FindCertainObstacle(rest)
	if o == nil || o.Address == x.address {
		return rest, nil
	}
	err = outcome.Errorf(ErrDrift, "it is not started, because the run would then stop at %s: %s", o.Address, prose.OneLine(o.Findings[0].Detail))
	if evaluate.NeedsAbort(o.Cause) {
		err = engine.Tag(err, engine.ErrNeedsAbort)
	}
	return nil, engine.Tag(err, errObstacleAhead)
}
