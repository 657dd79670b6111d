package examine

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
)

// IsApart reports whether two members say that they have no connection to each other. The word of one is
// not enough: etcd may count a connection as lost that works again.
func (f MemberFacts) IsApart(other MemberFacts) bool {
	bothKnown := f.ConnectedKnown && other.ConnectedKnown
	eitherConnected := slices.Contains(f.Connected, other.ID) || slices.Contains(other.Connected, f.ID)
	return f.ID != other.ID && bothKnown && !eitherConnected
}

// readConnected takes the member's connections from its metrics. etcd has none of this name until it has
// reached a peer, and none at all before 3.4.
func (f *MemberFacts) readConnected(m metrics) {
	f.Connected, f.ConnectedKnown = m.labelsOfSet("etcd_network_active_peers", "Remote"), m["etcd_server_is_learner"] != nil
}

// A member that has just started tries to connect ten times a second. Members count as apart only if they
// still are after these further readings.
const (
	apartReadings = 3
	apartPause    = 700 * time.Millisecond
)

// confirmApart asks members again that have no connection to another one which answers.
func confirmApart(ctx context.Context, a *etcdclient.Cluster, c world.Cluster, all []MemberFacts) {
	for range apartReadings {
		var apart []int
		for i, f := range all {
			if slices.ContainsFunc(all, f.IsApart) {
				apart = append(apart, i)
			}
		}
		if len(apart) == 0 {
			return
		}
		engine.Sleep(ctx, apartPause)
		var asking sync.WaitGroup
		for _, i := range apart {
			asking.Go(func() { askForConnected(ctx, a, c.Members[i], &all[i]) })
		}
		asking.Wait()
	}
}

// askForConnected reads only the connections of a member. etcd serves its metrics also where it serves
// nothing else, as to a login without a leader.
func askForConnected(ctx context.Context, a *etcdclient.Cluster, m world.Member, f *MemberFacts) {
	ctx, cancel := context.WithTimeout(ctx, certificateTimeout)
	defer cancel()
	url := f.URL
	if url == "" && len(m.ClientURLs) > 0 {
		url = m.ClientURLs[0]
	}
	got, _ := findMetrics(ctx, a, url, m.Host) // without metrics, its connections are not known
	if !slices.Contains(got.metrics.labelsOfSet("etcd_server_id", "server_id"), m.ID) {
		got.metrics = nil
	}
	f.readConnected(got.metrics)
}
