package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks/export/etcd"
)

// nextRouteAfter is how long a route to a host may take before the next one is tried as well.
const nextRouteAfter = time.Second

// observation is what was read on a host, by one route.
type observation struct {
	way         engine.HostSpec // zero for the first host
	route       inventory.Route
	found       engine.Installation
	certificate etcd.ClientCertificate
	err         error
	isFirst     bool // the host is the first one
}

var errUnplaced = errors.New("the member has only loopback URLs, and no etcd on this host has its settings")

// reachHosts finds the route to the host of each member, and reads it. It returns the hosts, to which the
// pool then leads.
func (d *Cluster) reachHosts(ctx context.Context) ([]engine.HostSpec, error) {
	d.Routes = nil
	plain, err := listHosts(d.Draft)
	if err != nil {
		return nil, err
	}
	onFirst := d.findOnFirst()
	if d.ambiguity != nil && len(onFirst) < 2 {
		return nil, d.ambiguity
	}
	// Who names a host like its member has the others under their names too, in known_hosts and in the SSH
	// configuration.
	byName := false
	for i := range onFirst {
		byName = byName || d.address.Host == plain[i].Name
	}
	ways, all := make([][]engine.HostSpec, len(plain)), []engine.HostSpec{d.first}
	for i, h := range plain {
		_, isOnFirst := onFirst[i]
		isUnplaced := locality.IsOwnName(h.Address) && !locality.IsOwnName(d.address.Host)
		mayBeCopy := isOnFirst && len(onFirst) == 1 && d.mayBeCopyOf(ctx, h)
		if (!isOnFirst || mayBeCopy) && !isUnplaced {
			ways[i] = d.listWays(h, byName && !isOnFirst)
			all = append(all, ways[i]...)
		}
	}
	d.Pool = d.Pool.HandOver(all)
	seen := make([]observation, len(plain))
	limited, cancel := context.WithTimeout(ctx, d.patience.Total)
	defer cancel()
	var reading sync.WaitGroup
	for i, m := range d.Members {
		found, isOnFirst := onFirst[i]
		switch {
		case isOnFirst:
			seen[i] = observation{route: inventory.Route{Address: d.address.Host}, found: found, certificate: d.certificate, isFirst: true}
			reading.Go(func() {
				if original := d.findOriginal(limited, m, ways[i]); original != nil {
					seen[i] = *original
				}
			})
		case ways[i] == nil: // its peers can reach it only on their own machine
			seen[i] = observation{route: inventory.Route{Address: d.address.Host}, err: errUnplaced, isFirst: true}
		default:
			reading.Go(func() { seen[i] = d.tryWays(limited, m, ways[i]) })
		}
	}
	reading.Wait()
	d.Outsider = ""
	if !d.hasMemberOnFirst(ctx, seen) {
		d.Outsider = d.address.Host
	}
	d.keepObservations(plain, seen)
	site.DropOtherClusters(d.Found, d.Unread, plain)
	specs, err := listHosts(d.Draft)
	if err != nil {
		return nil, err
	}
	d.Pool = d.Pool.HandOver(specs)
	d.TLS.ServerName = cmp.Or(d.TLS.ServerName, findServerName(specs, seen))
	return specs, ctx.Err()
}

func isSameMember(a, b engine.MemberSpec) bool {
	return slices.ContainsFunc(a.PeerURLs, func(u string) bool { return slices.Contains(b.PeerURLs, u) })
}

// listWays returns the host as it may be reached, the best way first: at the address in its peer URL, by its
// name, and through the first host. Only the best way has the host's own name.
func (d *Cluster) listWays(h engine.HostSpec, byName bool) []engine.HostSpec {
	ways := []engine.HostSpec{h}
	if byName && h.Name != h.Address {
		named := h
		named.Address = h.Name
		ways = []engine.HostSpec{named, h}
	}
	h.Connection.ProxyJump = Address{User: d.User, Host: d.address.Host, port: d.Port}.target()
	ways = append(ways, h)
	for i := range ways {
		if i > 0 || h.Name == d.first.Name {
			ways[i].Name = fmt.Sprintf("%s (way %d)", h.Name, i+1)
		}
	}
	return ways
}

// tryWays returns what was read by the best way that works; without one, the error of the best.
func (d *Cluster) tryWays(ctx context.Context, m engine.MemberSpec, ways []engine.HostSpec) observation {
	ctx, cancel := context.WithCancel(ctx)
	var trying sync.WaitGroup
	defer trying.Wait()
	defer cancel()
	login, endLogin := context.WithTimeout(ctx, d.patience.Login)
	defer endLogin()
	results := make([]chan observation, len(ways))
	turn := make(chan struct{})
	close(turn)
	for i, way := range ways {
		mine, failed := turn, make(chan struct{})
		results[i], turn = make(chan observation, 1), failed
		trying.Go(func() {
			select {
			case <-mine:
			case <-time.After(time.Duration(i) * nextRouteAfter):
			case <-login.Done():
				results[i] <- observation{err: login.Err()}
				return
			}
			s := d.readHost(ctx, login, m, way)
			if results[i] <- s; s.err != nil {
				close(failed)
			}
		})
	}
	best := <-results[0]
	for _, later := range results[1:] {
		if best.err == nil {
			break
		}
		if s := <-later; s.err == nil {
			best = s
		}
	}
	return best
}

// readHost reads a host that lets the user in before login ends.
func (d *Cluster) readHost(ctx, login context.Context, m engine.MemberSpec, way engine.HostSpec) observation {
	s := observation{way: way, route: inventory.Route{Address: way.Address, ProxyJump: way.Connection.ProxyJump}}
	find := site.FindMember(d.Pool, nil).AfterLogin(login, d.Pool)
	s.found, s.err = find(ctx, way)
	if s.err == nil && s.found.HasMember() && !isSameMember(m, s.found.Member) && way.Address != HostOfURL(m.PeerURLs) {
		s.err = fmt.Errorf("%s is the host of another member", way.Address)
	}
	if s.err != nil || !d.TLS.OnHosts {
		return s
	}
	if host, err := d.Pool.HostForPlan(ctx, way); err == nil {
		s.certificate, _ = etcd.FindClientCertificate(ctx, host, engine.Cluster{Unit: s.found.Unit}) // the other hosts stand in for it
	}
	return s
}

// keepObservations puts into the draft what was read.
func (d *Cluster) keepObservations(plain []engine.HostSpec, seen []observation) {
	d.Routes, d.Found, d.Unread = map[string]inventory.Route{}, map[string]engine.Installation{}, map[string]error{}
	like := -1 // a host whose kind of route the unread ones get
	for i, s := range seen {
		if s.err == nil && !s.isFirst {
			like = i
		}
	}
	for i, s := range seen {
		name := plain[i].Name
		if s.err == nil {
			d.Found[name] = s.found
		} else {
			d.Unread[name] = s.err
		}
		takesRoute := s.err != nil && !s.isFirst && like >= 0
		if takesRoute && seen[like].route.Address == plain[like].Address {
			s.route = inventory.Route{ProxyJump: seen[like].route.ProxyJump}
		}
		d.Routes[name] = s.route
		if s.certificate.Chain != nil && s.certificate.Files != d.certificate.Files {
			d.TLS.Host = engine.TLSFiles{} // they are named after their hosts, so each command looks for them
		}
	}
}

// findServerName returns a name for which the certificates of all members are valid, if those of some are not
// valid for their client URLs: members that serve only their own host have such certificates. Else it is "".
func findServerName(specs []engine.HostSpec, seen []observation) string {
	fits := func(name string) bool {
		for i, s := range seen {
			at := cmp.Or(name, HostOfURL(specs[i].Member.ClientURLs))
			if c := s.certificate.Server; c != nil && at != "" && c.VerifyHostname(at) != nil {
				return false
			}
		}
		return true
	}
	isLocal := slices.ContainsFunc(seen, func(s observation) bool {
		return world.IsLocalhost(HostOfURL(s.found.Member.ClientURLs))
	})
	for _, name := range []string{"", "localhost", "127.0.0.1"} {
		if isLocal && fits(name) {
			return name
		}
	}
	return ""
}

// HostOfURL returns the name or address in the first of the URLs; "" if there is none.
func HostOfURL(urls []string) string { return cmp.Or(lists.Map(urls, locality.HostOf)...) }
