// Package inspect is the one reader of a member's host. It knows what runs there (package proc), what the unit
// would start (package etcdunit), and where the data is. The running process is the first witness. Each
// setting has its place, and what could not be read is zero, never a default. It must not know the cluster's
// state, findings or remedies: check and the task types make their views of a Host.
//
// Begin reading at Read. FindDataDir and ReadData follow it for those who need the data.
package inspect

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/proc"
)

// Host is what was read on the host of a member.
type Host struct {
	NoUnit  bool
	Unit    conn.Unit        // its state; zero with NoUnit
	Loaded  conn.Unit        // the same as it is without a mask
	Manager etcdunit.Manager // read only if the unit is not active

	Next   etcdunit.Start // what the unit would start; empty if it starts nothing
	Unread error          // why Next or Manager could not be read; nil if they were

	Process *proc.Process  // the etcd of the member; nil if none is seen
	Now     etcdunit.Start // what Process was started with
	// Unowned says that the unit has not started Process, so that a stop of the unit would not end it.
	Unowned bool

	Data // see FindDataDir and ReadData

	reader  conn.Reader
	cluster engine.Cluster
}

// processGrace is how much longer than systemd the list of processes may take. One that waits for a dead disk
// can block its reader.
const processGrace = 3 * time.Second

// Read reads the unit that the cluster names for the host, what that would start, and the etcd that runs. It
// takes the round trips of the unit and its files. The error is that of asking for the unit.
func Read(ctx context.Context, r conn.Reader, c engine.Cluster) (*Host, error) {
	h := &Host{reader: r, cluster: c}
	listing, stop := context.WithCancel(ctx)
	var reading sync.WaitGroup
	defer reading.Wait()
	defer stop()
	var running proc.Host
	reading.Go(func() { running, _ = proc.List(listing, r) }) // without it no process is seen
	u, err := r.Unit(ctx, c.Unit)
	if h.NoUnit = errors.Is(err, conn.ErrNoUnit); err == nil {
		h.Unit = u
	} else if !h.NoUnit {
		return h, err
	}
	defer time.AfterFunc(processGrace, stop).Stop()
	var noManager error
	if h.Unit.ActiveState != "active" && c.Unit != engine.StaticPod {
		reading.Go(func() { h.Manager, noManager = etcdunit.FindManager(ctx, r) })
	}
	if err == nil {
		if h.Loaded, h.Unread = etcdunit.Unmasked(ctx, r, u, c.Unit); h.Unread == nil {
			h.Next, h.Unread = etcdunit.Read(ctx, r, h.Loaded)
		}
	}
	reading.Wait()
	h.Unread = cmp.Or(h.Unread, noManager)
	h.findProcess(ctx, running.Processes)
	return h, nil
}

// findProcess sets the etcd that the unit has started, or else one that has the data or the address of the member.
func (h *Host) findProcess(ctx context.Context, all []proc.Process) {
	own := h.Next.FindProcess(all, h.Unit)
	if own != nil {
		all = []proc.Process{*own}
	}
	next, _ := h.Next.DataDir()
	peerURLs := h.cluster.PeerURLs[h.reader.Name()]
	for _, p := range all {
		now, err := etcdunit.ReadProcess(ctx, h.reader, p)
		if err != nil {
			now = etcdunit.Start{}
		}
		dir, _ := now.DataDir()
		advertised, _ := now.AdvertisedURLs()
		listens := func(u string) bool { return !p.Contained && Covers(p.Listeners, u) } // a container may have its own network
		if own != nil || dir.Value != "" && (dir.Value == next.Value || dir.Value == h.cluster.DataDir) ||
			world.SharesAddress(advertised, peerURLs) || slices.ContainsFunc(peerURLs, listens) {
			// A daemon may run a container for the unit, and a process without a cgroup may be newer than the unit's state.
			idle := h.Unit.ActiveState != "active" && h.Unit.MainPID == 0
			h.Process, h.Now, h.Unowned = &p, now, own == nil && (idle || !p.Contained && p.Unit != "")
			return
		}
	}
}

// IsStopped reports whether the unit has no process, and is not about to get one.
func (h *Host) IsStopped() bool {
	return slices.Contains([]string{"", "inactive", "failed", "maintenance"}, h.Unit.ActiveState) && h.Unit.MainPID == 0
}

// Restarts reports whether the process of the unit has ended by itself, and systemd is starting it again.
func (h *Host) Restarts() bool {
	return h.Unit.ActiveState == "activating" && (h.Unit.SubState == "auto-restart" || h.Unit.NRestarts > 0)
}

// IsFrozen reports whether a signal has stopped etcd.
func (h *Host) IsFrozen() bool { return h.Process != nil && h.Process.Frozen }

// HasMember reports whether etcd runs, or would start, with the settings of a cluster's member. known is false if
// neither shows all its settings.
func (h *Host) HasMember() (has, known bool) {
	if h.Next.HasMember() || h.Next.ShowsAll() {
		return h.Next.HasMember(), true
	}
	return h.Now.HasMember(), h.Now.HasMember() || h.Now.ShowsAll()
}

// DescribeUnowned says which process runs etcd outside the unit; "" if none is seen.
func (h *Host) DescribeUnowned() string {
	switch {
	case !h.Unowned:
		return ""
	case h.Process.Unit == "" || h.Process.Unit == h.cluster.Unit:
		return "etcd runs as " + h.Process.String() + ", which does not belong to " + h.cluster.Unit
	}
	return "etcd runs as " + h.Process.String() + ", which belongs to " + h.Process.Unit + " and not to " + h.cluster.Unit
}

// Covers reports whether one of the listeners accepts what is sent to a URL. A name may be that of any address but
// loopback.
func Covers(listeners []netip.AddrPort, text string) bool {
	u, err := url.Parse(text)
	if err != nil {
		return false
	}
	address, notIP := netip.ParseAddr(u.Hostname())
	return slices.ContainsFunc(listeners, func(l netip.AddrPort) bool {
		fits := l.Addr() == address.Unmap().WithZone("") || notIP != nil && l.Addr().IsLoopback() == (u.Hostname() == "localhost")
		return strconv.Itoa(int(l.Port())) == u.Port() && (fits || l.Addr().IsUnspecified())
	})
}

// ParseListeners returns the addresses in a setting such as listen-peer-urls.
func ParseListeners(setting string) (all []netip.AddrPort) {
	for text := range strings.SplitSeq(setting, ",") {
		_, address, _ := strings.Cut(strings.TrimSpace(text), "://")
		if at, err := netip.ParseAddrPort(strings.Replace(address, "localhost", "127.0.0.1", 1)); err == nil {
			all = append(all, at)
		}
	}
	return all
}

// FindListener returns the first address in the URLs that accepts a connection within the timeout; "" if none does.
// mute means that one timed out. The only error is that a plan has changed the host that connects.
func FindListener(ctx context.Context, dial func(context.Context, string) (net.Conn, error), urls []string, timeout time.Duration) (address string, mute bool, err error) {
	for _, text := range urls {
		at, err := url.Parse(text)
		if err != nil {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, timeout)
		c, err := dial(limited, at.Host)
		mute = mute || err != nil && limited.Err() != nil
		cancel()
		if errors.Is(err, engine.ErrImagined) {
			return "", mute, err
		}
		if err == nil {
			_ = c.Close() // nothing was sent
			return at.Host, mute, nil
		}
	}
	return "", mute, nil
}
