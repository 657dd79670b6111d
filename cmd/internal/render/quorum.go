package render

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Quorum describes the cluster's voters before and after one task, with an arrow for what
// the task changes: "serving 2 of 2 -> 3 of 3, learners 1 -> 0, tolerates 0 -> 1".
func Quorum(before, after *world.Budget) string {
	switch {
	case before == nil && after == nil:
		return ""
	case before == nil:
		before = after
	case after == nil:
		after = before
	}
	var parts []string
	show := func(label string, value func(*world.Budget) string, always bool) {
		old, now := value(before), value(after)
		switch {
		case old != now:
			parts = append(parts, label+" "+old+" -> "+now)
		case always:
			parts = append(parts, label+" "+now)
		}
	}
	show("serving", func(b *world.Budget) string {
		if !b.Known {
			return "unknown"
		}
		return fmt.Sprintf("%d of %d", b.Healthy, b.Voters)
	}, true)
	show("learners", func(b *world.Budget) string { return strconv.Itoa(b.Learners) }, after.Learners > 0)
	if before.Known {
		show("quorum", func(b *world.Budget) string { return strconv.Itoa(b.Quorum) }, before == after)
	}
	if after.Known {
		show("tolerates", func(b *world.Budget) string {
			switch t := b.Tolerance(); {
			case !b.Known:
				return "unknown"
			case t < 0:
				return "nothing (quorum lost)"
			default:
				return strconv.Itoa(t)
			}
		}, true)
	}
	return strings.Join(parts, ", ")
}

// warnOfEvenSize returns a warning if the plan changes the number of voters to an even one. If the inventory has that
// number, it has warned already.
func warnOfEvenSize(plan *runs.Plan) string {
	voters := plan.Before.Voters
	for _, e := range plan.Entries {
		if willChange(&e) && e.Place != engine.InRescue && e.After != nil {
			voters = e.After.Voters
		}
		if e.Outline != nil && e.Outline.After != nil {
			voters = e.Outline.After.Voters
		}
	}
	isNew := voters != plan.Before.Voters && voters != len(plan.Program.Cluster.Members)
	if !isNew || voters == 0 || voters%2 == 1 {
		return ""
	}
	return fmt.Sprintf("this leaves %d voters, which tolerate no more failures than %d.", voters, voters-1)
}
