package systemd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// steadyFor is how long a unit must stay active under one InvocationID before it
// counts as started, if its process does not report itself that it is ready. A
// process that fails because of its configuration exits within this time.
const steadyFor = 500 * time.Millisecond

// queuedFor is how long a start with wait = false may stay in systemd's queue. Until
// it leaves the queue, the unit keeps its old state: inactive or failed.
const queuedFor = 5 * time.Second

// waitUntilActive waits for a start that is already running, identified by its
// invocation. The first members of a cluster wait for each other: they report that
// they are ready once there is a quorum. A first or restored member waits for the
// others without a limit (seen with 3.4 to 3.7), so a member that exits is the reason
// why the rest can never become ready. The exception is a member that systemd ended
// because it took too long: systemd starts it again, and the others may be up by then.
// The function changes nothing, so every error is definite.
func waitUntilActive(ctx context.Context, l engine.Look, a unitArgs, invocation string) error {
	begun := time.Now()
	l.Say("waiting until %s is active", a.Unit)
	err := engine.Poll(ctx, steadyFor/5, func(ctx context.Context) (bool, error) {
		s, err := observeUnit(ctx, l, a)
		switch {
		case err != nil:
			return false, err
		case s.phase() == running:
			return true, nil
		case s.phase() == stopped, s.phase() == looping && s.Result != "timeout":
			return false, fmt.Errorf("%s is %s: %w", a.Unit, s.describe(), engine.ErrStop)
		}
		select {
		case <-l.Failed:
			text := fmt.Sprintf("%s is %s; stopped waiting for it: %v", a.Unit, s.describe(), engine.ErrOthers)
			return false, engine.Tag(errors.New(text), errors.Join(engine.ErrOthers, engine.ErrStop))
		default:
			return false, fmt.Errorf("%s is %s", a.Unit, s.describe())
		}
	})
	if err == nil || errors.Is(err, engine.ErrOthers) {
		return engine.Definite(err)
	}
	// It may have been started again by now: the log before that has the cause.
	said := func(entries []conn.JournalEntry, _ string) []conn.JournalEntry {
		return entries[max(0, firstEntry(entries, invocation)):] // all, if it has none
	}
	return withJournal(ctx, l, a.Unit, notActive, begun, said, engine.Definite(err))
}

// watchStart watches a start with wait = false for as long as a process needs to exit
// because of its configuration. Other members would wait for this one to form a quorum,
// so its failure must be reported at once. While the unit has its old invocation,
// systemd has not begun the start.
func watchStart(ctx context.Context, l engine.Look, a unitArgs, before string) error {
	begun := time.Now()
	return engine.Poll(ctx, steadyFor/5, func(ctx context.Context) (bool, error) {
		s, err := observeUnit(ctx, l, a)
		switch {
		case err != nil:
			return false, err
		case s.Invocation == before:
		case s.phase() == looping, s.phase() == stopped && s.Active == "failed":
			return false, fmt.Errorf("%s is %s: %w", a.Unit, s.describe(), engine.ErrStop)
		}
		return (s.phase() == running && s.Notifies) || time.Since(begun) >= steadyFor, nil
	})
}
