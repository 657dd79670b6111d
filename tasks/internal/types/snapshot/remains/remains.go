// Package remains finds out what a failed cluster has left: whether it has a quorum, where etcd runs, what each data
// directory holds, and which member has the newest data. It must not change anything. Begin reading at Type.
package remains

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/oldhosts"
)

// Type finds out what is left of a failed cluster.
func Type() *engine.Type {
	return engine.Define(engine.Spec[clusterArgs, observation, clusterResults]{
		Name: "etcd_remains",
		Doc: "Finds out what is left of the cluster: which hosts are reachable, where etcd runs, whether there is a quorum, and the revision of the members that serve. " +
			"A quorum counts as lost only if members and hosts prove it. " +
			"Refused credentials, a wrong certificate and a member that hangs are errors, since the cluster may still serve.",
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Timeout: 2 * time.Minute, Usual: engine.Usual{Seconds: 0.2},
		Observe: observeCluster, Report: reportCluster, Plan: planCluster,
	})
}

type clusterArgs struct {
	Lost        []string `play:"lost" doc:"Names of hosts that are permanently lost. etcdplay does not log in there, but checks whether a member answers at their peer URLs." default:"none"`
	LostMembers []string `play:"lost_members,nosecret" doc:"Names or IDs of members that the inventory omits, and that are permanently lost. No member may answer at their peer URLs." default:"none"`

	Survivor       string `play:"survivor" doc:"The name of a host whose data is that of the cluster. It counts only if the inventory has no id." default:"none"`
	EvenIfOther    bool   `play:"even_if_other" doc:"Count an etcd that runs on the data of another cluster as down. Without the inventory's id and a survivor, the cluster is that of most hosts' data." default:"false"`
	FrozenMayServe bool   `play:"frozen_may_serve" doc:"Count an etcd that a signal or its cgroup has frozen as one that may serve again at any moment." default:"false"`
}

type clusterResults struct {
	Reachable   []string `play:"reachable" doc:"The members' hosts that are reachable, in the inventory's order."`
	Unreachable []string `play:"unreachable" doc:"The members' hosts that are unreachable and not in lost."`
	Running     []string `play:"running" doc:"The hosts on which etcd is running or starting."`
	Answering   []string `play:"answering" doc:"The hosts in lost on which a member still answers at a peer URL."`
	WALDirs     []string `play:"wal_dirs" doc:"The hosts whose etcd keeps its WAL outside the data directory."`
	Other       []string `play:"other" doc:"The hosts that are known to have the data of another cluster."`
	OtherIDs    []string `play:"other_ids" doc:"With even_if_other: the IDs of the other clusters that run on these hosts."`
	Quorum      bool     `play:"quorum" doc:"Whether the cluster has a quorum. If hosts are unreachable, false may also mean that this is unknown."`
	Serving     []string `play:"serving" doc:"Names of the voters that answered a linearizable read, which needs a quorum."`
	Healthy     []string `play:"healthy" doc:"Names of the members that are healthy."`
	Problems    []string `play:"problems" doc:"Problems of a cluster that has a quorum, and how to solve them."`
	Alarms      []string `play:"alarms" doc:"The alarms that the members report, as \"name: NOSPACE\"."`
	ClusterID   string   `play:"cluster_id" doc:"The ID of the cluster that answers, hex; empty if none does."`
	Revision    int64    `play:"revision" doc:"The highest revision of the members that answer; 0 if none does."`
	Applied     uint64   `play:"applied" doc:"The last raft index that the member with this revision has applied."`
	Credentials bool     `play:"credentials" doc:"Whether the inventory has a user or a client certificate. Without both, authentication cannot be enabled."`
	Version     string   `play:"version" doc:"The lowest minor version that is running, such as 3.6.0; empty if no member answers."`
}

// observation is the state of the members and of their hosts.
type observation struct {
	Cluster world.Cluster
	Hosts   []world.HostEvidence
	Units   []oldhosts.UnitObservation // of the same hosts

	Credentials bool // the inventory has a user or a client certificate
}

func observeCluster(ctx context.Context, l engine.Look, a clusterArgs) (s observation, err error) {
	for _, name := range a.Lost {
		if !slices.Contains(l.Cluster.Members, name) {
			return s, fmt.Errorf("lost contains %s, which is not a member of the cluster in the inventory (%s)", name, strings.Join(l.Cluster.Members, ", "))
		}
	}
	s, err = awaitQuorumState(ctx, l, a)
	s.Credentials = l.Cluster.Auth.Username != "" || l.Cluster.TLS.HasCertificate()
	return s, err
}

func reportCluster(_ clusterArgs, s observation) clusterResults {
	r := clusterResults{
		Quorum: s.quorumState() == world.QuorumServes, ClusterID: s.Cluster.ID, Version: s.Cluster.Version, Revision: s.revision(),
		Credentials: s.Credentials, Alarms: lists.Map(s.Cluster.Alarms, s.Cluster.DescribeAlarm),
	}
	for i, h := range s.Hosts {
		if s.Units[i].LogElsewhere {
			r.WALDirs = append(r.WALDirs, h.Host)
		}
		switch {
		case h.Dead && h.Answers != "":
			r.Answering = append(r.Answering, h.Host)
		case h.Dead:
		case !h.Looked:
			r.Unreachable = append(r.Unreachable, h.Host)
		default:
			r.Reachable = append(r.Reachable, h.Host)
		}
		if h.Running {
			r.Running = append(r.Running, h.Host)
		}
	}
	for _, m := range s.Cluster.Members {
		if m.Revision == r.Revision {
			r.Applied = max(r.Applied, m.Applied)
		}
		if m.Health == world.Healthy {
			r.Healthy = append(r.Healthy, m.Label())
		}
		if m.Standing == world.Serves && !m.Learner {
			r.Serving = append(r.Serving, m.Label())
		}
	}
	s.reportOthers(&r)
	if r.Quorum {
		r.Problems = examine.Problems(s.Cluster)
	}
	return r
}

func planCluster(p engine.Planning, a clusterArgs, s observation) (engine.Planned, clusterResults) {
	if !p.Observed {
		return engine.Planned{Summary: "the state of the members and their hosts"}, clusterResults{}
	}
	r := reportCluster(a, s)
	text := "no member serves"
	if s.quorumState() == world.QuorumUnknown {
		text = "unknown whether there is a quorum"
	}
	if b := s.Cluster.Budget(); s.Cluster.Known {
		text = fmt.Sprintf("%d of %d voters healthy, quorum %d; revision %d", b.Healthy, b.Voters, b.Quorum, r.Revision)
	}
	details := lists.Map(s.Hosts, func(h world.HostEvidence) engine.Detail { return engine.Detail{Name: h.Host, Value: describeHost(h)} })
	return engine.Planned{Summary: text, Evidence: true, Details: details}, r
}

// describeHost returns the state of a host in a few words.
func describeHost(h world.HostEvidence) string {
	var parts []string
	switch {
	case h.Dead:
		parts = append(parts, "listed as lost")
	case !h.Looked:
		parts = append(parts, "unreachable: "+h.Why)
	case h.Frozen:
		parts = append(parts, "etcd is frozen")
	case h.Running && h.Other:
		parts = append(parts, "etcd is running with the data of another cluster")
	case h.Running:
		parts = append(parts, "etcd is running")
	case h.Masked:
		parts = append(parts, "etcd is stopped and masked")
	default:
		parts = append(parts, "etcd is stopped")
	}
	if h.Answers != "" && (h.Dead || !h.Running) {
		parts = append(parts, "a member answers at "+h.Answers)
	}
	return strings.Join(parts, ", ")
}
