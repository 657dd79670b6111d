package backup

import (
	"context"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/data/lineage"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// storesTimeout is short, because a restore from a file must not wait for a destination that is lost too.
const storesTimeout = 5 * time.Second

// readAccount reads all backup destinations, and returns those that it could not read.
func readAccount(ctx context.Context, l engine.Look) (_ *backup.Account, unread []backup.Contents) {
	places := backup.ReadPlaces(ctx, l)
	return backup.NewAccount(places, time.Now()), lists.Filter(places, func(c backup.Contents) bool { return c.Err != nil })
}

// readEvidence adds the backup destinations to r, and what shows whether its members have their history: the live
// cluster, or else the WALs. It returns the result of describeUnread.
func readEvidence(ctx context.Context, l engine.Look, r *sources.Replacement) (notes []string) {
	listing, cancel := context.WithTimeout(ctx, storesTimeout)
	defer cancel()
	account, unread := readAccount(listing, l)
	r.Stored, r.UnreadStores = account.List, lists.Map(unread, func(c backup.Contents) string { return c.Place.Name })
	switch {
	case !r.Serves:
		readWALs(ctx, l, r)
	case len(r.Stored.Sources) > 0:
		compareWithLive(ctx, l, account, r)
	}
	return describeUnread(unread)
}

func compareWithLive(ctx context.Context, l engine.Look, account *backup.Account, r *sources.Replacement) {
	asking, cancel := context.WithTimeout(ctx, storesTimeout)
	defer cancel()
	seen := backup.Sighting{ClusterID: r.ClusterID, Time: time.Now()}
	for _, m := range etcdclient.Survey(asking, l, l.Cluster.Endpoints).Members {
		seen.Revision = max(seen.Revision, m.Revision)
	}
	r.Answering.Revision = max(r.Answering.Revision, seen.Revision)
	r.Stored = account.Compare(asking, l, seen)
}

func readWALs(ctx context.Context, l engine.Look, r *sources.Replacement) {
	hosts := lists.Map(lists.Filter(r.Copies, sources.Copy.HasWAL), func(c sources.Copy) string { return c.Host })
	wals, unread := lineage.ReadWALs(ctx, l, hosts)
	r.WALs, r.UnreadWALs = wals, map[string]string{}
	for _, failed := range unread {
		r.UnreadWALs[failed.Host] = backup.OneLine(failed.Err)
	}
}

// describeUnread returns the details of a plan for the destinations that could not be read.
func describeUnread(unread []backup.Contents) []string {
	return lists.Map(unread, func(c backup.Contents) string { return "not compared: " + backup.OneLine(c.Err) })
}
