package systemd

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/progress"
)

// etcd tells systemd that it is ready only when it has its data, and by default systemd kills it after 90 seconds. A
// reload applies a new limit to a start that is under way. So the limit is lifted only once a start turns out to be
// slow, and a fast one costs nothing. A transient unit on the host owns the drop-in, so that the drop-in also goes if
// etcdplay is killed, or has not waited for the start.

//go:embed start_limit.sh
var startLimitScript string

// slowStart is how long a start may take before its limit is lifted.
const slowStart = 5 * time.Second

// startLimitPath returns the drop-in. Its name sorts after those that may set the limit.
func startLimitPath(unit string) string {
	return "/run/systemd/system/" + unit + ".d/zzzz-etcdplay-start.conf"
}

// liftsLimit reports whether systemd would end the start of a member.
func (s unitState) liftsLimit(a unitArgs) bool {
	return s.Member && a.starts() && s.limit > 0 && etcdunit.TraitsOf(a.Unit).IsUnit
}

// changeWithoutLimit is changeUnit, during which systemd does not kill a member for starting slowly.
func changeWithoutLimit(ctx context.Context, h engine.Hands, a unitArgs, s unitState) (unitState, error) {
	begun, delay := time.Now(), min(slowStart, s.limit/3)
	if s.phase() == starting && a.State == "started" { // an unknown part of its time is used up
		delay = min(delay, time.Second)
	}
	stopTimer := func() bool { return false }
	if s.liftsLimit(a) && a.waits() {
		stopTimer = startTimer(delay, func() { liftLimit(ctx, h, a.Unit, s.limit, 0) })
	}
	now, err := changeUnit(ctx, h, a, s)
	wasLifted := stopTimer() || now.isLifted
	switch {
	case now.phase() == starting && s.liftsLimit(a):
		liftLimit(ctx, h, a.Unit, s.limit, delay)
		return now, err
	case !wasLifted, now.phase() == starting, ctx.Err() != nil, errors.Is(err, engine.ErrOthers):
		return now, err // putting the limit back would kill a start that goes on
	}
	if err := runLimitScript(ctx, h, "end", a.Unit, 0); err != nil {
		h.Warn("A drop-in may be left on "+h.Host.Name(), fmt.Sprintf("The cause: %s. If %s still exists, remove it, and run systemctl daemon-reload.",
			prose.OneLine(err.Error()), startLimitPath(a.Unit)))
	}
	if err != nil {
		return now, err
	}
	if took := time.Since(begun); s.liftsLimit(a) && s.Data.Present && took > s.limit {
		h.Warn("etcd on "+h.Host.Name()+" may not start after a reboot", fmt.Sprintf(
			"This start took %s, and TimeoutStartSec of %s is %s. The limit was lifted for this start only. Set TimeoutStartSec=0 in a drop-in of the unit.",
			elapsedSince(begun), a.Unit, progress.FormatDuration(s.limit)))
	}
	return observeUnit(ctx, h.Look, a)
}

// startTimer calls f after d. stop prevents that, or else waits for f, and reports whether f was called.
func startTimer(d time.Duration, f func()) (stop func() bool) {
	done := make(chan struct{})
	timer := time.AfterFunc(d, func() {
		defer close(done)
		f()
	})
	return func() bool {
		if timer.Stop() {
			return false
		}
		<-done
		return true
	}
}

// liftLimit only warns if it fails, since the start may still end in time.
func liftLimit(ctx context.Context, h engine.Hands, unit string, limit, delay time.Duration) {
	err := runLimitScript(ctx, h, "lift", unit, delay)
	if err != nil && ctx.Err() == nil {
		h.Warn("TimeoutStartSec could not be lifted on "+h.Host.Name(), fmt.Sprintf(
			"The cause: %s. systemd ends this start after %s. If that is too short, set TimeoutStartSec=0 in a drop-in of %s.",
			prose.OneLine(err.Error()), progress.FormatDuration(limit), unit))
	}
}

func runLimitScript(ctx context.Context, h engine.Hands, verb, unit string, delay time.Duration) error {
	seconds := strconv.Itoa(int(math.Ceil(delay.Seconds())))
	argv := []string{"sh", "-c", startLimitScript, "sh", verb, unit, startLimitPath(unit), seconds}
	r, err := h.Host.Run(ctx, conn.Command{Argv: argv, Stdin: []byte(startLimitScript)})
	switch {
	case err != nil || r.ExitCode == 0:
		return err
	case r.ExitCode == exitInSandbox:
		return h.Host.Units().Reload(ctx)
	}
	return fmt.Errorf("%s (exit code %d)", prose.LastLine(string(r.Stderr)), r.ExitCode)
}

// awaitLimit gives the host a moment to put the limit back after a start that ended unobserved. Otherwise the next
// task could take the drop-in for one of the member's files.
func (s unitState) awaitLimit(ctx context.Context, l engine.Look, unit string) {
	if !s.isLifted {
		return
	}
	ctx, cancel := context.WithTimeout(conn.Afresh(ctx), slowStart)
	defer cancel()
	_ = engine.Poll(ctx, steadyFor, func(ctx context.Context) (bool, error) { // the host does it without us
		u, err := l.Host.Unit(ctx, unit)
		return !stateOf(u).isLifted, err
	})
}

// planLimit says in a plan what happens to a slow start of a member. bytes is the size of the database.
func (s unitState) planLimit(p engine.Planning, a unitArgs, bytes int64, planned *engine.Planned) {
	traits, limit := etcdunit.TraitsOf(a.Unit), progress.FormatDuration(s.limit)
	switch {
	case traits.IsUnit && s.limit > 0:
		planned.Details = append(planned.Details, engine.Detail{Name: "TimeoutStartSec", Value: limit + "; a drop-in under /run lifts it for this start, if that is slow"})
	case traits.IsUnit && (!p.Observed || s.isUnloaded):
		planned.Details = append(planned.Details, engine.Detail{Name: "TimeoutStartSec", Value: "a drop-in under /run lifts any limit for this start, if that is slow"})
	case s.limit > 0 && joinsInPlan(p) && progress.AtSlowRate(bytes) > s.limit:
		planned.Warnings = append(planned.Warnings, engine.Diagnostic{
			Summary: "The new member on " + p.Host + " has only " + limit + " to receive its data",
			Detail: fmt.Sprintf("The database has %s, so the transfer needs more than %s/s. %s",
				size.Format(bytes), size.Format(int64(float64(bytes)/s.limit.Seconds())), traits.SlowStart),
		})
	}
}
