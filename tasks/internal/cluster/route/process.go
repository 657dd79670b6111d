package route

import (
	"context"
	"path"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// findProcess returns the member's etcd; nil if none is seen. Neither IDs nor URLs can tell it from another etcd on
// the host, but its data directory and its unit can.
func (w Way) findProcess(ctx context.Context, r conn.Reader, all []proc.Process) *proc.Process {
	unit := sync.OnceValue(func() conn.Unit {
		u, _ := r.Unit(ctx, w.setup.Unit) // no process belongs to a unit that cannot be read
		return u
	})
	rules := []func(proc.Process) bool{
		func(p proc.Process) bool { return p.Unit != "" && p.Unit == w.setup.Unit },
		func(p proc.Process) bool { return !w.setup.DataDirAssumed && hasData(p, w.setup.DataDir) },
		func(p proc.Process) bool { return unit().MainPID != 0 && p.BelongsTo(unit()) },
		func(p proc.Process) bool { return w.isUndescribed() && w.hasName(ctx, r, p) },
	}
	for _, fits := range rules {
		if fitting := lists.Filter(all, fits); len(fitting) == 1 {
			return &fitting[0]
		}
	}
	return nil
}

// hasData also works for a user who may not see the files of the process, such as that of a timer.
func hasData(p proc.Process, dir string) bool {
	if p.Database.Path == "" {
		return p.Isolated && p.Mounts(dir)
	}
	return dir != "" && p.DataDir() == dir
}

// isUndescribed reports whether the inventory leaves it open where the member's data is, and what starts it.
func (w Way) isUndescribed() bool {
	return w.setup.DataDirAssumed && !engine.IsComposeService(w.setup.Unit)
}

func (w Way) hasName(ctx context.Context, r conn.Reader, p proc.Process) bool {
	now, err := etcdunit.ReadProcess(ctx, r, p)
	return err == nil && now.Effective("name") == w.Host.Member.Name
}

// isOfAnother reports whether a process that is not the member's has an owner. One that a person has started by hand in
// the member's place has none, and a check has to hear it.
func isOfAnother(p proc.Process) bool {
	return p.Isolated || p.Contained || path.Ext(p.Unit) == ".service"
}
