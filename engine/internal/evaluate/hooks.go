package evaluate

import (
	"cmp"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// HostFor returns the host of a hook's pair, for a change that interrupts the member on host. ok is false
// if the hook does not concern that change.
func HostFor(h *engine.Hook, host string) (_ string, ok bool) {
	if h.Kind == engine.RunHook {
		return "", true
	}
	return host, host != ""
}

// OrderHooks returns the hooks in the order in which they begin: those of the run surround all others.
func OrderHooks(p *engine.Program) []*engine.Hook {
	return slices.SortedStableFunc(slices.Values(p.Hooks), func(a, b *engine.Hook) int { return cmp.Compare(b.Kind, a.Kind) })
}

// FindInterrupted returns the host whose member stops serving by a change with this verdict; "" if none
// does. A learner serves no clients, and neither does a member that is known to be down.
func FindInterrupted(p *engine.Program, c *world.Cluster, host string, v world.Verdict) string {
	if !v.Stops {
		return v.Interrupts
	}
	mayServe := func(m world.Member) bool {
		answers := m.Health == world.Healthy || m.Standing == world.Leaderless
		cannotBeAsked := m.Silent || m.Refused || m.Hidden
		return !m.Learner && (answers || cannotBeAsked)
	}
	if m := c.OnHost(host); c.Known && m != nil {
		if mayServe(*m) {
			return host
		}
		return ""
	}
	// A member whose address changes is on no host of the inventory for a while.
	unplaced := slices.ContainsFunc(c.Members, func(m world.Member) bool { return m.Host == "" && mayServe(m) })
	if (!c.Known || unplaced) && slices.Contains(p.Cluster.Members, host) {
		return host
	}
	return ""
}

// HasHealthyVoter reports whether a voter on the host counts for the quorum now.
func HasHealthyVoter(c *world.Cluster, host string) bool {
	m := c.OnHost(host)
	return m != nil && !m.Learner && m.Health == world.Healthy
}
