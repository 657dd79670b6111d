package systemd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// startData is the data that the next start of a member would find.
type startData struct {
	inspect.Owner
	dirs rawformat.Dirs
}

func readStartData(ctx context.Context, r conn.Reader, dirs rawformat.Dirs) (startData, error) {
	owner, err := inspect.ReadOwner(ctx, r, dirs)
	return startData{owner, dirs}, err
}

// readDefaultData reads the data at its default paths, which needs no settings and so can share their round trips.
// followSettings must correct the result. With perhapsNew, it first checks whether there is any data, which takes a round trip.
func readDefaultData(ctx context.Context, l engine.Look, perhapsNew bool) (startData, error) {
	if l.Cluster.DataDir == "" {
		return startData{}, nil
	}
	dirs := rawformat.DefaultDirs(l.Cluster.DataDir)
	if perhapsNew {
		member := conn.Glance{What: conn.Stat, Path: path.Join(dirs.Data, "member")}
		// The model of a plan does not know what a member would find there. It asks so that the run foresees it.
		conn.LookAt(ctx, l.Host, &member)
		if errors.Is(member.Err, fs.ErrNotExist) && !l.Began.IsZero() {
			empty := inspect.Owner{Known: true} // as for every new member, without starting a program
			return startData{empty, dirs}, nil
		}
	}
	return readStartData(ctx, l.Host, dirs)
}

// followSettings reads the data again if the settings name other paths. Their data directory counts if that of the
// cluster is empty, because a run that moves the data still has the old directory in its cluster.
func (d startData) followSettings(ctx context.Context, l engine.Look, start etcdunit.Start) (startData, error) {
	dataDir := l.Cluster.DataDir
	isEmpty := d.Known && !d.Present
	if isEmpty && !start.GuessesDataDir() && start.DataDirConflict(l.Cluster) != "" {
		set, _ := start.DataDir() // a conflict shows that it is known
		dataDir = set.Value
	}
	dirs := inspect.FindDirs(start, dataDir)
	if dataDir == "" || dirs == d.dirs {
		return d, nil
	}
	return readStartData(ctx, l.Host, dirs)
}

// checkData is Q20 for the start of a unit. A member that has only half of its data is judged like one that has none.
func (s unitState) checkData(c *world.Cluster, host, unit string) []world.Check {
	checks := c.MayStart(host, unit, s.Data).Checks
	if len(checks) == 0 {
		return nil
	}
	q, dirs := &checks[0], s.stored.dirs
	ifEmpty := c.MayStart(host, unit, world.Data{Known: true})
	switch {
	case !q.Holds:
		if s.Data.Present && dirs.HasSeparateWAL() {
			q.Help = fmt.Sprintf("move the data directory and the WAL directory %s aside: a joining member starts with neither", dirs.WAL)
		}
	case s.stored.OnlyWAL && !ifEmpty.OK():
		return ifEmpty.Checks
	case s.hasLostWAL() && !ifEmpty.OK():
		q.Holds = false
		q.Text = fmt.Sprintf("the member on %s has run before, but %s has no WAL: etcd would start without entries that it has acknowledged to the other members", host, dirs.WAL)
		q.Help = "check --wal-dir, and that the disk of the WAL is mounted. If the WAL is lost, replace the member (" + advice.Run("replace-member", "failed="+host) + ")"
	case s.Data.Present && s.Data.Member == "":
		q.Text = fmt.Sprintf("it is not known whose data is on %s, because no readable WAL was found", host)
	}
	return checks
}

// hasLostWAL reports whether the WAL is missing where a stopped etcd is certain to look for it. A container may have
// a volume of its own there.
func (s unitState) hasLostWAL() bool {
	set, _ := s.start.DataDir() // it has no value if it is not known
	usesDataDir := set.Value == path.Clean(s.stored.dirs.Data)
	isPathCertain := usesDataDir && inspect.ShowsWALDir(s.start) && !s.start.InContainer()
	return s.stored.LacksWAL && isPathCertain && s.phase() != running
}
