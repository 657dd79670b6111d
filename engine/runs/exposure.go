package runs

import (
	"time"

	"github.com/etcdplay/etcdplay/engine/world"
)

// stopwatch adds up periods. They never overlap, and none is negative, in whatever order surveys end.
type stopwatch struct {
	total time.Duration
	since time.Time // the beginning of the present period; zero outside of one
	until time.Time // the end of the last period
}

// set begins or ends a period at this time.
func (s *stopwatch) set(on bool, at time.Time) {
	switch {
	case on && s.since.IsZero():
		s.since = laterOf(at, s.until)
	case !on && !s.since.IsZero():
		s.until = laterOf(at, s.since)
		s.total, s.since = s.total+s.until.Sub(s.since), time.Time{}
	}
}

// end returns the sum of all periods up to now.
func (s *stopwatch) end(now time.Time) time.Duration {
	if s.since.IsZero() {
		return s.total
	}
	return s.total + max(now.Sub(s.since), 0)
}

func laterOf(a, b time.Time) time.Time {
	if a.Before(b) {
		return b
	}
	return a
}

// exposure measures for how long the cluster could not tolerate a failure.
type exposure struct {
	stopwatch
	outage stopwatch    // the part of it without a quorum
	died   time.Time    // when a process was killed while it could not, until the next survey; else zero
	blind  bool         // for some time no member answered
	seen   bool         // for some time a member answered
	lost   bool         // no member answered after one had
	last   world.Budget // the last survey's

	firstAnswer time.Time // when the first survey has ended that a member answered
}

// note adds what the cluster is like from now on. If no member answered, the state before it is assumed
// to continue.
func (x *exposure) note(b world.Budget, now time.Time) {
	x.last = b
	x.blind = x.blind || !b.Known
	x.lost = x.lost || x.seen && !b.Known
	x.seen = x.seen || b.Known
	if !b.Known {
		return
	}
	if b.IsExposed() && !x.died.IsZero() {
		x.set(true, x.died) // it is assumed that nothing changed in between
	}
	x.set(b.IsExposed(), now)
	x.outage.set(b.LacksQuorum(), now)
	x.died = time.Time{}
}

// dateChange returns from when on a budget counts that a survey between began and ended has found. A
// survey waits for a member that has failed, so a failure counts from its beginning, and a recovery from
// its end. isChange is false if the budget changes nothing of what is measured.
func (x *exposure) dateChange(b world.Budget, began, ended time.Time) (at time.Time, isChange bool) {
	wasExposed, hadOutage := !x.since.IsZero(), !x.outage.since.IsZero()
	if b.IsExposed() && !wasExposed || b.LacksQuorum() && !hadOutage {
		return began, true
	}
	return ended, b.Known && (b.IsExposed() != wasExposed || b.LacksQuorum() != hadOutage)
}

// budgetIfRestored returns the last budget of a cluster that did not answer at first and
// has answered ever since, else nil.
func (x *exposure) budgetIfRestored() *world.Budget {
	if !x.blind || x.lost || !x.last.Known {
		return nil
	}
	return &x.last
}
