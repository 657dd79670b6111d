package snapshot

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcd"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/inspect"
	"github.com/etcdplay/etcdplay/tasks/systemd"
)

// Remains finds out what is left of a failed cluster.
func Remains() *engine.Type {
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
	Units   []unitObservation // of the same hosts

	Credentials bool // the inventory has a user or a client certificate
}

// unitObservation is what the settings of etcd on a host say.
type unitObservation struct {
	LogElsewhere bool // the log is outside the data directory
	Unconfigured bool // etcd runs, but not as a member that others can reach: a package has just been installed
	Restarted    bool // systemd has had to start it again
	Unowned      bool // it runs outside the unit

	OpenLog string // the directory of the log of the etcd that runs; "" if that is not known
	Cluster string // the ID in its data; "" if there is none
	Other   bool   // that is not the cluster's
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

// endpointsWithout returns the endpoints that are not on lost hosts. A member that came back
// there is found at its peer URL, but must not be asked about the cluster.
func endpointsWithout(c engine.Cluster, lost []string) []string {
	gone := map[string]bool{}
	for _, name := range lost {
		for _, text := range c.PeerURLs[name] {
			if u, err := url.Parse(text); err == nil {
				gone[u.Hostname()] = true
			}
		}
	}
	return lists.Filter(c.Endpoints, func(text string) bool {
		u, err := url.Parse(text)
		return err != nil || !gone[u.Hostname()]
	})
}

func reportCluster(_ clusterArgs, s observation) clusterResults {
	r := clusterResults{
		Quorum: s.quorumState() == world.QuorumServes, ClusterID: s.Cluster.ID, Version: s.Cluster.Version, Revision: s.revision(),
		Credentials: s.Credentials,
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
		r.Problems = etcd.Problems(s.Cluster)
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

// dialTimeout limits the connection to a member's port.
const dialTimeout = inspect.PeerPortTimeout

// inspectHosts inspects the hosts of all members in parallel. Without withSettings, units has only Unowned.
func inspectHosts(ctx context.Context, l engine.Look, lost []string, withSettings bool) (hosts []world.HostEvidence, units []unitObservation, err error) {
	hosts = make([]world.HostEvidence, len(l.Cluster.Members))
	units = make([]unitObservation, len(hosts))
	errs := make([]error, len(hosts))
	var wg sync.WaitGroup
	for i, name := range l.Cluster.Members {
		wg.Go(func() {
			hosts[i], units[i], errs[i] = inspectHost(ctx, l, name, slices.Contains(lost, name), withSettings)
		})
	}
	wg.Wait()
	return hosts, units, errors.Join(errs...)
}

// inspectHost inspects one host. It returns an error only if the plan has changed the host,
// so that its state is known only during the run.
func inspectHost(ctx context.Context, l engine.Look, name string, dead, withSettings bool) (b world.HostEvidence, u unitObservation, err error) {
	b = world.HostEvidence{Host: name, Dead: dead}
	l.Cluster = l.Cluster.On(name)
	dial := l.Dial
	if !dead {
		r, err := l.At(ctx, name)
		if err == nil {
			u, err = inspectUnit(ctx, &b, r, l, withSettings)
			dial = r.Dial
		}
		if errors.Is(err, engine.ErrImagined) {
			return b, u, err
		}
		if err != nil {
			b.Why, b.Refused = strings.ReplaceAll(err.Error(), "\n", " "), !errors.Is(err, conn.ErrUnreachable)
			dial = l.Dial
		}
	}
	err = inspect.ProbePeerPort(ctx, &b, dial, inspect.URLsOnHost(l.Cluster.On(name).Unit, l.Cluster.PeerURLs[name]), u.Unowned)
	return b, u, err
}

// inspectUnit is the view of a host for the quorum and for Q12.
func inspectUnit(ctx context.Context, b *world.HostEvidence, r conn.Reader, l engine.Look, withSettings bool) (observation unitObservation, err error) {
	read := inspect.ReadRunning
	if withSettings {
		read = inspect.Read
	}
	h, err := read(ctx, r, l.Cluster)
	if err != nil {
		return observation, err
	}
	m, ok, err := readMarker(ctx, r, l.Cluster.DataDir)
	if err != nil {
		return observation, err
	}
	*b = h.Evidence(b.Host)
	b.Ours = ok && m.Run == l.RunID
	if errors.Is(h.Unread, engine.ErrImagined) {
		return observation, h.Unread
	}
	if !withSettings {
		return unitObservation{Unowned: h.Unowned}, nil
	}
	etcdunit.ElectionsOf(l).Note(h.Next)
	log, _ := h.Next.LogOutside(l.Cluster.DataDir) // etcd_settings reports settings that cannot be determined
	isMember, known := h.HasMember()
	data, _ := systemd.OwnerOfData(ctx, r, l.Cluster.DataDir, h.Next) // data that cannot be read is nobody's
	observation = unitObservation{
		LogElsewhere: log.Name != "", Unconfigured: b.Running && known && !isMember, Restarted: h.Unit.NRestarts > 0, Unowned: h.Unowned, Cluster: data.Cluster,
	}
	observation.OpenLog = h.FindOpenWAL()
	return observation, nil
}
