package systemd

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/host/capacity"
)

// A member with a large database takes minutes to start. The plan allows for that, and the run follows its progress.

const (
	// transferPerGiB is the seconds in which a new member receives and loads a GiB, with half of a gigabit link.
	transferPerGiB = 20
	// largeDatabase is the size from which the speed of link, disk and processor, which no plan knows, decides the time of a start.
	largeDatabase = 256 << 20
)

// planSlowStart adds to the plan of a member's start what depends on the size of the database.
func planSlowStart(p engine.Planning, a unitArgs, s unitState, planned *engine.Planned) {
	if !planned.Needed || !a.starts() || a.Unit != p.Cluster.Unit || p.World == nil {
		return
	}
	bytes := capacity.LargestDatabase(p.World.Cluster.Members)
	s.planLimit(p, a, bytes, planned)
	usual := usualOfUnit(a)
	switch {
	case joinsInPlan(p) && s.phase() != starting && bytes > 0:
		planned.Usual = engine.Usual{Seconds: usual.Seconds, PerGiB: transferPerGiB, Unsure: bytes >= largeDatabase}
	case bytes >= largeDatabase: // all in Seconds, so that earlier runs on a faster host correct it
		planned.Usual = engine.Usual{Seconds: usual.Seconds + usual.PerGiB*float64(bytes)/(1<<30), Unsure: true}
	}
}

// joinsInPlan reports whether the member of the task's host has never started, and gets its data from the leader.
func joinsInPlan(p engine.Planning) bool {
	m := p.World.Cluster.OnHost(p.Host)
	return m != nil && (m.Planned != "" || m.Name == "")
}

func watchUnit(a unitArgs) engine.Watcher {
	if !a.starts() || !a.waits() {
		return nil
	}
	watch := watchOwnMember()
	return func(ctx context.Context, l engine.Look) engine.Headway {
		if a.Unit != l.Cluster.Unit {
			return engine.Headway{}
		}
		return watch(ctx, l)
	}
}

func watchService(a serviceArgs) engine.Watcher {
	if !a.Wait {
		return nil
	}
	return watchOwnMember()
}

// watchOwnMember follows the member on the task's host.
func watchOwnMember() engine.Watcher {
	var watch engine.Watcher
	return func(ctx context.Context, l engine.Look) engine.Headway {
		if watch == nil {
			watch = examine.WatchMembers(etcdclient.Reach{Endpoints: l.Cluster.Endpoints}, l.Host.Name())
		}
		return watch(ctx, l)
	}
}
