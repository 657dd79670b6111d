// Package neighbour finds the members of other clusters on a host, such as kubespray's etcd-events.service beside
// etcd.service, and keeps changes away from them. It knows which units and files belong to which member. It must not
// know playbooks or findings.
//
// Begin reading at List, and then read Guard.
package neighbour

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// Member is one etcd on a host, whether it runs or not. What could not be read is zero.
type Member struct {
	Unit      string
	ClusterID string // from its WAL
	PeerURLs  []string
	DataDir   string
	Dirs      []string // with its database and WAL, both as configured and without symbolic links
	Files     []string // with its settings and certificates, in the same two forms
	Binaries  []string // none for a container

	listensElsewhere bool // it runs, and does not listen at the inventory's peer URLs
}

// Host is the etcd installations of one host. It is zero if the host has no member of another cluster.
type Host struct {
	Own        Member // of the inventory's cluster; zero if neither its peer URL nor its data was found
	Neighbours []Member

	inventoryDirs []string // the inventory's data_dir, with and without symbolic links
}

// List reads the Look's host. live is the surveyed cluster, and may be unknown. The only errors are those of the
// connection: a login that may not read a unit cannot change it either.
func List(ctx context.Context, l engine.Look, live world.Cluster) (Host, error) {
	l.Host = conn.Remember(l.Host)
	ours := identify(l.Cluster, l.Host.Name(), live)
	isAlone, err := hasOnlyOwn(ctx, l, ours)
	if isAlone || err != nil {
		return Host{}, connectionError(ctx, err)
	}
	all, err := etcdunit.ListInstallations(ctx, l.Host)
	if err != nil { // a broken container engine must not hide the inventory's own unit
		var named engine.Installation
		named, err = etcdunit.FindInstallation(ctx, l.Host, l.Cluster.Unit)
		all = []engine.Installation{named}
	}
	members := make([]Member, len(all))
	for i, found := range all {
		var unread error
		members[i], unread = readMember(ctx, l, found, ours)
		err = errors.Join(err, unread)
	}
	h := ours.sort(members)
	if len(h.Neighbours) > 0 {
		h.inventoryDirs = withRealPaths(ctx, l.Host, l.Cluster.DataDir)
	}
	return h, connectionError(ctx, err)
}

func connectionError(ctx context.Context, err error) error {
	if errors.Is(err, conn.ErrUnreachable) {
		return err
	}
	return ctx.Err()
}

// hasOnlyOwn saves the full listing on the usual host. It asks only for what a plan or a check has read anyway.
func hasOnlyOwn(ctx context.Context, l engine.Look, ours identity) (bool, error) {
	dirs := []*conn.Glance{
		{What: conn.ReadDir, Path: "/etc/systemd/system"},
		{What: conn.ReadDir, Path: "/etc/systemd/system/multi-user.target.wants"},
	}
	h, err := etcdunit.ReadHost(ctx, l.Host, l.Cluster.Unit, nil, dirs...)
	if err != nil {
		return false, err
	}
	conn.LookAt(ctx, l.Host, dirs...) // ReadHost has not read them if the unit is missing
	hasOtherUnit := slices.ContainsFunc(slices.Concat(dirs[0].Infos, dirs[1].Infos), func(file conn.Info) bool {
		name := path.Base(file.Path)
		isEtcd := strings.Contains(name, "etcd") && !strings.HasPrefix(name, "etcdplay")
		return isEtcd && path.Ext(name) == ".service" && name != l.Cluster.Unit
	})
	others := len(h.Listing.Processes)
	if h.Process != nil && !h.Unowned {
		others--
	}
	next, _ := h.Next.AdvertisedURLs()
	now, _ := h.Now.AdvertisedURLs()
	advertised := slices.Concat(next, now)
	isOurs := len(advertised) == 0 || world.SharesAddress(advertised, ours.anywhere)
	return isOurs && !hasOtherUnit && others == 0, nil
}

func readMember(ctx context.Context, l engine.Look, found engine.Installation, ours identity) (Member, error) {
	m := Member{Unit: found.Unit, PeerURLs: found.Member.PeerURLs, DataDir: found.DataDir}
	m.Dirs = withRealPaths(ctx, l.Host, m.DataDir)
	if m.Unit == "" {
		return m, nil
	}
	h, err := etcdunit.ReadHost(ctx, l.Host, m.Unit, nil)
	if err != nil {
		return m, err
	}
	wal, _ := h.Next.LogOutside(m.DataDir)
	m.Dirs = append(m.Dirs, withRealPaths(ctx, l.Host, wal.Value)...)
	m.Files = withRealPaths(ctx, l.Host, listFiles(h)...)
	if !h.Next.InContainer() {
		m.Binaries = withRealPaths(ctx, l.Host, h.Next.Program(), h.Now.Program())
	}
	if p := h.Process; p != nil && !p.Isolated && len(p.Listeners) > 0 {
		m.listensElsewhere = !slices.ContainsFunc(ours.here, func(u string) bool { return inspect.Covers(p.Listeners, u) })
	}
	l.Cluster = engine.Cluster{Unit: m.Unit, DataDir: m.DataDir}
	data, err := inspect.DataOf(ctx, l)
	m.ClusterID = data.Cluster
	return m, err
}

// listFiles returns the files of a unit, and those that its settings name.
func listFiles(h etcdunit.Host) []string {
	files := append([]string{h.Loaded.FragmentPath}, h.Loaded.DropInPaths...)
	for _, file := range h.Loaded.EnvironmentFiles {
		files = append(files, strings.TrimPrefix(file, "-"))
	}
	for _, flag := range h.Next.Flags() {
		if file := h.Next.Value(flag); strings.HasSuffix(flag, "-file") && file != "" {
			files = append(files, h.Next.HostPath(file))
		}
	}
	return files
}

// withRealPaths returns the absolute ones among the paths, and where their symbolic links lead.
func withRealPaths(ctx context.Context, r conn.Reader, paths ...string) []string {
	paths = lists.Map(lists.Filter(paths, path.IsAbs), path.Clean)
	resolved := lists.MapParallel(paths, func(p string) string {
		target, err := conn.Resolve(ctx, r, p)
		if err != nil {
			return p
		}
		return target
	})
	return lists.Union(paths, resolved)
}

// identity is what tells the inventory's cluster from another cluster on one host.
type identity struct {
	unit     string
	ids      []string // the inventory's and the live cluster's, as far as they are known
	here     []string // the peer URLs of this host in the inventory
	anywhere []string // those of all hosts and of all members
}

func identify(c engine.Cluster, host string, live world.Cluster) identity {
	ours := identity{unit: c.Unit, ids: []string{c.ID}, here: c.PeerURLs[host]}
	ours.anywhere = slices.Concat(slices.Collect(maps.Values(c.PeerURLs))...)
	if live.Known {
		ours.ids = append(ours.ids, live.ID)
		for _, m := range live.Members {
			ours.anywhere = append(ours.anywhere, m.PeerURLs...)
		}
	}
	ours.ids = lists.Without(ours.ids, "")
	return ours
}

// sort tells the neighbours among all installations of a host from the cluster's own member.
func (ours identity) sort(all []Member) Host {
	hasOurURL := func(m Member) bool { return world.SharesAddress(m.PeerURLs, ours.here) }
	isNamed := func(m Member) bool { return hasOurURL(m) && m.Unit == ours.unit }
	hasOurData := func(m Member) bool { return m.Unit == ours.unit && slices.Contains(ours.ids, m.ClusterID) } // as after a change of address
	own := cmp.Or(lists.Find(all, isNamed), lists.Find(all, hasOurURL), lists.Find(all, hasOurData), &Member{})
	neighbours := lists.Filter(lists.Map(all, withDefaultPeerURL), func(m Member) bool { return ours.isNeighbour(m, *own) })
	if len(neighbours) == 0 {
		return Host{}
	}
	return Host{Own: *own, Neighbours: neighbours}
}

// withDefaultPeerURL completes a running member that sets no peer URL, as is usual in a cluster of one member.
func withDefaultPeerURL(m Member) Member {
	runsSeparately := m.listensElsewhere && m.ClusterID != ""
	if len(m.PeerURLs) == 0 && runsSeparately {
		m.PeerURLs = []string{etcdflags.DefaultPeerURL}
	}
	return m
}

// isNeighbour reports whether m is a member of another cluster under another peer URL. A different URL alone does not
// show that, because addresses change, and neither does a different ID, because a restore changes it.
func (ours identity) isNeighbour(m, own Member) bool {
	if len(m.PeerURLs) == 0 || world.SharesAddress(m.PeerURLs, ours.anywhere) {
		return false
	}
	if slices.Contains(ours.ids, m.ClusterID) {
		return false
	}
	if own.PeerURLs != nil {
		return !overlap(m.Dirs, own.Dirs) // else it is an old unit of the same member
	}
	if world.AreDefaultURLs(m.PeerURLs) {
		return false // a package has started it in the member's place
	}
	canRunBeside := m.listensElsewhere || !overlap(listPorts(m.PeerURLs), listPorts(ours.here))
	hasOtherID := m.ClusterID != "" && len(ours.ids) > 0
	return canRunBeside && (hasOtherID || m.Unit != ours.unit)
}

func listPorts(urls []string) (ports []string) {
	for _, text := range urls {
		if u, err := url.Parse(text); err == nil {
			ports = append(ports, u.Port())
		}
	}
	return ports
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}
