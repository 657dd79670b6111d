package save

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/binding"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/direct"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/data/v2data"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
	"github.com/etcdplay/etcdplay/tasks/internal/host/capacity"
	"github.com/etcdplay/etcdplay/tasks/internal/host/localdisk"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// memberToSave is a member that a snapshot can be taken of.
type memberToSave struct {
	Name     string `json:"name"` // "" if only the endpoint is known
	Endpoint string `json:"endpoint"`
	Kind     string `json:"kind"` // "follower", "leader" or "learner"

	size      int64  // of its database, in bytes; zero if it is not known
	clusterID string // see direct.Source.ClusterID
	// surveyed has this member, or all that its endpoint may lead to.
	surveyed []world.Member
}

func (m memberToSave) String() string {
	if m.Name == "" {
		return m.Endpoint
	}
	return fmt.Sprintf("%s (%s)", m.Name, m.Kind)
}

// chooseWay returns l. With direct, it leaves out the routes and the connections to the inventory's members.
func (a saveArgs) chooseWay(l engine.Look) engine.Look {
	if plans.ValueOr(a.Direct, false) && l.Host != nil {
		l = l.Apart(nil)
		l.Dial, l.Cluster.PeerURLs = l.Host.Dial, nil
	}
	return l
}

// mayMeanOtherCluster reports whether the task says so: with direct, or with an endpoint that is not the inventory's.
func (a saveArgs) mayMeanOtherCluster(c engine.Cluster) bool {
	return a.Endpoint != nil && (plans.ValueOr(a.Direct, false) || !slices.Contains(c.Endpoints, *a.Endpoint))
}

// findMembers sets the member that the task names, or all that have complete data, and counts their v2 keys.
func (s *saveState) findMembers(ctx context.Context, l engine.Look, a saveArgs) error {
	if a.Endpoint != nil {
		expected := ""
		if !a.mayMeanOtherCluster(l.Cluster) {
			expected = binding.ForJob(l, "", l.Cluster.Endpoints).ID()
		}
		c := etcdclient.Survey(ctx, l, []string{*a.Endpoint})
		if err := binding.To(expected).Check(*a.Endpoint, c.ID); err != nil {
			return err
		}
		s.Members = []memberToSave{{Endpoint: *a.Endpoint, size: capacity.LargestDatabase(c.Members), clusterID: cmp.Or(expected, c.ID), surveyed: c.Members}} // it may lead to any member
		s.V2Keys = v2data.CountLive(ctx, l, c)
		return nil
	}
	c := etcdclient.Survey(ctx, l, l.Cluster.Endpoints)
	if !c.Known {
		return etcdclient.UnheardError(c)
	}
	if c.HasDefaultIdentity() && len(l.Cluster.Members) > 1 {
		return fmt.Errorf("the inventory has %d members, but %s answers as a cluster of one with etcd's default peer URL, so the other hosts may have other keys. %s shows how to make one cluster of them",
			len(l.Cluster.Members), c.Members[0].Label(), advice.Inline("check"))
	}
	s.Members = healthyMembers(c, plans.ValueOr(a.Prefer, ""))
	if len(s.Members) == 0 {
		return fmt.Errorf("%s. To save what one member has, run snapshot-v3 with --var stale_ok=true", noHealthyMember(c))
	}
	s.V2Keys = v2data.CountLive(ctx, l, c)
	return nil
}

// healthyMembers returns the members with complete data: the one on the preferred host first, then
// followers, the leader, which has the highest load, and learners.
func healthyMembers(c world.Cluster, prefer string) []memberToSave {
	var all []memberToSave
	order := map[string]int{}
	for _, m := range c.Members {
		if !hasAllData(m, c) || m.Endpoint == "" {
			continue
		}
		s, rank := memberToSave{Name: m.Label(), Endpoint: m.Endpoint, Kind: "follower", size: m.Size, clusterID: c.ID, surveyed: []world.Member{m}}, 1
		switch {
		case m.Learner:
			s.Kind, rank = "learner", 3
		case m.ID == c.Leader:
			s.Kind, rank = "leader", 2
		}
		if m.Host != "" && m.Host == prefer {
			rank = 0
		}
		all, order[s.Endpoint] = append(all, s), rank
	}
	slices.SortStableFunc(all, func(a, b memberToSave) int { return order[a.Endpoint] - order[b.Endpoint] })
	return all
}

// noHealthyMember says why no member can be saved.
func noHealthyMember(c world.Cluster) string {
	var why []string
	if !c.Known {
		why = append(why, c.Why)
	}
	for _, m := range c.Members {
		if reason := c.WhyUnhealthy(m); reason != "" {
			why = append(why, m.Label()+": "+reason)
		}
	}
	return fmt.Sprintf("no member of the cluster is healthy, so a snapshot could lack data (%s)", strings.Join(why, "; "))
}

// patience is how long a member may send nothing while another one could be saved.
const patience = 30 * time.Second

// isFileError reports whether the file could not be written, which another member does not change.
func isFileError(err error) bool {
	_, isOfFile := errors.AsType[*fs.PathError](err)
	return isOfFile || errors.Is(err, localdisk.ErrNoSpace)
}

// saveFirst saves the first member that can be saved. The error is that of the last one.
func saveFirst(ctx context.Context, l engine.Look, a saveArgs, s saveState, save func(context.Context, saveRequest) (snaprecord.Record, error)) (r snaprecord.Record, err error) {
	members := s.Members
	for i, m := range members {
		from, serr := direct.Of(ctx, l, m.Endpoint)
		if serr != nil {
			return r, engine.Definite(serr)
		}
		from.ClusterID = m.clusterID
		l.Say("saving a snapshot of %s", m)
		progress.Allow(l, 3*m.size) // it is received, and then walked twice
		q := saveRequest{Source: from, Path: a.Path, Run: l.RunID, V2Keys: s.V2Keys, Quota: examine.ReadQuota(ctx, l, m.surveyed)}
		last := i == len(members)-1
		if !last {
			q.Patience = patience
		}
		r, err = save(ctx, q)
		if err == nil || last || ctx.Err() != nil || isFileError(err) {
			return r, err
		}
		l.Say("cannot save %s: %v; trying %s", m, err, members[i+1])
	}
	return r, err
}
