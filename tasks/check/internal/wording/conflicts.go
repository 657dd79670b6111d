package wording

import (
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// describeConflicts continues the cause of an outage with the writes that the best source lacks, or may lack.
func describeConflicts(f *diagnose.Finding) string {
	var sentences []string
	add := func(format string, args ...any) { sentences = lists.AppendNew(sentences, fmt.Sprintf(format, args...)) }
	for _, c := range f.Conflicts {
		if c.Relation == sources.Unknown {
			add(" It is not known whether %s has all writes of %s: %s.", nameSource(c.Best), nameSource(c.Other), c.Why)
			continue
		}
		add(" The histories of %s and %s have diverged: %s. Only the first has %s, and only the second has %s.",
			nameSource(c.Best), nameSource(c.Other), c.Why, c.OnlyFirst.Describe(c.Best), c.OnlySecond.Describe(c.Other))
		if c.MayHaveReturned {
			add(" That does not hold if the lost data was put back after the last backup: the member's data then has the writes of both.")
		}
	}
	if s := f.Split; s != nil && len(f.Conflicts) == 0 {
		add(" The loss cannot be counted, because %s and %s may each have writes that the other lacks: %s.", s.First, s.Second, s.Why)
	}
	return strings.Join(sentences, "")
}

func nameSource(s sources.Source) string {
	return s.Title + when(s.Revision > 0, fmt.Sprintf(" (revision %d)", s.Revision))
}

func nameSourceOf(r diagnose.Remedy) string {
	if r.Source != nil {
		return r.Source.Title
	}
	return r.Host
}

// describeUncounted continues the cost of a recovery with what is not known about its loss.
func (w Writer) describeUncounted(r diagnose.Remedy) string {
	var wals []string
	for _, h := range w.Hosts {
		for _, dir := range h.OtherWALs {
			wals = append(wals, h.Name+":"+dir)
		}
	}
	return when(r.IsLossUncounted, " This check cannot count those writes.") +
		when(len(r.LostChanges) > 0, " You also lose "+prose.List(r.LostChanges)+".") +
		when(len(wals) > 0, " The entries in "+prose.List(wals)+" were not compared, and may be further writes.")
}
