package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/lineage"
	"github.com/etcdplay/etcdplay/tasks/internal/sources"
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
	for _, r := range unread {
		u.Uncounted = append(u.Uncounted, fmt.Sprintf("any writes that only %s has, because its WAL was not compared (%s)", r.Host, oneLine(r.Err)))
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
