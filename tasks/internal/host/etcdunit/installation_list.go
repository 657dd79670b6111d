package etcdunit

import (
	"context"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// ListInstallations returns every etcd of a host: Compose services and units, whether they run or not, and processes that
// neither has started. FindInstallation chooses one, and is faster.
func ListInstallations(ctx context.Context, r conn.Reader) ([]engine.Installation, error) {
	running, err := proc.List(ctx, r)
	if err != nil {
		return nil, err
	}
	dirs := lists.Map([]string{unitDir, enabledDir, startedDir}, func(dir string) *conn.Glance { return &conn.Glance{What: conn.ReadDir, Path: dir} })
	conn.LookAt(ctx, r, dirs...)
	files := lists.FlatMap(dirs, func(dir *conn.Glance) []conn.Info { return dir.Infos })
	containers, err := listComposeContainers(ctx, r)
	if err != nil {
		return nil, err
	}
	started, stopped := listServices(containers, running.Processes)
	names := slices.Concat(lists.Union(started, stopped), usualUnits, siteUnits(files))
	hosts := lists.MapParallel(names, func(name string) Host {
		h, err := ReadHost(ctx, r, name, nil)
		h.NoUnit = h.NoUnit || err != nil // its process is then listed without it
		return h
	})
	var all []engine.Installation
	left := slices.Clone(running.Processes)
	for _, h := range hosts {
		runs := h.Process != nil && !h.Unowned
		if h.NoUnit || (!runs && !h.Next.HasMember()) {
			continue
		}
		if runs {
			i := slices.IndexFunc(left, func(p proc.Process) bool { return p.PID == h.Process.PID })
			if i < 0 { // the unit is an alias, or runs Compose
				continue
			}
			left = slices.Delete(left, i, i+1)
		}
		found, err := h.describeInstallation(ctx, r)
		if err != nil {
			return nil, err
		}
		all = append(all, found)
	}
	for _, p := range left {
		found, err := followProcess(ctx, r, p)
		if err != nil {
			return nil, err
		}
		all = append(all, found)
	}
	return all, nil
}

// CountRunning returns how many servers of etcd a host shows.
func CountRunning(ctx context.Context, r conn.Reader) int {
	running, _ := proc.List(ctx, r) // without it no process is seen
	return len(running.Processes)
}
