package undo

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/data/oldcluster"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
)

// The way back puts the old data and settings in place. After some jobs, these no longer fit the hosts, the inventory and
// the clients. The old data is then a source for another restore, which keeps what those jobs have done.

func listPeerURLs(c engine.Cluster, lost []string) map[string][]string {
	urls := map[string][]string{}
	for _, host := range lists.Without(c.Members, lost...) {
		urls[host] = lists.Union(c.PeerURLs[host])
	}
	return urls
}

// findLaterChange returns, as a clause, what a later job has changed so that the old cluster cannot return; "" if there is nothing.
func (all restoredHosts) findLaterChange(inventory engine.Cluster, live *world.Cluster, a undoCheckArgs) string {
	for _, h := range all {
		made, isKnown := h.findRestoredPath(a.Run)
		if isKnown && h.point.Data == "" && !pathstate.IsWithin(made, inventory.On(h.Host).DataDir) {
			return "the data on " + h.Host + " was moved"
		}
		if h.point.PeerURLs == nil || !h.data.isSwapped() {
			continue
		}
		was, now := maps.Clone(h.point.PeerURLs), listPeerURLs(inventory, slices.Concat(a.Lost, h.point.Lost))
		maps.DeleteFunc(was, func(host string, _ []string) bool { return slices.Contains(a.Lost, host) })
		hasJoined := func(m world.Member) bool { return m.Host != "" && h.point.PeerURLs[m.Host] == nil }
		isRestoredLive := live.ID != h.point.ClusterID
		if !maps.EqualFunc(was, now, slices.Equal) || (isRestoredLive && slices.ContainsFunc(live.Members, hasJoined)) {
			return "the members or their peer URLs have changed"
		}
		if m := live.OnHost(h.Host); m != nil && areOtherReleases(h.point.Version, m.Version) {
			return fmt.Sprintf("etcd on %s has changed from %s to %s", h.Host, h.point.Version, m.Version)
		}
	}
	return ""
}

// findOmitted is findLaterChange for members that only the data shows. The way back would leave them running.
func (all restoredHosts) findOmitted(ctx context.Context, l engine.Look) string {
	omitted := oldcluster.FindOmitted(ctx, l, all.names(restoredHost.hasNewData), world.Cluster{}).Members
	if len(omitted) == 0 {
		return ""
	}
	return "the inventory omits " + prose.List(lists.Map(omitted, world.Member.Label)) + ", which the cluster has gained"
}

func areOtherReleases(a, b string) bool {
	return a != "" && b != "" && world.Release(a) != world.Release(b)
}

// findRestoredPath returns the directory that a run has replaced, even if its data has moved on since.
func (h restoredHost) findRestoredPath(run string) (dir string, isKnown bool) {
	if h.point.Data != "" {
		return h.point.Data, true
	}
	return strings.CutSuffix(h.marker.Path, ".restored-"+run)
}

// adviseRestore names the restore of the old data with the highest revision.
func (all restoredHosts) adviseRestore(ctx context.Context, l engine.Look, a undoCheckArgs) string {
	source, highest := "HOST:DATA_DIR.before-"+a.Run, int64(0)
	for _, h := range all {
		dir, isKnown := h.findRestoredPath(a.Run)
		if !isKnown {
			continue
		}
		old := swappedDir{path: dir, run: a.Run}.as("before")
		q := memberdata.Request{DataDir: old, IsMember: path.Base(dir) == "member"} // as in a mount point
		if revision, err := readRevisionOn(ctx, l, h.Host, q); err == nil && revision > highest {
			source, highest = h.Host+":"+old, revision
		}
	}
	vars := []string{"snapshot=" + source, "even_if_healthy=true"}
	if len(a.Lost) > 0 {
		vars = append(vars, "lost="+strings.Join(a.Lost, ","))
	}
	return "To give the present members the old data, run " + advice.Run("restore-v3", vars...) + "."
}

func readRevisionOn(ctx context.Context, l engine.Look, host string, q memberdata.Request) (int64, error) {
	r, err := l.At(ctx, host)
	if err != nil {
		return 0, err
	}
	tool, err := onhost.Find(ctx, r)
	if err != nil {
		return 0, err
	}
	var usage memberdata.Usage
	err = tool.Ask(ctx, r, "data-dir-usage", q, &usage)
	return usage.Revision, err
}
