package page

import (
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// planBegins is the time at which the picture of a plan begins.
var planBegins = time.Unix(0, 0)

// slot is when a step of a plan is expected to run.
type slot struct {
	*step
	from, to time.Time
}

func expectedOf(s *step) time.Duration {
	if s.Plan.Expected == nil {
		return 0
	}
	return seconds(s.Plan.Expected.Seconds)
}

// schedule returns the steps that run for certain, in the order of the plan, and how long all take. Of the
// rounds of a task, as many run at once as its parallel says.
func schedule(t *tree, takes func(*step) time.Duration) (slots []slot, total time.Duration) {
	at, loop := planBegins, ""
	var free []time.Time // when each place for a round of that loop is free
	for _, s := range t.steps {
		if !s.willRun() {
			continue
		}
		name, _, _ := strings.Cut(s.Plan.Name, "[")
		if task := runs.CallPath(s.Address) + name; task != loop {
			loop, free = task, slices.Repeat([]time.Time{at}, min(max(1, s.Plan.Parallel), len(t.steps)))
		}
		first := &free[slices.Index(free, slices.MinFunc(free, time.Time.Compare))]
		slots = append(slots, slot{s, *first, first.Add(takes(s))})
		*first = slots[len(slots)-1].to
		at = slices.MaxFunc(free, time.Time.Compare)
	}
	return slots, at.Sub(planBegins)
}

// plannedLevels returns the budgets of a plan until end. While a command runs on a member's host, the
// budget is not known.
func plannedLevels(slots []slot, before world.Budget, end time.Time) []level {
	levels := []level{{from: planBegins, Budget: before}}
	add := func(from time.Time, b world.Budget) { // rounds that run at once may end in any order
		levels = append(levels, level{from: slices.MaxFunc([]time.Time{from, levels[len(levels)-1].from}, time.Time.Compare), Budget: b})
	}
	for _, s := range slots {
		if !s.willChange() {
			continue
		}
		last := levels[len(levels)-1].Budget
		switch {
		case s.Plan.Unjudged:
			add(s.from, world.Budget{})
		case s.Plan.During != nil:
			add(s.from, *s.Plan.During)
		}
		switch {
		case s.Plan.After != nil:
			add(s.to, *s.Plan.After)
		case s.Plan.During != nil || s.Plan.Unjudged:
			add(s.to, last) // the member is back
		}
	}
	for i := len(levels) - 2; i > 0; i-- { // what lasts no time is left out
		if levels[i].from.Equal(levels[i+1].from) {
			levels = slices.Delete(levels, i, i+1)
		}
	}
	levels = slices.CompactFunc(levels, func(a, b level) bool { return a.Budget == b.Budget })
	for i := range levels {
		levels[i].to = end
		if i+1 < len(levels) {
			levels[i].to = levels[i+1].from
		}
	}
	return levels
}
