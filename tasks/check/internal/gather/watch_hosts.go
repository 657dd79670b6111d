package gather

import (
	"cmp"
	"context"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/check/internal/probe"
)

// watchedHost is the samples of one host.
type watchedHost struct {
	*hostReader
	samples  []probe.Sample
	activity *facts.Activity // nil if the samples show nothing
}

// watchHosts samples all hosts on which etcd runs. Both ends of a connection are needed, since only the sender sees
// that its packets are lost.
func (g *Reading) watchHosts(ctx context.Context, window time.Duration) map[string]*facts.Activity {
	running := lists.Filter(g.hosts, func(h *hostReader) bool { return h.WasRead() && h.Process != nil })
	watched := lists.MapParallel(running, func(h *hostReader) watchedHost { return g.watchHost(ctx, h, window) })
	owners := indexEndpoints(watched)
	all := map[string]*facts.Activity{}
	for _, w := range watched {
		if w.activity != nil {
			w.activity.Links = probe.SummarizeLinks(w.samples, func(at netip.AddrPort) string { return owners.findOther(at, w.Name) })
			all[w.Name] = w.activity
		}
	}
	return all
}

func (g *Reading) watchHost(ctx context.Context, h *hostReader, window time.Duration) watchedHost {
	ctx, cancel := context.WithTimeout(ctx, window+sampleTimeout)
	defer cancel()
	w := watchedHost{hostReader: h}
	r, err := g.look.At(ctx, h.Name) // h.reader remembers its answers
	if err != nil {
		return w
	}
	p, pid := h.newProbe(r), h.Process.PID
	var first, last probe.DataFiles
	var reading sync.WaitGroup
	if g.isSilentOn(h) && h.DataDir != "" {
		reading.Go(func() {
			first = p.ReadDataFiles(ctx, pid)
			engine.Sleep(ctx, window)
			last = p.ReadDataFiles(ctx, pid)
		})
	}
	w.samples = h.takeSamples(ctx, r, window)
	reading.Wait()
	w.activity = probe.Summarize(pid, w.samples)
	if w.activity == nil {
		return w
	}
	probe.NoteDataFiles(w.activity, first, last)
	w.activity.Heartbeat = h.findHeartbeat()
	w.activity.SlowRanges = p.ReadSlowRanges(ctx, w.samples[0].Time)
	return w
}

// takeSamples takes several, since connections and processes may be shorter than the window.
func (h *hostReader) takeSamples(ctx context.Context, r conn.Reader, window time.Duration) (samples []probe.Sample) {
	pause := min(window/3, time.Second)
	peerPorts := h.listPorts("listen-peer-urls", "2380")
	clientPorts := h.listPorts("listen-client-urls", "2379")
	for _, spec := range h.peers {
		peerPorts = lists.AppendNew(peerPorts, portsOf(spec.Member.PeerURLs)...)
	}
	for began := time.Now(); ; {
		isLast := time.Since(began) >= window
		sample, ok := probe.TakeSample(ctx, r, h.Process.PID, peerPorts, clientPorts)
		if !ok {
			return samples
		}
		samples = append(samples, sample)
		if isLast || !engine.Sleep(ctx, min(pause, window-time.Since(began))) {
			return samples
		}
	}
}

// listPorts returns those of a setting of the etcd that runs.
func (h *hostReader) listPorts(flag, usual string) []string {
	ports := portsOf(strings.Split(h.seen.Now.Value(flag), ","))
	if len(ports) == 0 {
		return []string{usual}
	}
	return ports
}

func portsOf(urls []string) (ports []string) {
	for _, text := range urls {
		u, err := url.Parse(strings.TrimSpace(text))
		if err == nil && u.Port() != "" {
			ports = lists.AppendNew(ports, u.Port())
		}
	}
	return ports
}

func (h *hostReader) findHeartbeat() time.Duration {
	milliseconds, _ := strconv.Atoi(h.seen.Now.Value("heartbeat-interval")) // else etcd's default holds
	return cmp.Or(time.Duration(milliseconds)*time.Millisecond, etcdflags.DefaultHeartbeat)
}

// endpoints says which host has an end of a connection between peers.
type endpoints struct {
	exact     map[netip.AddrPort]string
	byAddress map[netip.Addr][]string
}

func indexEndpoints(hosts []watchedHost) endpoints {
	e := endpoints{exact: map[netip.AddrPort]string{}, byAddress: map[netip.Addr][]string{}}
	for _, h := range hosts {
		addresses := []netip.Addr{}
		for _, at := range probe.ListEndpoints(h.samples) {
			e.exact[at] = h.Name
			addresses = append(addresses, at.Addr())
		}
		for _, text := range h.spec.Member.PeerURLs { // which differ from its own behind address translation
			if at, err := netip.ParseAddrPort(text[strings.LastIndexByte(text, '/')+1:]); err == nil {
				addresses = append(addresses, at.Addr())
			}
		}
		for _, address := range addresses {
			e.byAddress[address] = lists.AppendNew(e.byAddress[address], h.Name)
		}
	}
	return e
}

// findOther returns the host that has the endpoint; "" if that is the host own, or if several hosts share the address.
func (e endpoints) findOther(at netip.AddrPort, own string) string {
	owners := e.byAddress[at.Addr()]
	if exact := e.exact[at]; exact != "" {
		owners = []string{exact}
	}
	if len(owners) != 1 || slices.Contains(owners, own) {
		return ""
	}
	return owners[0]
}
