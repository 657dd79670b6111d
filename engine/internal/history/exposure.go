package history

import (
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// stopwatch adds up periods. They never overlap, and none is negative, in whatever order surveys end.
type stopwatch struct {
	total time.Duration
	Since time.Time // the beginning of the present period; zero outside of one
	until time.Time // the end of the last period
}

// set begins or ends a period at this time.
func (s *stopwatch) set(on bool, at time.Time) {
	switch {
	case on && s.Since.IsZero():
		s.Since = laterOf(at, s.until)
	case !on && !s.Since.IsZero():
		s.until = laterOf(at, s.Since)
		s.total, s.Since = s.total+s.until.Sub(s.Since), time.Time{}
	}
}

// End returns the sum of all periods up to now.
func (s *stopwatch) End(now time.Time) time.Duration {
	if s.Since.IsZero() {
		return s.total
	}
	return s.total + max(now.Sub(s.Since), 0)
}

func laterOf(a, b time.Time) time.Time {
	if a.Before(b) {
		return b
	}
	return a
}

// Exposure measures for how long the cluster could not tolerate a failure.
type Exposure struct {
	stopwatch
	Outage stopwatch    // the part of it without a quorum
	Died   time.Time    // when a process was killed while it could not, until the next survey; else zero
	Blind  bool         // for some time no member answered
	Seen   bool         // for some time a member answered
	lost   bool         // no member answered after one had
	Last   world.Budget // the last survey's

	FirstAnswer time.Time // when the first survey has ended that a member answered
}

// Note adds what the cluster is like from now on. If no member answered, the state before it is assumed
// to continue.
func (x *Exposure) Note(b world.Budget, now time.Time) {
	x.Last = b
	x.Blind = x.Blind || !b.Known
	x.lost = x.lost || (x.Seen && !b.Known)
	x.Seen = x.Seen || b.Known
	if !b.Known {
		return
	}
	if b.IsExposed() && !x.Died.IsZero() {
		x.set(true, x.Died) // it is assumed that nothing changed in between
	}
	x.set(b.IsExposed(), now)
	x.Outage.set(b.LacksQuorum(), now)
	x.Died = time.Time{}
}

// EndOutage stops counting the time without a quorum, although it is not known whether the cluster has one.
func (x *Exposure) EndOutage(now time.Time) { x.Outage.set(false, now) }

// DateChange returns from when on a budget counts that a survey between began and ended has found. A
// survey waits for a member that has failed, so a failure counts from its beginning, and a recovery from
// its end. isChange is false if the budget changes nothing of what is measured.
func (x *Exposure) DateChange(b world.Budget, began, ended time.Time) (at time.Time, isChange bool) {
	wasExposed, hadOutage := !x.Since.IsZero(), !x.Outage.Since.IsZero()
	if (b.IsExposed() && !wasExposed) || (b.LacksQuorum() && !hadOutage) {
		return began, true
	}
	return ended, b.Known && (b.IsExposed() != wasExposed || b.LacksQuorum() != hadOutage)
}

// BudgetIfRestored returns the last budget of a cluster that did not answer at first and
// has answered ever since, else nil.
func (x *Exposure) BudgetIfRestored() *world.Budget {
	if !x.Blind || x.lost || !x.Last.Known {
		return nil
	}
	return &x.Last
}

// The last line of a process has its measured exposure. A killed process has none; then the
// exposure is computed from the budgets in the journal and the times of their lines.

// noteBudget adds a budget from the journal.
func (f *State) noteBudget(b *world.Budget, at time.Time) {
	if b == nil {
		return
	}
	f.Live.Note(*b, at)
	if n := len(f.Budgets); n == 0 || f.Budgets[n-1].Budget != *b {
		f.Budgets = append(f.Budgets, BudgetAt{At: at, Budget: *b})
	}
}

// budgetDuring returns the budget while the task of an intent is carried out.
func (l IntentLine) budgetDuring() *world.Budget {
	if l.Meanwhile != nil {
		return l.Meanwhile
	}
	b := l.Budget
	for _, c := range l.Verdict.Checks {
		// In journals of 0.1, only this text shows that a healthy voter was stopped.
		if c.ID == "Q8" && strings.HasPrefix(c.Text, "stopping ") && strings.Contains(c.Text, " leaves ") {
			b.Healthy--
		}
	}
	return &b
}

// addExposure adds what one process has measured. A stored time may be negative.
func (f *State) addExposure(exposed, outage time.Duration) {
	f.Exposed, f.Outage = f.Exposed+max(exposed, 0), f.Outage+outage
}

// endProcess adds the exposure of a process that was killed, up to its last record.
func (f *State) endProcess(last time.Time) {
	f.Died = time.Time{}
	if f.ProcessCount > 0 && f.Stop == nil && f.End == nil {
		if !f.Live.Since.IsZero() {
			f.Died = last
		}
		f.addExposure(f.Live.End(last), f.Live.Outage.End(last))
	}
	f.Live = Exposure{Died: f.Died}
}

// LeftOnlyVoterDown reports whether the earlier processes have left a cluster of one down, which served before.
func (f *State) LeftOnlyVoterDown() bool { return f.leftOnlyVoterDown }

func (f *State) hasStoppedOnlyVoter() bool {
	known := lists.Filter(f.Budgets, func(b BudgetAt) bool { return b.Known })
	if !slices.ContainsFunc(known, func(b BudgetAt) bool { return b.Healthy > 0 }) {
		return false
	}
	last := known[len(known)-1]
	return last.Voters == 1 && last.Healthy == 0
}
