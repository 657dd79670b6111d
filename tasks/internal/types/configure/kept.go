package configure

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/keptsettings"
	"github.com/etcdplay/etcdplay/tasks/internal/host/preserve"
)

// keep keeps a file as it is, unless the run has kept it before.
func keep(ctx context.Context, h engine.Hands, e edit) error {
	name := keptsettings.KeptName(e.Path, h.RunID)
	if _, err := h.Host.Stat(ctx, name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if e.Before == "" {
		return h.Host.Mkdir(ctx, name, conn.Attr{Mode: 0o700, Owner: e.Attr.Owner})
	}
	if isKept, err := preserve.Keep(ctx, h.Host, e.Path, e.before, name); isKept || err != nil {
		return err
	}
	return h.Host.WriteFile(ctx, name, conn.TextFile(e.before, e.Attr))
}

// refuseLeft returns the state of a host where other runs have not ended. Nobody has seen etcd
// start with the present files then, so a failed start with them could not be undone.
func refuseLeft(host string, others []keptsettings.Left) state {
	if len(others) == 0 {
		return state{}
	}
	f := others[0]
	return state{
		Problem: fmt.Sprintf("on %s, run %s has changed %s and has not finished", host, f.Run, f.Path),
		Help: fmt.Sprintf("no file was changed. To undo that run's change: %s. To continue that run: %s. "+
			"If the run was started on another machine, run %s. If that finds nothing, put back the old file, %s, by hand",
			advice.Inline("abort", f.Run), advice.Inline("resume", f.Run), advice.Inline("repair"), keptsettings.KeptName(f.Path, f.Run)),
	}
}
