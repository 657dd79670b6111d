package systemd

import (
	"context"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/binding"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// A leader that is stopped hands over to a follower. If that follower is stopping too, etcd waits for its request
// timeout, seven seconds by default, and a restore is down for that much longer. A leader without followers stops at
// once. So when a task stops several members at the same time, the leader goes last.

// followerPatience is how long the leader waits for the other stops.
const followerPatience = 3 * time.Second

// downtimeStops has the hosts on which this process is about to stop a member with allow_downtime.
type downtimeStops struct{ hosts sync.Map }

// announceStop is called by the observation, which all parallel rounds make at about the same time.
func announceStop(l engine.Look, a unitArgs) {
	isRun := !l.Began.IsZero()
	if isRun && a.AllowDowntime && a.stops() {
		memo.Shared[downtimeStops](l.Kept).hosts.Store(l.Host.Name(), true)
	}
}

// stopLeaderLast stops a unit. The leader first waits for the announced stops of the other members.
func stopLeaderLast(ctx context.Context, h engine.Hands, a unitArgs) error {
	h.Say("waiting until %s has stopped", a.Unit)
	stops, host := memo.Shared[downtimeStops](h.Kept), h.Host.Name()
	defer stops.hosts.Delete(host)
	if a.AllowDowntime && binding.HadLeader(h.Look, host) {
		stops.awaitOthers(ctx, host)
	}
	return a.runner().Stop(ctx, h.Host)
}

func (s *downtimeStops) awaitOthers(ctx context.Context, own string) {
	ctx, cancel := context.WithTimeout(ctx, followerPatience)
	defer cancel()
	for s.hasOther(own) && engine.Sleep(ctx, 10*time.Millisecond) {
	}
}

func (s *downtimeStops) hasOther(own string) bool {
	for host := range s.hosts.Range {
		if host != own {
			return true
		}
	}
	return false
}
