package bootstrap

import (
	"context"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/data/v2data"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// ownEtcd is what the etcd of a host says of its cluster, whichever cluster that is.
type ownEtcd struct {
	*etcdclient.Instance // nil unless exactly one cluster has answered
	isActive             bool
	asked                []string    // its client URLs
	look                 engine.Look // that reaches them
	v2Keys               int
}

// askOwnEtcd asks the process on the task's host.
func askOwnEtcd(ctx context.Context, l engine.Look) (own ownEtcd, err error) {
	h, err := inspect.Read(ctx, l.Host, l.Cluster)
	if err != nil || h.Unit.ActiveState != "active" {
		return own, err
	}
	start := h.Now
	if h.Process == nil {
		start = h.Next
	}
	l = l.Apart(nil) // a connection that was kept for localhost may lead to another host
	l.Dial = l.Host.Dial
	own = ownEtcd{isActive: true, asked: listOwnEndpoints(start), look: l}
	if len(own.asked) == 0 {
		return own, nil
	}
	all := etcdclient.ListInstances(ctx, l, own.asked)
	if len(all) != 1 {
		return own, ctx.Err()
	}
	v2, err := v2data.Read(ctx, l.Host, inspect.FindDirs(start, l.Cluster.DataDir))
	own.Instance, own.v2Keys = &all[0], v2.Keys
	return own, err
}

// describeContents returns a text such as "6 keys at revision 3".
func (own ownEtcd) describeContents() string {
	text := "keys that cannot be counted"
	if own.Instance != nil && own.Keys >= 0 {
		text = fmt.Sprintf("%s at revision %d", prose.Count(int(own.Keys), "key"), own.Revision)
	}
	if own.v2Keys > 0 {
		text += ", and " + prose.Count(own.v2Keys, "v2 key") + ", which no snapshot has"
	}
	return text
}

// listOwnEndpoints returns the URLs at which a host reaches the etcd with these settings. An advertised URL may lead to
// another host, so it is used only if the certificate needs its name.
func listOwnEndpoints(start etcdunit.Start) (all []string) {
	for text := range strings.SplitSeq(start.Effective("listen-client-urls"), ",") {
		scheme, _, _ := strings.Cut(text, "://")
		address, err := dialAddr(text)
		if err == nil && strings.HasPrefix(scheme, "http") {
			all = lists.AppendNew(all, scheme+"://"+address)
		}
	}
	_, advertised := start.AdvertisedURLs()
	return lists.AppendNew(all, lists.Filter(advertised, func(u string) bool { return strings.HasPrefix(u, "https:") })...)
}
