package runs

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A run may remove all members that the inventory lists. It then reaches the cluster at those that it has added.

// joinedEndpoints returns the client URLs of the voters that the run expects on other hosts than the
// inventory's members. f may be nil.
func (f *journalState) joinedEndpoints(p *engine.Program) (urls []string) {
	if f == nil || f.members == nil {
		return nil
	}
	c := f.members.cluster()
	for _, h := range p.Hosts {
		if m := c.AtURLs(h.Member.PeerURLs); m == nil || m.Learner || slices.Contains(p.Cluster.Members, h.Name) {
			continue
		}
		for _, u := range h.Member.ClientURLs {
			if !slices.Contains(p.Cluster.Endpoints, u) {
				urls = append(urls, u)
			}
		}
	}
	return urls
}

// joinedEndpoints is that of the journal so far.
func (r *runner) joinedEndpoints() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.past.joinedEndpoints(r.program)
}

// joinedEndpoints is that of the run which the plan continues, if there is one.
func (m *planner) joinedEndpoints(p *engine.Program) []string {
	if m.resumed == nil {
		return nil
	}
	return m.resumed.past.joinedEndpoints(p)
}

// addMembers gives r the voters that the run expects.
func (f *journalState) addMembers(r *Record) {
	if f.members == nil {
		return
	}
	r.ClusterID = f.members.Cluster
	for _, m := range f.members.Members {
		if !m.Learner {
			r.PeerURLs = append(r.PeerURLs, m.PeerURLs...)
		}
	}
}

// listMovedVoters returns the hosts of the voters, if the run has added one on another host than the
// inventory's members. Otherwise a member that is missing is still wanted where the inventory lists it.
func (r *runner) listMovedVoters(c *world.Cluster) (hosts []string) {
	if _, agreed := seenMembers(c); !agreed || r.past.isAnotherCluster(c) {
		return nil
	}
	moved := false
	for _, m := range c.Members {
		if m.Host != "" && !m.Learner {
			hosts = append(hosts, m.Host)
			moved = moved || r.past.own[m.ID] != "" && !slices.Contains(r.program.Cluster.Members, m.Host)
		}
	}
	if !moved {
		return nil
	}
	return hosts
}
