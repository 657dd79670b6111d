package render

import (
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// unlisted counts the tasks that have no line in a brief plan or run.
type unlisted struct{ reads, checks, unchanged, skipped, done int }

func countUnlisted(entries []runs.Entry, listed []bool) (u unlisted) {
	for i, e := range entries {
		if !listed[i] && e.Place != engine.InRescue {
			u.add(&e)
		}
	}
	return u
}

func (u *unlisted) add(e *runs.Entry) {
	switch {
	case e.Kind == runs.PhaseEntry:
	case e.Skipped:
		u.skipped++
	case e.Kind == runs.CallEntry:
	case e.Recorded:
		u.done++
	case e.Role == engine.Assert:
		u.checks++
	case isChange(e):
		u.unchanged++
	default:
		u.reads++
	}
}

// describe returns a line with the counts; "" if every task is listed.
func (u unlisted) describe() string {
	var parts []string
	add := func(n int, text string) {
		if n > 0 {
			parts = append(parts, text)
		}
	}
	add(u.reads, prose.Count(u.reads, "read"))
	add(u.checks, prose.Count(u.checks, "check"))
	add(u.unchanged, fmt.Sprintf("%d unchanged", u.unchanged))
	add(u.skipped, fmt.Sprintf("%d skipped", u.skipped))
	add(u.done, fmt.Sprintf("%d done before", u.done))
	if len(parts) == 0 {
		return ""
	}
	return "--verbose also lists " + strings.Join(parts, ", ") + ".\n"
}
