package discovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks"
	"github.com/etcdplay/etcdplay/tasks/export/etcd"
)

// candidate is the cluster whose data a host has.
type candidate struct {
	host      string // its address
	id        string
	members   []engine.MemberSpec // nil if the host shows no cluster
	notListed error               // why the members are from the data on the host, and not from its etcd
	use       use
	keys      int64 // -1 if they were not counted
}

// use says whether a cluster has ever had a key of the v3 API.
type use int

const (
	neverUsed use = iota
	maybeUsed
	used
)

func useAt(revision int64) use {
	if revision > 1 {
		return used
	}
	return neverUsed
}

var errNoAnswer = errors.New("etcd does not answer")

// readCandidate asks the etcd of a host. What that does not tell is read from its data.
func (d *Cluster) readCandidate(ctx context.Context, spec engine.HostSpec, i engine.Installation) candidate {
	c := candidate{host: spec.Address, notListed: errNoAnswer, use: maybeUsed, keys: -1}
	if i.Running {
		endpoints := listEndpointsToTry(i)
		for _, found := range etcd.ListInstances(ctx, d.lookAt(spec, i, endpoints), endpoints) {
			c.id, c.keys, c.notListed = found.ID, found.Keys, nil
			c.members = lists.Map(found.Members, func(m etcd.Member) engine.MemberSpec {
				return engine.MemberSpec{Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs}
			})
			if found.Keys >= 0 {
				c.use = useAt(found.Revision)
				return c
			}
		}
	}
	stored := d.readStored(ctx, spec, i)
	if c.notListed != nil {
		c.id, c.members = stored.id, stored.members
	}
	c.use = stored.use
	return c
}

// readStored returns the cluster in the data on a host.
func (d *Cluster) readStored(ctx context.Context, spec engine.HostSpec, i engine.Installation) candidate {
	c := candidate{use: maybeUsed}
	host, err := d.Pool.Host(ctx, spec)
	if err != nil {
		return c
	}
	data, err := tasks.ReadDataDir(ctx, host, i.DataDir)
	if err == nil && (!data.Exists || data.DatabaseUnused) {
		c.use = neverUsed
	}
	if data.Outline == nil || len(data.Outline.Members) == 0 {
		return c
	}
	c.id, c.use = data.Cluster, useAt(data.Outline.Revision)
	if c.use == neverUsed && data.Ahead != 0 {
		c.use = maybeUsed
	}
	for _, m := range data.Outline.Members {
		c.members = append(c.members, engine.MemberSpec{Name: m.Name, PeerURLs: m.PeerURLs})
	}
	slices.SortFunc(c.members, func(a, b engine.MemberSpec) int { return strings.Compare(a.Name, b.Name) })
	return c
}

// hasDefaultIdentity reports whether etcd was first started without the settings of a member.
func (c candidate) hasDefaultIdentity() bool {
	return len(c.members) == 1 && world.AreDefaultURLs(c.members[0].PeerURLs)
}

// isBetterThan orders rivals for the host with the member self.
func (c candidate) isBetterThan(other candidate, self engine.MemberSpec) bool {
	if c.use != other.use {
		return c.use > other.use
	}
	if listsHost := listsMember(c.members, self); listsHost != listsMember(other.members, self) {
		return listsHost
	}
	return c.notListed == nil && other.notListed != nil
}

// describe continues "cluster ID, ".
func (c candidate) describe() string {
	names := lists.Map(c.members, func(m engine.MemberSpec) string { return world.Member{Name: m.Name, PeerURLs: m.PeerURLs}.Label() })
	keys := "its keys were not counted"
	switch {
	case c.use == neverUsed:
		keys = "it has never had a key"
	case c.keys >= 0:
		keys = "it has " + prose.Count(int(c.keys), "key")
	case c.use == used:
		keys = "it has had keys"
	}
	return fmt.Sprintf("cluster %s (%s: %s; %s)", c.id, prose.Count(len(names), "member"), strings.Join(names, ", "), keys)
}
