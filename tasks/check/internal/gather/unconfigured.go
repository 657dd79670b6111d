package gather

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// examineUnconfigured looks for a member's data and disks on the hosts that have no settings that would lead to them.
func (g *Reading) examineUnconfigured(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, stretch(suspectTimeout, g.options.Repetition))
	defer cancel()
	dirs := g.listUsualDirs()
	var all sync.WaitGroup
	defer all.Wait()
	for _, h := range g.hosts {
		if g.servesAsMember(h) || !h.lacksMemberSettings() {
			continue
		}
		dataDir := g.look.Cluster.On(h.Name).DataDir
		all.Go(func() { h.runProbes(ctx, h.reader, func(r conn.Reader) { h.readUnconfigured(ctx, r, dataDir, dirs) }) })
	}
}

// servesAsMember is false also if the inventory has several members, and only the cluster of a package serves on the host.
func (g *Reading) servesAsMember(h *hostReader) bool {
	isTooSmall := len(g.hosts) > 1 && len(g.Facts.Cluster.Members) == 1
	mayBePackage := isTooSmall && h.lacksMemberSettings()
	return g.Facts.ServingOn(h.Name) != nil && !mayBePackage
}

// listUsualDirs returns where the hosts have etcd's binary, data and WAL, and where a binary is commonly installed.
func (g *Reading) listUsualDirs() []string {
	dirs := []string{"/opt/bin", "/opt/etcd", "/usr/local/bin"}
	for _, h := range g.hosts {
		if h.Start.Known {
			dirs = lists.AppendNew(dirs, h.DataDir, h.WALDir, path.Dir(h.seen.BootSettings().Program()))
		}
	}
	return lists.Filter(dirs, path.IsAbs)
}

// lacksMemberSettings reports whether the host is shown to have no systemd unit that starts its member.
func (h *hostReader) lacksMemberSettings() bool {
	start, running := h.seen.BootSettings(), h.seen.Listing
	switch {
	case !h.WasRead(), h.Manager != "", h.Unit == "", !h.Supervisor().IsUnit:
		return false
	case h.OutsideUnit != "", running.Concealed:
		return false
	case h.NoUnit:
		return len(running.Processes) == 0
	case locality.AreOwnURLs(h.spec.Member.PeerURLs): // etcd's defaults are the settings of this member
		return false
	}
	listenURLs := slices.Concat(h.Start.ListenClientURLs, strings.Split(h.Start.ListenPeerURLs.Value, ","))
	hasMember := start.HasMember() || h.seen.Now.HasMember() || slices.ContainsFunc(listenURLs, acceptsOtherHosts)
	return start.ShowsAll() && !hasMember
}

func acceptsOtherHosts(listenURL string) bool {
	return facts.IsRemote(listenURL) || facts.AddressOf(listenURL).IsUnspecified()
}

// readUnconfigured sets Unconfigured, unless the inventory's data directory may have data that was not read.
func (h *hostReader) readUnconfigured(ctx context.Context, r conn.Reader, dataDir string, usualDirs []string) {
	if dataDir != "" && dataDir != h.DataDir {
		if _, err := r.Stat(ctx, path.Join(dataDir, "member")); !errors.Is(err, fs.ErrNotExist) {
			return
		}
	}
	p := h.newProbe(r)
	p.DataDir = cmp.Or(dataDir, h.DataDir, "/var/lib/etcd")
	h.Unconfigured = true
	h.Unmounted = cmp.Or(h.Unmounted, p.FindMissingMountOf(ctx, lists.Union([]string{p.DataDir}, usualDirs)))
	h.IdleDisks = p.ListIdleDisks(ctx)
	h.OtherWALs = lists.Without(lists.Union(h.OtherWALs, h.withoutNeighbours(h.findOtherWALs(ctx, p))), append(h.listForeignWALs(), h.WALDir)...)
	h.WALDir = cmp.Or(h.WALDir, p.LogDir())
}
