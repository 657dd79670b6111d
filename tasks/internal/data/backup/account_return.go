package backup

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// This file ends a break when the lost data has come back, as after a start without the data volume.

// prover is Account.prove for one live cluster.
type prover func(s sources.Source, shared int64) Evidence

// EndBreaks returns the list with a Return for the first loss whose history the cluster continues.
func EndBreaks(all sources.List, seen Sighting, prove prover) sources.List {
	for _, b := range lists.Filter(all.ListBreaks(seen.ClusterID), sources.Break.IsLoss) {
		end := all.FindEndBefore(b)
		isPassedOver := b.RaisedTo > 0 && seen.Revision >= b.RaisedTo
		if end == nil || isPassedOver || seen.Revision < max(end.Revision, b.Revision) || !seen.Time.After(b.Time) {
			continue
		}
		found := prove(*end, b.FoundRevision)
		if found == Confirmed && end.Revision >= b.Revision {
			b.Return = describeReturn(all, b, seen, prove)
			b.Return.Proven = end.Revision
			return all.AddBreak(b)
		}
		if found == Confirmed || found == inconclusive {
			b.MayHaveEnded = true
			all = all.AddBreak(b)
		}
	}
	return all
}

// describeReturn searches the sources since a break, newest first, for the last one that the cluster does not continue.
func describeReturn(all sources.List, b sources.Break, seen Sighting, prove prover) *sources.Return {
	r := &sources.Return{Time: seen.Time, Revision: seen.Revision, InterimEnd: b.Time}
	since := lists.Filter(all.Sources, func(s sources.Source) bool {
		return s.ClusterID == b.ClusterID && s.Begin.After(b.Time) && s.End.Before(seen.Time)
	})
	slices.SortStableFunc(since, func(a, b sources.Source) int { return b.End.Compare(a.End) })
	for _, s := range since {
		isContinued := s.IsEmpty() || (s.Revision <= seen.Revision && prove(s, 0) == Confirmed)
		isInterim := !isContinued || s.Revision < b.Revision
		if isInterim && s.End.After(r.InterimEnd) {
			r.InterimEnd = s.End
		}
		if !isContinued {
			r.HasWrites = true
			break
		}
	}
	return r
}
