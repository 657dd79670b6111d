package examine

import (
	"context"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/compaction"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
)

// historyTimeout limits the questions about a large history. Without their answers, less is said about it.
const historyTimeout = 2 * time.Second

// readHistory takes from the metrics what the member has seen of compactions. It needs Running.
func (f *MemberFacts) readHistory(m metrics) {
	current := int64(m.value("etcd_debugging_mvcc_current_revision"))
	compacted := max(int64(m.value("etcd_debugging_mvcc_compact_revision")), 0) // which is -1 at first
	f.Keys = int64(m.value("etcd_debugging_mvcc_keys_total"))
	f.Revisions = max(current-max(compacted, 1), 0) // an empty database has the revision 1
	f.History = compaction.History{
		Known: current > 0, Keys: f.Keys, Old: max(f.Revisions-f.Keys, 0), Compacted: compacted,
		Running: f.Running, Compactions: int(m.latency("etcd_debugging_mvcc_db_compaction_total_duration_milliseconds").Count),
	}
}

// examineHistory returns the history as the member that has run longest shows it. A small one costs no request.
func examineHistory(ctx context.Context, a *etcdclient.Cluster, members []MemberFacts) compaction.History {
	oldest := FindOldest(members)
	h := oldest.History
	if !compaction.IsLarge(oldest.Revisions, oldest.Size, oldest.Quota) {
		return h
	}
	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()
	h.HasKubernetesKey = HasKubernetesKey(ctx, a, oldest.URL)
	needsCount := h.Compacted > 0 && !h.Grows() && !h.IsCompactedRegularly() && !h.IsCompactedByKubernetes()
	if needsCount && h.Keys <= mostCountedKeys {
		// The keys that the last compaction has left had one revision each.
		h.Old = max(oldest.Revisions+countKeysAt(ctx, a, oldest.URL, h.Compacted)-h.Keys, 0)
	}
	return h
}

// FindOldest returns the member that has run longest, of those that have answered; zero if none has.
func FindOldest(members []MemberFacts) (oldest MemberFacts) {
	for _, m := range members {
		isBetter := !oldest.History.Known || (m.History.Known && m.Running > oldest.Running)
		if m.URL != "" && isBetter {
			oldest = m
		}
	}
	return oldest
}

// HasKubernetesKey is false also if the member does not tell.
func HasKubernetesKey(ctx context.Context, a *etcdclient.Cluster, endpoint string) bool {
	return countKeys(ctx, a, endpoint, compaction.KubernetesKey) > 0
}

// mostCountedKeys is how many keys etcd counts in some hundredths of a second.
const mostCountedKeys = 100_000

// countKeysAt returns how many keys there were at a revision.
func countKeysAt(ctx context.Context, a *etcdclient.Cluster, endpoint string, revision int64) int64 {
	return countKeys(ctx, a, endpoint, "\x00", clientv3.WithFromKey(), clientv3.WithRev(revision))
}

// countKeys asks one member, which reads no values for that. It returns 0 if the member does not tell.
func countKeys(ctx context.Context, a *etcdclient.Cluster, endpoint, key string, options ...clientv3.OpOption) (count int64) {
	options = append(options, clientv3.WithCountOnly(), clientv3.WithSerializable())
	_ = a.ReadFrom(ctx, endpoint, func(c *etcdclient.Client) error { // the user may lack the permission
		r, err := c.Get(c.RequestCtx, key, options...)
		if err == nil {
			count = r.Count
		}
		return err
	})
	return count
}
