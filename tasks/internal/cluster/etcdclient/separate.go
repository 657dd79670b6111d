package etcdclient

import (
	"context"
	"fmt"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
)

// Members that were first started with the same settings have the same member ID and cluster ID, on any machine. So
// two endpoints that answer with the same IDs may be two clusters, or two ways to one process.

func (s listAnswer) isAlone() bool { return len(s.response.Members) == 1 && s.hasMember(s) }

func (s listAnswer) hasDefaultURLs() bool {
	return len(s.response.Members) > 0 && world.AreDefaultURLs(s.response.Members[0].PeerURLs)
}

// mayBeSeparateFrom reports whether equal cluster IDs leave open that the answers come from one cluster. A member with
// peers on other machines needs these for its quorum, so it cannot be a cluster twice.
func (s listAnswer) mayBeSeparateFrom(other listAnswer) bool {
	switch {
	case s.endpoint == other.endpoint || s.response.Header.ClusterId != other.response.Header.ClusterId:
		return false
	case s.memberID() == other.memberID():
		return s.isAlone() || other.isAlone() || s.hasDefaultURLs()
	}
	return (s.isAlone() && s.hasDefaultURLs()) || (other.isAlone() && other.hasDefaultURLs())
}

func mayBeSeparate(answers []listAnswer) bool {
	return slices.ContainsFunc(answers, func(s listAnswer) bool { return slices.ContainsFunc(answers, s.mayBeSeparateFrom) })
}

// findSeparate groups answers with one cluster ID by the cluster that has given them, in the order of the endpoints.
// It returns nil if there is only one.
func (a *Cluster) findSeparate(ctx context.Context, answers []listAnswer) (clusters [][]listAnswer) {
	if !mayBeSeparate(answers) {
		return nil
	}
	for _, endpoint := range a.Endpoints {
		s := lists.Find(answers, func(s listAnswer) bool { return s.endpoint == endpoint })
		if s == nil {
			continue
		}
		own := lists.Find(clusters, func(cluster []listAnswer) bool { return !a.areSeparate(ctx, cluster[0], *s) })
		if own == nil {
			clusters = append(clusters, []listAnswer{*s})
		} else {
			*own = append(*own, *s)
		}
	}
	if len(clusters) < 2 {
		return nil
	}
	return clusters
}

func (a *Cluster) areSeparate(ctx context.Context, first, second listAnswer) bool {
	if !first.mayBeSeparateFrom(second) {
		return false
	}
	return first.memberID() != second.memberID() || a.Searching().areTwoProcesses(ctx, first, second)
}

// describeSeparate says that the answers with one cluster ID come from several clusters; "" if they do not.
func (a *Cluster) describeSeparate(ctx context.Context, answers []listAnswer) string {
	clusters := a.findSeparate(ctx, answers)
	if clusters == nil {
		return ""
	}
	endpoints := lists.Map(clusters, func(cluster []listAnswer) string { return cluster[0].endpoint })
	return fmt.Sprintf("%s are %d separate clusters, although all have the ID %s. %s shows which have keys, and how to make one cluster of them",
		prose.List(endpoints), len(clusters), memberlist.HexID(answers[0].response.Header.ClusterId), advice.Inline("check"))
}

// Instance is one of several clusters that may have the same IDs.
type Instance struct {
	ID        string   `json:",omitempty"`
	Endpoints []string // that lead to it
	Members   []memberlist.Member
	Keys      int64 // of the v3 API; -1 if they cannot be counted
	Revision  int64
	IsUnused  bool // it has never had a v3 key, and has no user and no lease
}

// HasDefaultIdentity is that of world.Cluster.
func (i Instance) HasDefaultIdentity() bool {
	return len(i.Members) == 1 && world.AreDefaultURLs(i.Members[0].PeerURLs)
}

// NameAmong returns a name for the host of a cluster of one: that of its member, or its address if others have the same.
// It is "" for a larger cluster, and if the endpoint does not show the host.
func (i Instance) NameAmong(all []Instance) string {
	if len(i.Members) != 1 || world.AreDefaultURLs(i.Endpoints[:1]) {
		return ""
	}
	name := i.Members[0].Name
	namesakes := lists.Count(all, func(o Instance) bool { return len(o.Members) > 0 && o.Members[0].Name == name })
	if namesakes == 1 && hostName.MatchString(name) && name != "localhost" {
		return name
	}
	return strings.Trim(strings.ReplaceAll(locality.HostOf(i.Endpoints[0]), ":", "-"), "-")
}

var hostName = lazyregexp.New(`^[A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?$`)

// ListInstances returns the clusters at the endpoints. It is nil if none answers.
func (a *Cluster) ListInstances(ctx context.Context) []Instance {
	limited, cancel := context.WithTimeout(ctx, a.ReadTimeout)
	defer cancel()
	var heard listAnswers
	for s := range a.askForLists(limited) {
		heard.add(s)
	}
	var clusters [][]listAnswer
	for id := range heard.groupEndpoints() {
		separate := a.findSeparate(ctx, heard.ofCluster(id))
		if separate == nil {
			separate = [][]listAnswer{heard.ofCluster(id)}
		}
		clusters = append(clusters, separate...)
	}
	all := lists.MapParallel(clusters, func(answers []listAnswer) Instance { return a.readInstance(ctx, answers) })
	slices.SortFunc(all, func(x, y Instance) int {
		return slices.Index(a.Endpoints, x.Endpoints[0]) - slices.Index(a.Endpoints, y.Endpoints[0])
	})
	return all
}

func (a *Cluster) readInstance(ctx context.Context, answers []listAnswer) Instance {
	ctx, cancel := context.WithTimeout(ctx, a.ReadTimeout)
	defer cancel()
	found := Instance{ID: memberlist.HexID(answers[0].response.Header.ClusterId), Members: ListedFrom(answers[0].response.Members), Keys: -1}
	found.Endpoints = lists.Filter(a.Endpoints, func(endpoint string) bool {
		return slices.ContainsFunc(answers, func(s listAnswer) bool { return s.endpoint == endpoint })
	})
	own := a.Searching()
	own.pool, own.SharedToken = &clientPool{}, KeptToken(engine.Look{}) // a login to one cluster is not valid for another
	_ = own.ReadFrom(ctx, found.Endpoints[0], found.readUse)            // a cluster that does not tell counts as used
	return found
}

func (i *Instance) readUse(c *Client) error {
	keys, err := c.Get(c.RequestCtx, "\x00", clientv3.WithFromKey(), clientv3.WithCountOnly())
	if err != nil {
		return err
	}
	i.Keys, i.Revision = keys.Count, keys.Header.Revision
	if i.Revision > 1 { // it is 1 until the first key is written
		return nil
	}
	users, err := c.UserList(c.RequestCtx)
	if err != nil {
		return err
	}
	leases, err := c.Leases(c.RequestCtx)
	i.IsUnused = err == nil && len(users.Users) == 0 && len(leases.Leases) == 0
	return err
}
