package systemd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/preserve"
)

// A start probe lets the real unit start etcd, with the edits that the run is going to make, while another process
// holds the lock on member/snap/db. etcd opens its listeners and that file, and waits: it answers nobody and writes
// nothing. /proc then shows which settings have arrived, and which database it has opened.
//
// The member is still listed, so it must never start on an empty directory: it would forget its votes, or bootstrap
// an empty cluster. Each of these prevents that where the others fail:
//
//   - The lock. Its holder kills the waiting etcd before it lets go. Where there is no database, the locked file is
//     a placeholder that etcd cannot read.
//   - The edit, if etcd uses another directory. Its initial cluster does not contain the member, which etcd refuses
//     without data, and ignores with data.
//   - A limit on the size of files, if the edit has no effect either. It is too small for a new WAL. This limit does
//     not reach a sandbox, or a container that a daemon such as Docker starts.
//
// The unit stays masked against all other starts: its mask has a condition that holds only while the holder runs.

// StartProber returns what tries the start of a new member before the old one is removed.
func StartProber() engine.StartProber { return prober{} }

type prober struct{}

// probeCluster is the initial cluster of a probe. Nothing connects to its URL.
const probeCluster = "etcdplay-start-probe=http://127.0.0.1:1"

// notProbed is the error of a probe that has shown nothing, with the reason.
type notProbed string

func (why notProbed) Error() string { return string(why) }

// Probe implements engine.StartProber.
func (p prober) Probe(ctx context.Context, h engine.Hands, planned engine.StartProbe) error {
	host := h.Host.Name()
	if err := p.Withdraw(ctx, h); err != nil {
		return fmt.Errorf("cleaning up an earlier start probe on %s: %w", host, err)
	}
	t := &probe{Hands: h, needsEdit: slices.ContainsFunc(planned.Edits, func(s engine.Step) bool { return !s.Idle })}
	failure := t.try(ctx, planned.Edits)
	outcome := describeFailure(errors.Join(failure, ctx.Err()))

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Minute)
	defer cancel()
	if err := t.end(ctx); err != nil {
		err = fmt.Errorf("the member was not removed, because the start probe on %s could not be cleaned up: %w", host, errors.Join(err, failure))
		return engine.Tag(err, conn.ErrOutcomeUnknown)
	}
	if why, is := errors.AsType[notProbed](failure); is {
		h.Warn("The start of etcd on "+host+" is not probed", engine.Capitalize(string(why))+". The run continues without this check.")
		return nil
	}
	if failure == nil {
		return nil
	}
	state := "The settings and the data on that host are unchanged"
	if err := t.returnToService(ctx); err != nil {
		state += fmt.Sprintf(", but etcd could not be returned to service there (%v)", err)
	}
	if len(t.leftOut) > 0 {
		state += ". The probe has left out what is known only after the removal: " + prose.List(t.leftOut) +
			". If etcd needs that to start, compute it in a task before the removal"
	}
	return fmt.Errorf("the member was not removed, because the start probe on %s %s. %s. The cause: %w", host, outcome, state, failure)
}

// describeFailure says what a probe has shown that has ended with err.
func describeFailure(err error) string {
	for _, interruption := range []error{context.DeadlineExceeded, context.Canceled, conn.ErrUnreachable, conn.ErrOutcomeUnknown} {
		if errors.Is(err, interruption) {
			return "did not finish, so it is not known whether its replacement would work"
		}
	}
	return "shows that its replacement would not work"
}

// probe is one start probe on the host of its Hands.
type probe struct {
	engine.Hands
	needsEdit  bool     // false if the host has the settings of the new member already
	leftOut    []string // the settings and lines that are not known yet
	before     unitState
	inSandbox  bool
	hasChanged bool // files may differ
	hasStarted bool // the unit may run
}

// try makes the probe, and leaves it to end to put everything back.
func (t *probe) try(ctx context.Context, edits []engine.Step) error {
	if err := preserve.TryDirectory(ctx, t.Host, t.Cluster.DataDir); err != nil {
		return err
	}
	unit, units := t.Cluster.Unit, t.Host.Units()
	u, seen, err := readProcesses(ctx, t.Host, unit)
	if err != nil && !errors.Is(err, conn.ErrNoUnit) { // the edit may create it
		return err
	}
	if u.LoadState == "masked" {
		return notProbed(unit + " is masked by systemctl mask, which a probe does not undo")
	}
	t.before, t.inSandbox = stateOf(u), seen.Sandbox
	files, err := t.prepareFiles(ctx, edits)
	if err != nil {
		return err
	}
	if t.before.Active != "" && t.before.phase() != stopped {
		if err := units.Stop(ctx, unit); err != nil {
			return err
		}
	}

	t.Say("start probe: locking the database")
	inode, err := t.lockDatabase(ctx, files)
	if err != nil {
		return err
	}
	t.Say("start probe: editing the settings")
	for _, f := range files {
		if err := t.Host.WriteFile(ctx, f.path, conn.TextFile(f.text, f.attr)); err != nil {
			return err
		}
	}
	if err := t.reload(ctx); err != nil {
		return err
	}
	t.Say("start probe: starting etcd")
	t.hasStarted = true
	if err := units.Start(ctx, unit, false); err != nil {
		return err
	}
	return t.judgeStart(ctx, inode, files)
}

// reload has systemd read the files, which also ends the need for a hold.
func (t *probe) reload(ctx context.Context) error {
	if err := t.Host.Units().Reload(ctx); err != nil {
		return err
	}
	if holder, ok := t.Host.Units().(conn.Holder); ok && t.before.Held {
		return holder.Release(ctx, t.Cluster.Unit)
	}
	return nil
}

// returnToService undoes the stop and the mask with which this run has prepared the removal. If the run has changed
// anything else on the host since, such as the data, etcd stays stopped.
func (t *probe) returnToService(ctx context.Context) error {
	steps, err := t.Earlier()
	if err != nil {
		return err
	}
	before, isStoppedByRun := t.before, false
	for _, s := range steps {
		switch {
		case s.State == nil:
		case s.Purpose == engine.RunsUnit:
			var state unitState
			if json.Unmarshal(s.State, &state) == nil && state.Member && !isStoppedByRun {
				before, isStoppedByRun = state, true
			}
		case isStoppedByRun:
			return fmt.Errorf("a task of the type %s has changed the host since etcd was stopped", s.Type)
		}
	}
	runner := etcdunit.RunnerOf(t.Cluster.Unit)
	if isStoppedByRun && !before.Masked {
		if _, err := runner.Unmask(ctx, t.Host, conn.Unit{Held: t.before.Held}); err != nil {
			return err
		}
	}
	if before.phase() != running {
		return nil
	}
	t.Say("starting the old member again")
	ctx, cancel := context.WithTimeout(ctx, probePatience)
	defer cancel()
	return runner.Start(ctx, t.Host, true)
}
