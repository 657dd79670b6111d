// Package inspect reads a host for the member that the inventory has there. etcdunit.ReadHost says what runs
// and what would start; this package adds where the data is. The running process is the first witness. Each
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
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
)

// Host is what was read on the host of a member.
type Host struct {
	etcdunit.Host
	Data // see FindDataDir and ReadData

	// AfterReload is what the unit's files would start, if systemd has not read them yet; else nil. See ReadPendingReload.
	AfterReload *etcdunit.Start

	reader  conn.Reader
	cluster engine.Cluster
}

// Read reads the unit that the cluster names for the host, and the etcd that has the data or the address of the
// member. The error is that of asking for the unit.
func Read(ctx context.Context, r conn.Reader, c engine.Cluster) (*Host, error) {
	h, err := etcdunit.ReadHost(ctx, r, c.Unit, func(p proc.Process, now etcdunit.Start) bool {
		peerURLs := URLsOnHost(c.Unit, c.PeerURLs[r.Name()])
		dir, _ := now.DataDir()
		advertised, _ := now.AdvertisedURLs()
		listens := func(u string) bool { return !p.Contained && Covers(p.Listeners, u) } // a container may have its own network
		hasMemberData := dir.Value != "" && dir.Value == c.DataDir
		return hasMemberData || world.SharesAddress(advertised, peerURLs) || slices.ContainsFunc(peerURLs, listens)
	})
	return &Host{Host: h, reader: r, cluster: c}, err
}

// ReadRunning is Read for those who only ask what runs. On a host without any etcd, it reads no settings.
func ReadRunning(ctx context.Context, r conn.Reader, c engine.Cluster) (*Host, error) {
	isIdle := make(chan bool, 1)
	go func() {
		ctx, cancel := context.WithTimeout(ctx, 3*time.Second) // a process that waits for a dead disk can block its reader
		defer cancel()
		running, err := proc.List(ctx, r)
		isIdle <- err == nil && len(running.Processes) == 0
	}()
	if u, err := r.Unit(ctx, c.Unit); <-isIdle && err == nil {
		return &Host{Unit: u, reader: r, cluster: c}, nil
	}
	return Read(ctx, r, c)
}

// Connect returns the connection to the host of a member. host is "" if the inventory lacks it.
func Connect(ctx context.Context, l engine.Look, host string) (conn.Reader, error) {
	if l.At == nil || host == "" {
		return nil, errors.New("its host is not in the inventory")
	}
	return l.At(ctx, host)
}

// ReadStart reads only the unit of a host, and what that would start. host may be "".
func ReadStart(ctx context.Context, l engine.Look, host string) (r conn.Reader, h etcdunit.Host, err error) {
	if r, err = Connect(ctx, l, host); err != nil {
		return nil, h, err
	}
	if h.Unit, err = r.Unit(ctx, l.Cluster.On(host).Unit); err == nil {
		h.Next, err = etcdunit.ReadUnmasked(ctx, r, h.Unit, l.Cluster.On(host).Unit)
	}
	return r, h, err
}

// ReadPendingReload sets AfterReload for a unit that is active. Files that cannot be read leave it nil.
func (h *Host) ReadPendingReload(ctx context.Context) {
	if h.Unit.ActiveState != "active" || !h.Unit.NeedDaemonReload {
		return
	}
	files, err := etcdunit.ReadConfiguration(ctx, h.reader, h.cluster.Unit, "")
	if err == nil && files.Starts() {
		h.AfterReload = new(files.Start())
	}
}

// BootSettings returns AfterReload, since a boot reads the unit's files, or else Next.
func (h *Host) BootSettings() etcdunit.Start {
	if h.AfterReload != nil {
		return *h.AfterReload
	}
	return h.Next
}

// IsStopped reports whether the unit has no process, and is not about to get one.
func (h *Host) IsStopped() bool {
	return slices.Contains([]string{"", "inactive", "failed", "maintenance"}, h.Unit.ActiveState) && h.Unit.MainPID == 0
}

// Restarts reports whether the process of the unit has ended by itself, and systemd is starting it again.
func (h *Host) Restarts() bool {
	return h.Unit.ActiveState == "activating" && (h.Unit.SubState == "auto-restart" || h.Unit.NRestarts > 0)
}

// IsFrozen reports whether a signal or its cgroup has stopped etcd.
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

// WhyUncontrolled says why the unit could not stop the etcd that runs, and start it again; "" if nothing shows that.
func (h *Host) WhyUncontrolled() string {
	traits := etcdunit.TraitsOf(h.cluster.Unit)
	inOtherUnit := h.Unowned && !traits.IsManaged && h.Process.Unit != ""
	mayBeOwnContainer := traits.IsUnit && !h.NoUnit && h.BootSettings().InContainer() // which the engine's daemon runs
	switch {
	case h.Unit.UnitFileState == "transient":
		return h.Unit.Name + " has no unit file, so it is gone after a stop"
	case inOtherUnit && !mayBeOwnContainer:
		return h.DescribeUnowned() + ", so playbooks cannot stop it"
	case h.Listing.Immutable && traits.IsUnit:
		return "/etc/systemd/system is read-only, so playbooks cannot mask " + h.cluster.Unit + " or change its files"
	case h.Listing.Concealed && h.Process == nil && h.IsStopped():
		return "/proc hides the processes of other users from the login user (hidepid), so etcd may still run outside " + h.cluster.Unit + "; connect as root or with become"
	}
	return ""
}

// WhyNoRestart is WhyUncontrolled, and also says if no unit runs etcd, or if only another program may stop it.
func (h *Host) WhyNoRestart() string {
	isPod := etcdunit.TraitsOf(h.cluster.Unit).IsManaged
	manager := cmp.Or(h.Manager.Name, engine.ManagerOf(h.cluster.Unit))
	switch {
	case manager != "" && !isPod:
		return manager + " runs etcd, so playbooks cannot stop it"
	case h.NoUnit:
		return h.cluster.Unit + " does not exist, so playbooks cannot stop etcd"
	}
	return h.WhyUncontrolled()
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
		fits := l.Addr() == address.Unmap().WithZone("") || (notIP != nil && l.Addr().IsLoopback() == (u.Hostname() == "localhost"))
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
		c, isSilent, err := connect.Within(ctx, timeout, dial, at.Host)
		mute = mute || isSilent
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
