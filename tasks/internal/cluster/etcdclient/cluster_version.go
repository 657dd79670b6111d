package etcdclient

import (
	"context"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// ClusterVersion returns the version that the members have agreed on, such as "3.6.0"; "" if it
// cannot be determined, as without a quorum.
func ClusterVersion(ctx context.Context, l engine.Look) string {
	a, err := New(l, Reach{})
	if err != nil {
		return ""
	}
	c := a.Survey(ctx)
	if !c.Known {
		return ""
	}
	return a.ReadClusterVersion(ctx, c)
}

// clusterVersions has what members have answered for the version of the cluster, for one survey. Each
// answer needs a connection of its own. A nil *clusterVersions keeps nothing.
type clusterVersions struct {
	byURL sync.Map // the *sharedCall of the answer
}

// read returns the answer of the member at a client URL.
func (v *clusterVersions) read(ctx context.Context, a Cluster, url string) (string, error) {
	ask := func() (string, error) {
		ctx, cancel := context.WithTimeout(ctx, a.ReadTimeout)
		defer cancel()
		return a.askForClusterVersion(ctx, url)
	}
	if v == nil {
		return ask()
	}
	return share(&v.byURL, url, ask)
}

// ExpectVersion has surveys ask the last known leader for the version of the cluster in the same round trips, if
// its status does not show that, as before etcd 3.6.
func (a *Cluster) ExpectVersion() {
	last := memo.Shared[lastSurvey](a.Look.Kept).Load()
	if last == nil {
		return
	}
	if m := last.cluster.Member(last.cluster.Leader); m != nil && m.StorageVersion == "" && len(m.ClientURLs) > 0 {
		a.versionAt = URLsOf(*m)[0]
	}
}
