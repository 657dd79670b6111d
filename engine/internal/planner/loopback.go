package planner

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/engine/world"
)

// adviseOnLoopback puts the lines for the inventory and the command into the refusal of a loopback peer URL. A guard
// cannot, because the model has no addresses of hosts.
func (w *planWalk) adviseOnLoopback(t *engine.Task, v world.Verdict) {
	refusal := lists.Find(v.Checks, func(q world.Check) bool { return q.ID == world.LoopbackPeer })
	if refusal == nil {
		return
	}
	var steps []string
	for _, h := range w.program.Hosts {
		if world.AreDefaultURLs(h.Member.PeerURLs) {
			steps = append(steps, locality.AdviseReachable(h, h.Member.PeerURLs))
		}
	}
	c := &w.world.Cluster
	listed := lists.Find(c.Members, func(m world.Member) bool { return locality.AreOwnURLs(m.PeerURLs) })
	keepsMembers := !c.Replaced && t.Type.Purpose != engine.RestoresData
	if listed != nil && keepsMembers {
		host := w.findHostOf(*listed)
		if host == "" {
			return
		}
		steps = append(steps, "Give the member its address before you add another one: "+advice.Run("change-address", "hosts="+host))
	}
	if steps = lists.Without(steps, ""); len(steps) > 0 {
		refusal.Help = strings.TrimSuffix(strings.Join(steps, " "), ".")
	}
}

// findHostOf returns the host that has the member's peer URLs, or else the one at which it has answered; "" if none.
func (w *planWalk) findHostOf(m world.Member) string {
	if m.Host != "" {
		return m.Host
	}
	for _, h := range w.program.Hosts {
		if slices.Contains(w.program.Cluster.Members, h.Name) && slices.Contains(h.Member.ClientURLs, m.Endpoint) {
			return h.Name
		}
	}
	return ""
}
