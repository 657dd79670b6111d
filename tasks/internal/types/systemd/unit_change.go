package systemd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

func applyUnit(ctx context.Context, h engine.Hands, a unitArgs, s unitState) (unitResults, error) {
	if s.satisfies(a) {
		return s.results(false), nil
	}
	copied, err := s.risk.keepCopy(ctx, h, a)
	if err != nil {
		return unitResults{}, err
	}
	if s.createsWAL(a) && h.Afterwards != nil {
		h.Afterwards(func(ctx context.Context) { warnOfSlowDisk(ctx, h, inspect.FindDirs(s.start, h.Cluster.DataDir).WAL) })
	}
	now, err := changeWithoutLimit(ctx, h, a, s)
	if err != nil {
		return unitResults{}, err
	}
	keepStateAfter(h.Look, now)
	r := now.resultsAfter(s)
	if copied != "" {
		r.DataCopy = &copied
	}
	return r, nil
}

// changeUnit makes the change that begins in the state s, and reads the state after it.
func changeUnit(ctx context.Context, h engine.Hands, a unitArgs, s unitState) (unitState, error) {
	begun := time.Now()
	if a.starts() && s.Masked {
		return unitState{}, s.errMasked(a.Unit)
	}
	if a.State == "started" && s.phase() == starting {
		if err := waitUntilActive(ctx, h.Look, a, s.Invocation); err != nil {
			return unitState{}, err
		}
		return observeUnit(ctx, h.Look, a)
	}
	var err error
	switch a.State {
	case "started":
		if a.waits() {
			h.Say("waiting until %s is active", a.Unit)
		}
		start := a.runner().Start
		if s.phase() == looping { // a start would wait until the pause between two tries is over
			start = a.runner().Restart
		}
		if s.joins(a) {
			err = startJoining(ctx, h, a, s, start)
		} else {
			err = start(ctx, h.Host, a.waits())
		}
	case "stopped":
		err = stopLeaderLast(ctx, h, a)
	case "restarted":
		err = a.runner().Restart(ctx, h.Host, a.waits())
	case "enabled":
		err = a.runner().Enable(ctx, h.Host)
	case "masked":
		err = maskUnit(ctx, h, a, s)
	case "unmasked":
		if s.onlyMask != "" {
			return unitState{}, engine.Definite(errors.New(s.onlyMask))
		}
		return unmaskUnit(ctx, h, a, s)
	}
	if err == nil && a.starts() && !a.waits() {
		err = watchStart(ctx, h.Look, a, s.Invocation)
	}
	if err != nil && a.starts() && !errors.Is(err, conn.ErrUnsupported) { // which is no start
		return unitState{}, notActiveError(ctx, h.Look, a.Unit, begun, s.Invocation, err)
	}
	if err != nil {
		return unitState{}, err
	}
	return observeUnit(ctx, h.Look, a)
}

// settleJoin is how long a resume or an abort waits to see the end of a new member's start. A longer start is left to
// Apply, which can lift TimeoutStartSec, and which an abort does not call.
const settleJoin = 5 * time.Second

func settleUnit(ctx context.Context, l engine.Look, a unitArgs, before unitState) (engine.Settlement, unitResults, error) {
	var now unitState
	begun := time.Now()
	resumesJoin := l.Resumes && a.State == "started" && before.joins(a)
	err := engine.Poll(ctx, time.Second, func(ctx context.Context) (bool, error) {
		var err error
		if now, err = observeUnit(ctx, l, a); err != nil {
			return false, err
		}
		if resumesJoin && now.phase() == starting {
			return time.Since(begun) >= settleJoin, nil
		}
		return now.phase() != stopping && (now.phase() != starting || !a.waits() || !a.starts()), nil
	})
	if now.Active == "" {
		return "", unitResults{}, err
	}
	// A start that is still running when the time is over counts as not done:
	// starting the unit again only waits for the same job.
	switch {
	case a.State == "restarted" && now.Invocation == before.Invocation:
		if now.phase() == stopped && before.phase() != stopped {
			return engine.Partial, unitResults{}, nil
		}
		return engine.NotDone, unitResults{}, nil
	case a.State == "restarted" && now.phase() != running && (now.phase() != starting || a.waits()):
		return engine.Partial, unitResults{}, nil
	case a.State == "restarted", now.satisfies(a):
		r := now.resultsAfter(before)
		r.DataCopy, err = findCopy(ctx, l.Host, before.DataCopy)
		return engine.Done, r, err
	}
	return engine.NotDone, unitResults{}, nil
}

func verifyUnit(ctx context.Context, l engine.Look, a unitArgs, r unitResults) error {
	begun := time.Now()
	var invocation string
	var from time.Time
	err := engine.Poll(ctx, steadyFor/2, func(ctx context.Context) (bool, error) {
		s, err := observeAfter(ctx, l, a)
		switch {
		case err != nil:
			return false, err
		case a.stops() && s.phase() == stopping:
			return false, fmt.Errorf("%s is still %s", a.Unit, s.describe())
		case a.stops() && s.phase() != stopped:
			return false, fmt.Errorf("%s is %s: %w", a.Unit, s.describe(), engine.ErrStop)
		case a.State == "masked" && !s.Masked && time.Since(begun) < queuedFor: // the job that holds it may not have begun
			return false, fmt.Errorf("%s is not masked", a.Unit)
		case a.State == "masked" && !s.Masked:
			return false, fmt.Errorf("%s is not masked: %w", a.Unit, engine.ErrStop)
		case a.State == "unmasked" && s.Masked:
			return false, fmt.Errorf("%s is still masked: %w", a.Unit, engine.ErrStop)
		case a.State == "unmasked" && s.NeedReload:
			return false, fmt.Errorf("systemd has not reloaded the files of %s since they changed (NeedDaemonReload): %w", a.Unit, engine.ErrStop)
		case a.State == "enabled" && s.Disabled:
			return false, fmt.Errorf("%s does not start at boot: %w", a.Unit, engine.ErrStop)
		case !a.starts():
			return true, nil
		case a.State == "restarted" && r.InvocationID != "" && s.phase() == running && s.Invocation != r.InvocationID:
			invocation, from, r.InvocationID = s.Invocation, time.Now(), ""
			return false, nil
		case s.phase() == stopped && !a.waits() && s.Active == r.ActiveState && s.Invocation == r.InvocationID && time.Since(begun) < queuedFor:
			return false, fmt.Errorf("%s is %s", a.Unit, s.describe())
		case s.phase() == stopped:
			return false, fmt.Errorf("%s is %s: %w", a.Unit, s.describe(), engine.ErrStop)
		case s.phase() == starting && !a.waits():
			return true, nil
		case s.phase() == looping && (!a.waits() || s.Result != "timeout"): // as in waitUntilActive
			return false, fmt.Errorf("%s is %s: %w", a.Unit, s.describe(), engine.ErrStop)
		case s.phase() != running:
			from = time.Time{}
			return false, fmt.Errorf("%s is %s", a.Unit, s.describe())
		case s.Notifies:
			s.awaitLimit(ctx, l, a.Unit)
			return true, nil
		case s.Invocation != invocation || from.IsZero():
			invocation, from = s.Invocation, time.Now()
			return false, nil
		}
		return time.Since(from) >= steadyFor, nil
	})
	if err != nil && a.starts() {
		return notActiveError(ctx, l, a.Unit, begun, "", err)
	}
	if err != nil || a.State != "restarted" || !a.waits() || a.AllowDowntime {
		return err
	}
	// Else the next restart would take away the next API server as well.
	if err := a.runner().AwaitDependents(ctx, l.Host); err != nil {
		return fmt.Errorf("etcd runs on %s, but %w. To restart members without waiting for that, use allow_downtime", l.Host.Name(), err)
	}
	return nil
}

// goneUnit finds a unit that the task stopped and that runs again, such as an enabled
// unit after a reboot. A unit that was started and has ended since is not reported:
// starting it again would hide the reason.
func goneUnit(ctx context.Context, l engine.Look, a unitArgs) (string, error) {
	if !a.stops() {
		return "", nil
	}
	s, err := observeUnit(ctx, l, a)
	switch {
	case err != nil:
		return "", err
	case s.phase() != stopped && s.phase() != stopping:
		return fmt.Sprintf("%s is %s again", a.Unit, s.describe()), nil
	case a.State == "masked" && !s.Masked:
		return a.Unit + " is no longer masked", nil
	}
	return "", nil
}

func advanceUnit(host, _ string, a unitArgs, r unitResults, w *world.World) {
	a = a.withoutReload()
	switch state := a.State; {
	case state == "enabled" && a.Unit == w.Cluster.Unit:
		w.Host(host).Enabled = true
	case state == "enabled":
	case state == "masked":
		w.MaskUnit(host, a.Unit, true)
		w.SetUnit(host, a.Unit, "stopped")
	case state == "unmasked":
		w.MaskUnit(host, a.Unit, false)
	case a.starts() && !a.waits():
		w.SetUnit(host, a.Unit, "starting")
	default:
		w.SetUnit(host, a.Unit, state)
	}
	if m := w.Cluster.OnHost(host); m != nil && r.Version != "" {
		m.Version = r.Version
	}
}
