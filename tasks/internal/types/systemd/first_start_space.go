package systemd

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/capacity"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// precheckFirstStart checks the settings and the disk space of a new member, in the same round trips.
func precheckFirstStart(ctx context.Context, l engine.Look, a unitArgs, w *world.World) error {
	if l.Host == nil {
		return nil
	}
	l.Host = conn.Remember(l.Host)
	space := make(chan error, 1)
	go func() { space <- precheckSpace(ctx, l, a, w) }()
	settings := precheckStart(ctx, l, a, w)
	return cmp.Or(settings, <-space)
}

// precheckSpace refuses a plan whose new member has no room for the cluster's data.
func precheckSpace(ctx context.Context, l engine.Look, a unitArgs, w *world.World) error {
	startsMember := a.starts() && a.Unit == l.Cluster.Unit
	if !startsMember || l.Cluster.DataDir == "" || !receivesDatabase(ctx, l, w) {
		return nil
	}
	m := capacity.Member{DataDir: l.Cluster.DataDir, WALDir: rawformat.DefaultDirs(l.Cluster.DataDir).WAL, MayBeRoot: true, IsAssumed: true}
	c, err := etcdunit.ReadConfiguration(ctx, l.Host, a.Unit, "")
	if err == nil && c.Unclear() == "" && c.Starts() { // else the task that writes the settings reports the reason
		start := c.Start()
		user := start.User()
		m.MayBeRoot = user == "" || user == "root" || user == "0"
		m.WALDir = inspect.FindDirs(start, m.DataDir).WAL
		_, whyUnknown := start.Setting("wal-dir")
		m.IsAssumed = whyUnknown != ""
	}
	return capacity.Check(ctx, l, m, w)
}

// receivesDatabase reports whether the member on the host was added to its cluster, and has not been started since.
// A restored member has a name already, and the task that restores it checks the space.
func receivesDatabase(ctx context.Context, l engine.Look, w *world.World) bool {
	m, planned := w.Cluster.OnHost(l.Host.Name()), w.Hosts[l.Host.Name()]
	isStartedByPlan := planned != nil && strings.HasPrefix(planned.Units[l.Cluster.Unit], "start")
	if m == nil || m.Name != "" || isStartedByPlan {
		return false
	}
	if m.Planned != "" {
		return true
	}
	_, err := l.Host.Stat(ctx, path.Join(l.Cluster.DataDir, "member"))
	return errors.Is(err, fs.ErrNotExist) // else it may have received the database already
}
