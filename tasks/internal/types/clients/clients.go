// Package clients holds the task type that finds out who has connections open to the members. It reads
// the sockets and processes of their hosts, and does not speak to etcd. Begin reading at observe. It must not know what clients
// send.
package clients

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Types lists the task types of this package.
func Types() []*engine.Type {
	return []*engine.Type{engine.Define(engine.Spec[args, results, results]{
		Name: "etcd_clients",
		Doc: "Lists who has connections open to the client URLs of members, from the sockets of their hosts. It leaves out etcdplay, " +
			"SSH tunnels from the same address as etcdplay's, and the members themselves. A client that connects only now and then " +
			"is not seen. A plan shows the clients that are connected at planning time, but the results are known only during the run, so they never " +
			"make a saved plan stale.",
		Example: `task "etcd_clients" "open" {}

task "confirm" "clients" {
  when    = length(task.open.clients) > 0 || !task.open.known
  message = "Continue? ${join("; ", concat(task.open.clients, task.open.problems))}"
}`,
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Volatile: true, Adapts: true,
		Usual: engine.Usual{Seconds: 0.3}, Timeout: 2 * time.Minute,
		Observe: observe, Report: func(_ args, r results) results { return r }, Plan: plan,
	})}
}

type args struct {
	Hosts []string `play:"hosts,nosecret" default:"those of cluster.members" doc:"The names of the hosts whose members are looked at."`
}

type results struct {
	Clients     []string     `play:"clients" doc:"The clients, sorted: an address, or for a process on a host of the inventory \"patroni on b\"."`
	Connections []connection `play:"connections" doc:"For each client and URL, the number of connections. host is the member's host, and url is the URL that the member listens on. scheme is http, https, or unknown for a port that serves both. process is empty if it is not known."`
	Known       bool         `play:"known" doc:"Whether all hosts could be read. If not, clients may be missing. A host on which etcd does not run has none."`
	Problems    []string     `play:"problems" doc:"The reasons why known is false."`
}

type connection struct {
	Client  string `play:"client"`
	Address string `play:"address"`
	Process string `play:"process"`
	Host    string `play:"host"`
	URL     string `play:"url"`
	Scheme  string `play:"scheme"`
	Count   int    `play:"count"`
}

func observe(ctx context.Context, l engine.Look, a args) (results, error) {
	if a.Hosts == nil {
		a.Hosts = l.Cluster.Members
	}
	for _, name := range a.Hosts {
		if _, exists := l.Cluster.PeerURLs[name]; !exists {
			return results{}, fmt.Errorf("the inventory has no host %q; hosts takes names, as in cluster.members[*].name", name)
		}
	}
	own := listOwnEnds()
	asked, ports := readHosts(ctx, l, lists.AppendNew(nil, a.Hosts...), nil)
	own = append(own, listOwnEnds()...)
	others, _ := readHosts(ctx, l, listSources(l.Cluster, asked), ports)
	return report(asked, others, own), ctx.Err()
}

// readHosts reads the sockets of the members' client ports, and of further ones. It returns all these ports.
func readHosts(ctx context.Context, l engine.Look, names []string, ports []uint16) ([]*host, []uint16) {
	hosts := lists.Map(names, func(name string) *host { return &host{name: name, etcd: "0"} })
	onEach := func(read func(context.Context, *host) error) {
		var all sync.WaitGroup
		for _, h := range hosts {
			all.Go(func() { h.attempt(ctx, func(ctx context.Context) error { return read(ctx, h) }) })
		}
		all.Wait()
	}
	onEach(func(ctx context.Context, h *host) error { return h.readMember(ctx, l) })
	for _, h := range hosts {
		ports = lists.AppendNew(ports, lists.Map(h.urls, func(u listenURL) uint16 { return u.port })...)
	}
	onEach(func(ctx context.Context, h *host) error { return h.readSockets(ctx, ports) })
	return hosts, ports
}

// listSources returns the other hosts of the inventory from whose peer addresses a connection comes.
func listSources(c engine.Cluster, asked []*host) (names []string) {
	sources := map[string]bool{}
	for _, h := range asked {
		for _, s := range h.listAccepted() {
			sources[s.remote.Addr().String()] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.PeerURLs)) {
		isSource := slices.ContainsFunc(c.PeerURLs[name], func(text string) bool {
			u, err := url.Parse(text)
			return err == nil && sources[u.Hostname()]
		})
		if isSource && !slices.ContainsFunc(asked, func(h *host) bool { return h.name == name }) {
			names = append(names, name)
		}
	}
	return names
}

// report names the clients of the asked hosts. own is the addresses of this process's connections.
func report(asked, others []*host, own []netip.AddrPort) (r results) {
	counts := map[connection]int{}
	for _, h := range asked {
		for _, doubt := range h.doubts {
			r.Problems = append(r.Problems, fmt.Sprintf("cannot tell who is connected to %s: %s", h.name, doubt))
		}
		for _, s := range h.listAccepted() {
			if c, isClient := identify(h, s, slices.Concat(asked, others)); isClient && !slices.Contains(own, s.remote) {
				counts[c]++
			}
		}
	}
	for c, count := range counts {
		c.Count = count
		r.Connections, r.Clients = append(r.Connections, c), lists.AppendNew(r.Clients, c.Client)
	}
	slices.Sort(r.Clients)
	slices.SortFunc(r.Connections, func(a, b connection) int {
		return cmp.Or(cmp.Compare(a.Client, b.Client), cmp.Compare(a.Host, b.Host), cmp.Compare(a.URL, b.URL), cmp.Compare(a.Address, b.Address))
	})
	r.Known = len(r.Problems) == 0
	return r
}

// identify names the client of a connection that the member on h has accepted; false if it is a member or etcdplay.
func identify(h *host, s socket, all []*host) (c connection, isClient bool) {
	c = connection{Client: s.remote.Addr().String(), Address: s.remote.Addr().String(), Host: h.name}
	c.URL, c.Scheme, _ = h.findURL(s)
	for _, from := range append([]*host{h}, all...) {
		if from.sockets == nil || from != h && s.remote.Addr().IsLoopback() {
			continue
		}
		if end := from.sockets.findOtherEnd(s); end != nil && len(from.sockets.owners[end.inode]) > 0 {
			owners := from.sockets.owners[end.inode]
			c.Process, c.Client = owners[0].name, owners[0].name+" on "+from.name
			return c, !slices.ContainsFunc(owners, func(p process) bool {
				return strings.HasPrefix(p.name, "etcdplay") || from.isMember(p) || from.sockets.isOwnLogin(p)
			})
		}
	}
	return c, true
}

func plan(p engine.Planning, _ args, r results) (engine.Planned, results) {
	planned := engine.Planned{Summary: "who has connections open", Unknown: []string{"clients", "connections", "known", "problems"}}
	if !p.Observed {
		return planned, r
	}
	planned.Evidence = len(r.Clients) > 0 || !r.Known
	switch {
	case len(r.Clients) > 0:
		planned.Summary = "connected now: " + strings.Join(r.Clients, ", ")
	case r.Known:
		planned.Summary = "no client is connected now"
	}
	for _, client := range r.Clients {
		var urls []string
		for _, c := range r.Connections {
			if c.Client == client {
				urls = lists.AppendNew(urls, c.URL+" on "+c.Host)
			}
		}
		planned.Details = append(planned.Details, engine.Detail{Name: client, Value: strings.Join(urls, ", ")})
	}
	plans.AddDetails(&planned, "problem", r.Problems)
	return planned, r
}
