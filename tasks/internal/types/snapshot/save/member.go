package save

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
)

// Member chooses the member to take a snapshot of.
func Member() *engine.Type {
	return engine.Define(engine.Spec[memberArgs, memberChoice, memberResults]{
		Name: "etcd_snapshot_member",
		Doc: "Chooses the member to take a snapshot of: the first reachable host with a healthy member. If the first host is down, " +
			"followers are preferred to the leader, which has the highest load. If no member is healthy, the one with the highest " +
			"revision is chosen; the snapshot then lacks any data that this member lacks.",
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Usual: engine.Usual{Seconds: 0.05},
		Observe: observeMember, Report: reportMember, Plan: planMember,
	})
}

type memberArgs struct {
	Hosts []string `play:"hosts" doc:"The names of the hosts to choose from, in order of preference." default:"those of the inventory's members"`
}

type memberResults struct {
	Host    string `play:"host" doc:"The name of the member's host."`
	Healthy bool   `play:"healthy" doc:"Whether the member is healthy, so that its data is complete. A NOSPACE alarm is ignored, since it does not block reads."`
}

// memberChoice is a host, and the reason to choose it.
type memberChoice struct {
	Host    string
	Healthy bool
	Why     string
}

func observeMember(ctx context.Context, l engine.Look, a memberArgs) (memberChoice, error) {
	hosts := a.Hosts
	if len(hosts) == 0 {
		hosts = l.Cluster.Members
	}
	if len(hosts) == 0 {
		return memberChoice{}, errors.New("hosts is empty, so there is no member to choose")
	}
	candidates := rankHosts(hosts, etcdclient.Survey(ctx, l, l.Cluster.Endpoints))
	for _, c := range candidates {
		switch _, err := l.At(ctx, c.Host); {
		case err == nil:
			return c, nil
		case errors.Is(err, engine.ErrImagined), ctx.Err() != nil:
			return memberChoice{}, err
		}
	}
	return candidates[0], nil // the task that saves the snapshot will report the host's error
}

// rankHosts returns the hosts in the order in which to try them.
func rankHosts(hosts []string, cluster world.Cluster) []memberChoice {
	type candidate struct {
		memberChoice
		rank     int
		revision int64
	}
	if !cluster.Known {
		cluster.Members = nil // they may belong to another cluster
	}
	var all []candidate
	for i, host := range hosts {
		c := candidate{Host: host, Why: "no member answers", rank: 4}
		for _, m := range cluster.Members {
			switch {
			case m.Host != host:
			case !hasAllData(m, cluster) && m.Revision > 0:
				c.rank, c.revision, c.Why = 3, m.Revision, "no member is healthy; it has the highest revision"
			case !hasAllData(m, cluster):
			case m.Learner:
				c.rank, c.Healthy, c.Why = 2, true, "a healthy learner; no voter is healthy"
			case i > 0 && m.ID == cluster.Leader:
				c.rank, c.Healthy, c.Why = 1, true, "healthy; the leader"
			default:
				c.rank, c.Healthy, c.Why = 0, true, "healthy"
			}
		}
		all = append(all, c)
	}
	slices.SortStableFunc(all, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(b.revision, a.revision))
	})
	return lists.Map(all, func(c candidate) memberChoice { return c.memberChoice })
}

// hasAllData reports whether the member's data is complete: it serves, has lost no writes,
// keeps up with the leader, and has no CORRUPT alarm.
func hasAllData(m world.Member, cluster world.Cluster) bool {
	return m.Health == world.Healthy && m.Lacks == 0 && m.Lag <= world.MaxLag && !slices.Contains(cluster.AlarmsOf(m.ID), world.Corrupt)
}

func reportMember(_ memberArgs, c memberChoice) memberResults {
	return memberResults{Host: c.Host, Healthy: c.Healthy}
}

func planMember(p engine.Planning, a memberArgs, c memberChoice) (engine.Planned, memberResults) {
	if !p.Observed {
		return engine.Planned{Summary: "the member to save"}, memberResults{}
	}
	return engine.Planned{Summary: c.Host + ": " + c.Why}, reportMember(a, c)
}
