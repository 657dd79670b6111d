package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/data/lineage"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// memberData is the results of etcd_data_dir with which etcd_sources compares the members.
type memberData struct {
	LogReadable bool   `play:"log_readable"`
	Revision    int64  `play:"revision"`
	Applied     uint64 `play:"applied"`
	KeysHash    string `play:"keys_hash"`
}

// uncountedWrites is what a difference of revisions does not count.
type uncountedWrites struct {
	Uncounted  []string `json:"uncounted,omitempty"` // noun phrases
	IsDiverged bool     `json:"diverged,omitempty"`
}

// compareMembers compares the members of a cluster without a quorum with each other.
func (a sourcesArgs) compareMembers(ctx context.Context, l engine.Look) (u uncountedWrites) {
	if a.Serves {
		return u
	}
	hosts := slices.Sorted(maps.Keys(a.Members))
	withWAL := lists.Filter(hosts, func(host string) bool { return a.Members[host].LogReadable })
	wals, unread := lineage.ReadWALs(ctx, l, withWAL)
	members := lists.Map(hosts, func(host string) sources.Source {
		d := a.Members[host]
		return sources.OfDatabase(world.Remains{Host: host, Revision: d.Revision, Applied: d.Applied, KeysHash: d.KeysHash}, wals[host])
	})
	u = findUncounted(members, a.Salvaged)
	u.Uncounted = append(u.Uncounted, a.listDisplaced(members)...)
	for _, r := range unread {
		u.Uncounted = append(u.Uncounted, fmt.Sprintf("any writes that only %s has, because its WAL was not compared (%s)", r.Host, backup.OneLine(r.Err)))
	}
	return u
}

// findUncounted takes the host whose salvage is restored, or "".
func findUncounted(members []sources.Source, salvaged string) (u uncountedWrites) {
	if s := sources.FindSplit(members); s != nil {
		u.Uncounted = []string{fmt.Sprintf("writes that only %s or only %s has (%s)", s.First, s.Second, s.Why)}
		u.IsDiverged = s.Relation == sources.Diverged
	}
	own := lists.Find(members, func(s sources.Source) bool { return s.Name == salvaged && s.WAL != nil })
	if own == nil {
		return u
	}
	for _, other := range members {
		if own.WithWholeWAL().CountOverruled(other.WAL) > 0 {
			text := fmt.Sprintf("writes of raft term %d on %s, in whose place the salvage has uncommitted entries", other.WAL.Term, other.Name)
			return uncountedWrites{Uncounted: append(u.Uncounted, text), IsDiverged: true}
		}
	}
	return u
}

// listDisplaced returns the writes in whose place a salvage may have uncommitted entries, where no WALs can rule that out.
func (a sourcesArgs) listDisplaced(members []sources.Source) (uncounted []string) {
	own := lists.Find(members, func(s sources.Source) bool { return s.Name == a.Salvaged })
	if own == nil || a.Committed == 0 || a.Committed >= a.Revision {
		return nil
	}
	for _, other := range members {
		isCompared := own.WAL != nil && other.WAL != nil
		hasOnlyWAL := other.Revision == 0 && a.Members[other.Name].LogReadable
		mayBeAhead := other.Revision > a.Committed || hasOnlyWAL
		if other.Name != own.Name && mayBeAhead && !isCompared {
			const text = "any writes on %s after revision %d, in whose place the salvage may have uncommitted entries"
			uncounted = append(uncounted, fmt.Sprintf(text, other.Name, a.Committed))
		}
	}
	return uncounted
}

// listOtherHistories returns the writes that only the backups of another history have, and whose loss nobody has accepted.
// The restore gives the cluster a new ID, which ends the findings about them.
func listOtherHistories(all sources.List, clusterID string, chosen sources.Source) (uncounted []string) {
	if lost := all.FindLost(clusterID); lost != nil {
		isOfLostHistory := chosen.Kind != sources.File && all.HistoryOf(chosen) == all.HistoryOf(*lost)
		if !isOfLostHistory {
			uncounted = append(uncounted, "any writes from before the cluster's data loss that only "+lost.Title+" has")
		}
	}
	if slices.ContainsFunc(all.ListBreaks(clusterID), sources.Break.HasInterimWrites) {
		uncounted = append(uncounted, "writes that the source lacks because the cluster ran on old or empty data for a time")
	}
	return uncounted
}
