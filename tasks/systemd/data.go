package systemd

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"path"
	"strconv"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/ondisk"
)

// logHeadScript prints the beginning of the first segment of a member's log in $2, for the
// data directory $1. Both are relative to the host's root. It exits with 3 if there is a member
// without a log, 4 if there is no member, and 5 if it lacks the permission to read it.
const logHeadScript = `for f in ".$2"/*.wal; do [ -f "$f" ] && exec head -c 4096 "$f"; done
[ -d ".$1/member" ] && exit 3
[ -d ".$1" ] && ! [ -x ".$1" ] && exit 5
exit 4`

// DataOf reads which member and cluster the data directory on the task's host belongs
// to. If it cannot be read, the result is unknown, not an error: one check is skipped.
func DataOf(ctx context.Context, l engine.Look) (world.Data, error) { return dataOf(ctx, l, true) }

// dataOf is DataOf. With perhapsNew, it first checks whether there is any data, which takes a round trip.
func dataOf(ctx context.Context, l engine.Look, perhapsNew bool) (world.Data, error) {
	if l.Cluster.DataDir == "" {
		return world.Data{}, nil
	}
	if perhapsNew {
		member := conn.Glance{What: conn.Stat, Path: path.Join(l.Cluster.DataDir, "member")}
		// The model of a plan does not know what a member would find there. It asks so that the run foresees it.
		conn.LookAt(ctx, l.Host, &member)
		if errors.Is(member.Err, fs.ErrNotExist) && !l.Began.IsZero() {
			return world.Data{Known: true}, nil // as for every new member, without starting a program
		}
	}
	return readData(ctx, l.Host, l.Cluster.DataDir, path.Join(l.Cluster.DataDir, "member/wal"))
}

// followData returns the data that a start would find if the cluster's data directory has none, and the settings name
// another directory. A run that moves the data still has the old directory in its cluster.
func followData(ctx context.Context, l engine.Look, start etcdunit.Start, found world.Data) (world.Data, error) {
	if !found.Known || found.Present || start.GuessesDataDir() || start.DataDirConflict(l.Cluster) == "" {
		return found, nil
	}
	dir, _ := start.DataDir()
	return readData(ctx, l.Host, dir.Value, path.Join(dir.Value, "member/wal"))
}

// readData is DataOf for the data directory dir, whose log is in the directory log.
func readData(ctx context.Context, host conn.Reader, dir, log string) (world.Data, error) {
	r, err := host.Query(ctx, conn.Command{Argv: []string{"sh", "-c", logHeadScript, "sh", dir, log}, Brief: true})
	switch {
	case errors.Is(err, conn.ErrUnreachable), errors.Is(err, conn.ErrRefused), ctx.Err() != nil:
		return world.Data{}, err
	case err != nil:
		return world.Data{}, nil // the plan has changed the host, or the permission is missing
	}
	switch r.ExitCode {
	case 0:
		d := world.Data{Known: true, Present: true}
		if member, cluster, err := parseLogOwner(r.Stdout); err == nil {
			d.Member, d.Cluster = member, cluster
		}
		return d, nil
	case 3:
		return world.Data{Known: true, Present: true}, nil
	case 4:
		return world.Data{Known: true}, nil
	}
	return world.Data{}, nil
}

var errNoOwner = errors.New("the WAL does not begin with the IDs of its member and cluster")

// parseLogOwner reads the IDs of member and cluster from the beginning of a segment of
// etcd's write-ahead log. It consists of records:
// the first is a checksum, the second has the IDs
// (go.etcd.io/etcd/server/v3/storage/wal, Metadata in etcdserverpb).
func parseLogOwner(head []byte) (member, cluster string, err error) {
	records := bytes.NewReader(head)
	for range 2 {
		record, err := ondisk.ReadRecord(records, nil)
		if err != nil {
			break
		}
		fields := ondisk.ParseMessage(record)
		if ids := ondisk.ParseMessage(fields[3].Bytes); fields[1].Number == 1 && ids[1].Number != 0 && ids[2].Number != 0 {
			return strconv.FormatUint(ids[1].Number, 16), strconv.FormatUint(ids[2].Number, 16), nil
		}
	}
	return "", "", errNoOwner
}
