// Package observe gives tasks their read-only access to hosts and the cluster. It knows how to save round trips: by
// connecting early, and by prefetching. It must not know what an answer means, or how to change a host.
package observe

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Access is the way to the hosts and the cluster, for reading only. runs.Env describes the fields.
type Access struct {
	Identity engine.Identity
	StateDir string
	Version  string
	Host     func(context.Context, engine.HostSpec) (conn.Reader, error)
	Prepare  func(ctx context.Context, spec engine.HostSpec, units bool)
	Dial     func(ctx context.Context, addr string) (net.Conn, error)
	Survey   func(ctx context.Context, l engine.Look, endpoints []string) world.Cluster
	Kept     *engine.Kept
	Silence  engine.SilencePolicy

	Decisions *engine.Decisions // of the plan or the run
}

// SurveyCluster reads the cluster, if the inventory has endpoints. A cluster that has replaced the
// inventory's may have other endpoints as well. For quiet, see engine.Look.
func (a Access) SurveyCluster(ctx context.Context, p *engine.Program, replaced bool, elsewhere []string, quiet time.Time) world.Cluster {
	if a.Survey == nil || len(p.Cluster.Endpoints) == 0 {
		return world.Cluster{Why: "the inventory names no endpoints"}
	}
	l := a.NewLook(p, nil)
	if l.Quiet = quiet; replaced {
		l.Cluster.ID = "" // the inventory's is of the cluster that was there before
	}
	return a.Survey(ctx, l, slices.Concat(p.Cluster.Endpoints, elsewhere))
}

// NewLook returns read-only access to the host and the cluster, without any reports.
func (a Access) NewLook(p *engine.Program, host conn.Reader) engine.Look {
	at := func(ctx context.Context, name string) (conn.Reader, error) {
		spec, ok := evaluate.FindHost(p, name)
		if !ok || a.Host == nil {
			return nil, fmt.Errorf("the inventory has no host %q", name)
		}
		return a.Host(ctx, spec)
	}
	cluster := clusterWithPeers(p)
	if host != nil {
		cluster = cluster.On(host.Name())
	}
	return engine.Look{
		Host: host, Cluster: cluster, RunID: a.Identity.ID, StateDir: a.StateDir, Version: a.Version, Dial: a.Dial, At: at, AtNow: at, Kept: a.Kept,
		Silence: a.Silence, Decisions: a.Decisions,
		DialFrom: func(ctx context.Context, name, addr string) (net.Conn, error) {
			h, err := at(ctx, name)
			if err != nil {
				return nil, err
			}
			return h.Dial(ctx, addr)
		},
		Say: func(string, ...any) {}, Progress: func(int64, int64) {},
	}
}

// clusterWithPeers is the cluster with the peer URLs of all hosts.
func clusterWithPeers(p *engine.Program) engine.Cluster {
	c := p.Cluster
	if c.PeerURLs != nil {
		return c
	}
	c.PeerURLs = map[string][]string{}
	for _, h := range p.Hosts {
		c.PeerURLs[h.Name] = h.Member.PeerURLs
	}
	return c
}

// ReadOnly is a host without the methods that change it: what embeds a
// conn.Host as a conn.Reader cannot be asked for the rest.
type ReadOnly struct{ conn.Reader }

// Glance makes all reads at once, as the host does.
func (r ReadOnly) Glance(ctx context.Context, all []*conn.Glance) {
	conn.LookAt(ctx, r.Reader, all...)
}

// Preconnect begins to connect to the hosts that a plan or a new run is going to need, and
// in a run to take them over, while the cluster is surveyed. It leaves out hosts that
// depend on the result of a task, and hosts that the survey does not contact: these must
// not be contacted before it is known that no host of the cluster has a wrong host key.
func (a Access) Preconnect(ctx context.Context, p *engine.Program) (f evaluate.Hosts) {
	if a.Prepare == nil {
		return f
	}
	f = evaluate.ListHosts(p, a.Identity)
	for _, spec := range f.Specs {
		if !slices.Contains(p.Cluster.Members, spec.Name) {
			continue
		}
		a.Prepare(ctx, spec, f.ReadsUnits[spec.Name])
	}
	return f
}

// PreconnectForPlan is preconnect. If the plan logs in to any host and its run takes the lease, it also
// connects to the hosts of the other members: the lease needs them, and so may the tasks whose hosts
// depend on the member list.
func (a Access) PreconnectForPlan(ctx context.Context, p *engine.Program) {
	f := a.Preconnect(ctx, p)
	logsIn := f.UnitsLater || slices.ContainsFunc(f.Specs, func(s engine.HostSpec) bool { return s.Name != evaluate.Localhost })
	if !logsIn || !evaluate.ChangesCluster(p) {
		return
	}
	for _, name := range p.Cluster.Members {
		_, prepared := f.ReadsUnits[name]
		if spec, found := evaluate.FindHost(p, name); found && !prepared {
			a.Prepare(ctx, spec, f.UnitsLater)
		}
	}
}

// A member that is busy with its disk for some seconds answers late, and is not down.
// So before a refusal the cluster is surveyed again, SurveysAgain times, with PauseAgain
// between two surveys.
const (
	SurveysAgain = 2
	PauseAgain   = time.Second
)
