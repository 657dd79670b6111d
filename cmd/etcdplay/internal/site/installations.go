package site

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/hosts"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// laterHosts is how long the other hosts are waited for once one with etcd was read. A host
// that is down must not delay the help for its cluster.
const laterHosts = time.Second

// MemberHosts returns those of the hosts that are members of the cluster.
func MemberHosts(c engine.Cluster, all []engine.HostSpec) []engine.HostSpec {
	return slices.DeleteFunc(slices.Clone(all), func(h engine.HostSpec) bool { return !slices.Contains(c.Members, h.Name) })
}

// Finder determines how etcd is installed on a host.
type Finder func(context.Context, engine.HostSpec) (engine.Installation, error)

// AfterLogin returns a Finder that gives up a host unless it lets the user in before login ends. So a silent host is
// given up early, while a busy one has the rest of the time to be read.
func (find Finder) AfterLogin(login context.Context, pool *hosts.Pool) Finder {
	return func(ctx context.Context, spec engine.HostSpec) (engine.Installation, error) {
		if _, err := pool.Host(login, spec); err != nil {
			return engine.Installation{}, err
		}
		return find(ctx, spec)
	}
}

// FindInstallation returns the Finder that connects to the hosts. unit is the unit that the
// cluster block states, or "".
func FindInstallation(pool *hosts.Pool, unit string) Finder {
	return func(ctx context.Context, spec engine.HostSpec) (engine.Installation, error) {
		pool.OpenBus(ctx, spec)
		host, err := pool.HostForPlan(ctx, spec)
		if err != nil {
			return engine.Installation{}, err
		}
		return etcdunit.FindInstallation(ctx, host, cmp.Or(spec.Unit, unit))
	}
}

// ReadInstallations reads how etcd is installed on these hosts, on all at the same time.
// Once a member was found, the other hosts have the time later. unread has the reasons for
// hosts that are not in found.
func ReadInstallations(ctx context.Context, specs []engine.HostSpec, later time.Duration, find Finder) (found map[string]engine.Installation, unread map[string]error) {
	type answer struct {
		host  string
		found engine.Installation
		err   error
	}
	// A connection that takes too long is given up here. The plan begins it again, and
	// waits for it if it needs the host.
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	answers := make(chan answer, len(specs))
	unread = map[string]error{}
	for _, spec := range specs {
		unread[spec.Name] = context.DeadlineExceeded
		go func() {
			i, err := find(ctx, spec)
			answers <- answer{spec.Name, i, err}
		}()
	}
	found = map[string]engine.Installation{}
	var late <-chan time.Time
	for range specs {
		select {
		case x := <-answers:
			if x.err != nil {
				unread[x.host] = x.err
				continue
			}
			delete(unread, x.host)
			found[x.host] = x.found
			if late == nil && x.found.HasMember() {
				late = time.After(later)
			}
		case <-late:
			return found, unread
		case <-ctx.Done():
			return found, unread
		}
	}
	return found, unread
}

// ReadMembers returns how etcd is installed on the hosts of the members that answer in time.
func ReadMembers(ctx context.Context, pool *hosts.Pool, inv *inventory.Inventory, c engine.Cluster) map[string]engine.Installation {
	unit := inv.StatedUnit(c.Name)
	specs := MemberHosts(c, inv.Hosts(c))
	isChosenByURL := func(spec engine.HostSpec) bool { return cmp.Or(spec.Unit, unit) == "" && inv.StatesPeerURLs(spec.Name) }
	found, unread := ReadInstallations(ctx, specs, laterHosts, func(ctx context.Context, spec engine.HostSpec) (engine.Installation, error) {
		find := FindInstallation(pool, unit)
		if isChosenByURL(spec) {
			find = FindMember(pool, nil)
		}
		i, err := find(ctx, spec)
		if i.Unit == "" && i.Manager == "" && cmp.Or(i.Member.Name, etcdflags.DefaultName) != spec.Member.Name && !world.SharesAddress(i.Member.PeerURLs, spec.Member.PeerURLs) {
			return engine.Installation{}, err // any container on the host may run an etcd
		}
		if err == nil && len(c.Members) == 1 && !inv.StatesPeerURLs(spec.Name) {
			i = addDefaultMember(ctx, pool, spec, i)
		}
		return i, err
	})
	DropOtherClusters(found, unread, lists.Filter(specs, isChosenByURL))
	return found
}

// CompleteCluster reads from the hosts of c what the inventory leaves to them, and tells the pool.
func CompleteCluster(ctx context.Context, pool *hosts.Pool, inv *inventory.Inventory, c engine.Cluster) (*inventory.Inventory, engine.Cluster, error) {
	if !inv.NeedsHosts(c.Name) {
		return inv, c, nil
	}
	inv = inv.Complete(c.Name, ReadMembers(ctx, pool, inv, c))
	c, err := inv.Choose(c.Name)
	pool.SetCluster(c, inv.Hosts(c))
	return inv, c, err
}
