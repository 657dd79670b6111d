package systemd

import (
	"context"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startlimit"
)

// changeWithoutLimit is changeUnit, during which systemd does not kill a member for starting slowly.
func changeWithoutLimit(ctx context.Context, h engine.Hands, a unitArgs, s unitState) (now unitState, err error) {
	begun := time.Now()
	start := startlimit.Start{Hands: h, Unit: a.Unit, HasBegun: s.phase() == starting && a.State == "started"}
	if s.Member && a.starts() && etcdunit.TraitsOf(a.Unit).IsUnit {
		start.Limit = s.limit
	}
	change := func() (err error) {
		now, err = changeUnit(ctx, h, a, s)
		return err
	}
	wasLifted := false
	if a.waits() {
		wasLifted, err = start.Await(ctx, change)
	} else {
		err = change()
	}
	switch {
	case err != nil:
		return now, err
	case now.phase() == starting:
		start.Leave(ctx)
		return now, nil
	case !wasLifted && !now.isLifted:
		return now, nil
	case !wasLifted: // an earlier task has lifted it
		start.PutBack(ctx)
	case s.Data.Present && time.Since(begun) > s.limit:
		start.WarnOfBoot(ctx, time.Since(begun))
	}
	return observeUnit(ctx, h.Look, a)
}

// awaitLimit waits until a unit that has started has its own limit again.
func (s unitState) awaitLimit(ctx context.Context, l engine.Look, unit string) {
	if s.isLifted {
		startlimit.AwaitReturn(ctx, l.Host, unit)
	}
}

// planLimit says in a plan what happens to a slow start of a member. bytes is the size of the database.
func (s unitState) planLimit(p engine.Planning, a unitArgs, bytes int64, planned *engine.Planned) {
	traits, limit := etcdunit.TraitsOf(a.Unit), prose.Duration(s.limit)
	isLimitUnknown := !p.Observed || s.isUnloaded || s.isLifted
	switch {
	case traits.IsUnit && (s.limit > 0 || isLimitUnknown):
		planned.Details = append(planned.Details, startlimit.Describe(s.limit))
	case s.limit > 0 && joinsInPlan(p) && progress.AtSlowRate(bytes) > s.limit:
		planned.Warnings = append(planned.Warnings, engine.Diagnostic{
			Summary: "The new member on " + p.Host + " has only " + limit + " to receive its data",
			Detail: fmt.Sprintf("The database has %s, so the transfer needs more than %s/s. %s",
				size.Format(bytes), size.Format(int64(float64(bytes)/s.limit.Seconds())), traits.SlowStart),
		})
	}
}
