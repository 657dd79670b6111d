package schedulecmd

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/schedule"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/timers"
	"github.com/etcdplay/etcdplay/cmd/internal/hosts"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks"
	"github.com/etcdplay/etcdplay/tasks/export/etcd"
)

// clusterAccess opens the connections of a recorder. It shares none between two calls, so each call reads the
// certificates and the password again, and has no login that a restore has made invalid.
type clusterAccess struct {
	site    site.Site
	scrub   *runs.Scrubber
	cluster engine.Cluster // as the inventory states it
	hosts   []engine.HostSpec
	origin  *timers.Origin
	state   string // the site's
	dir     string // the recorder's own

	following sync.Mutex // of the file in which the origin keeps the members
}

func newClusterAccess(s site.Site, bound *operation.Binding, c engine.Cluster) (*clusterAccess, error) {
	state, err := s.StateDir()
	if err != nil {
		return nil, err
	}
	a := &clusterAccess{site: s, scrub: bound.Scrub, cluster: c, hosts: bound.Program.Hosts, state: state, dir: filepath.Join(state, "recorder", c.Name)}
	if a.origin = timers.ReadOrigin(s.Env[schedule.OriginVariable]); a.origin == nil || a.origin.Cluster != c.Name {
		a.origin = &timers.Origin{Cluster: c.Name, ClusterID: c.ID, Endpoints: c.Endpoints, Spares: listSpares(bound)}
	}
	return a, nil
}

func (a *clusterAccess) newPool() *hosts.Pool {
	pool := a.site.NewPool(a.cluster, a.hosts, a.scrub)
	pool.AvoidsRefused = true // a refused host key is the problem of one member or destination
	return pool
}

// lookAtPlaces contacts nothing. Its cluster is that of the inventory.
func (a *clusterAccess) lookAtPlaces(context.Context) (engine.Look, func(), error) {
	if password, err := etcd.Password(a.cluster.Auth); err == nil { // else the login reports it
		a.scrub.Add(password)
	}
	pool := a.newPool()
	env := runs.Env{StateDir: a.state, Version: site.Version(), Host: pool.Host, Dial: pool.Dial, Kept: &pool.Kept}
	return runs.ReadOnlyLook(&engine.Program{Cluster: a.cluster, Hosts: a.hosts}, env), pool.Close, nil
}

// look is lookAtPlaces with the ID and the endpoints that the cluster has now, or had when it was last found.
func (a *clusterAccess) look(ctx context.Context) (engine.Look, func(), error) {
	l, release, err := a.lookAtPlaces(ctx)
	if err != nil {
		return l, nil, err
	}
	a.following.Lock()
	defer a.following.Unlock()
	// An error means that the recorder's directory cannot be written, which the next segment reports.
	l.Cluster, _ = a.origin.FollowRestores(l.Cluster, a.dir, func(id string, endpoints []string) world.Cluster {
		asking := l.Apart(&engine.Kept{}) // the recorder must not get the token of another cluster
		asking.Cluster.ID = id
		defer asking.Kept.Close()
		return tasks.Survey(ctx, asking, endpoints)
	})
	return l, release, nil
}

func (a *clusterAccess) host(ctx context.Context, name string) (conn.Host, func(), error) {
	spec := lists.Find(a.hosts, func(h engine.HostSpec) bool { return h.Name == name })
	if spec == nil {
		return nil, nil, fmt.Errorf("the inventory has no host %q", name)
	}
	pool := a.newPool()
	host, err := pool.Host(ctx, *spec)
	if err != nil {
		pool.Close()
		return nil, nil, err
	}
	return host, pool.Close, nil
}
