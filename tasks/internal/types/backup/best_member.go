package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
)

// leftData is what a host has of a cluster without a quorum.
type leftData struct {
	memberdata.Observation
	host string
	err  error
}

// readLeft reads only the ends of the data. Unlike etcd_data_dir, it shows the revision of a locked database.
func readLeft(ctx context.Context, l engine.Look, hosts []string) ([]leftData, error) {
	all := lists.MapParallel(hosts, func(host string) leftData {
		data, err := memberdata.ReadMember(ctx, l, host)
		if err != nil {
			err = fmt.Errorf("reading the data on %s: %w", host, err)
		}
		return leftData{data, host, err}
	})
	return all, errors.Join(lists.Map(all, func(d leftData) error { return d.err })...)
}

// compareWALs orders as raft does. A longer WAL of an earlier term has entries that were never committed.
func compareWALs(a, b leftData) int {
	return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index))
}

// bestMember is the member whose data loses least. The zero value means that there is none.
type bestMember struct {
	host               string
	revision           int64 // up to which it has the writes of a backup with the same history
	isStopped, answers bool
}

// chooseMember takes the most recent WAL beside a usable database. A database without a WAL wins only if that WAL
// cannot lead to its revision.
func (a bestSourceArgs) chooseMember(all []leftData, members int) (best bestMember) {
	usable := lists.Filter(all, func(d leftData) bool { return d.Outline != nil && (d.Locked || slices.Contains(a.Usable, d.host)) })
	if withWAL := lists.Filter(usable, hasWAL); len(withWAL) > 0 {
		best = a.chooseByWAL(withWAL, lists.Filter(all, hasWAL), members)
	}
	for _, d := range usable {
		if !d.LogReadable && d.Outline.Revision > best.revision {
			best = a.describe(d)
		}
	}
	return best
}

func hasWAL(d leftData) bool { return d.LogReadable }

func (a bestSourceArgs) chooseByWAL(usable, readable []leftData, members int) bestMember {
	newest := slices.MaxFunc(usable, compareWALs)
	equal := lists.Filter(usable, func(d leftData) bool { return compareWALs(d, newest) == 0 })
	// A snapshot lacks what is only in the WAL, so a running member is taken only if nothing is lost by that.
	if stopped := lists.Find(equal, func(d leftData) bool { return !d.Locked }); stopped != nil {
		newest = *stopped
	}
	running := lists.Find(equal, func(d leftData) bool { return d.Locked && a.Revision >= d.Outline.Revision })
	reach := newest.Outline.Revision + max(newest.Ahead, 0)
	if running != nil && a.Revision >= reach {
		newest = *running
	}
	best := a.describe(newest)
	// Otherwise another leader may have replaced the last entries, and a backup may have its writes.
	hasAllCommitted := len(readable) >= world.Quorum(members) && compareWALs(slices.MaxFunc(readable, compareWALs), newest) == 0
	if hasAllCommitted {
		best.revision = max(best.revision, reach)
	}
	return best
}

func (a bestSourceArgs) describe(d leftData) bestMember {
	best := bestMember{host: d.host, revision: d.Outline.Revision, isStopped: !d.Locked}
	if d.Locked && a.Revision >= best.revision {
		best.answers, best.revision = true, a.Revision
	}
	return best
}
