package systemd

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/hostshell"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/capacity"
)

// copyScript needs only a shell, so that it also works on a host whose history cannot be read because etcdplay does
// not run there.
//
//go:embed data_copy.sh
var copyScript string

const (
	copyEnding = ".before-start-" // the ID of the run follows

	// walReserve is room for the two files of 64 MB that etcd allocates for its WAL.
	walReserve = 128e6
)

// dataCopy is a copy of a member's data. It is a data directory itself, with the WAL in member/wal.
type dataCopy struct {
	of     rawformat.Dirs
	prefix string // of the paths of all copies of this data
	path   string // of the copy that this run makes

	// These are set by measure.
	size, free int64  // in bytes
	stamp      string // identifies the data
}

// placeCopy chooses a path on the file system of the data: beside the data directory, or in it if that is a mount
// point or a symbolic link.
func placeCopy(dirs rawformat.Dirs, dataDir conn.Info, run string) dataCopy {
	prefix := dirs.Data + copyEnding
	if dataDir.Mount || dataDir.IsLink() || path.Dir(dirs.Data) == "/" {
		prefix = path.Join(dirs.Data, "member") + copyEnding
	}
	return dataCopy{of: dirs, prefix: prefix, path: prefix + run}
}

// measure reads the size of the files to copy, and the free space.
func (c *dataCopy) measure(ctx context.Context, r conn.Reader) error {
	c.size = 0
	stamp := sha256.New()
	for _, dir := range []string{c.of.SnapDir(), c.of.WAL} {
		files, err := r.ReadDir(ctx, dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for _, f := range files {
			switch path.Ext("." + path.Base(f.Path)) {
			case ".db", ".snap", ".wal":
				c.size += f.Size
				fmt.Fprintln(stamp, f.Path, f.Inode, f.Size, f.MTime.UnixNano())
			}
		}
	}
	free, err := r.FreeBytes(ctx, c.path)
	c.free, c.stamp = int64(free), fmt.Sprintf("%x", stamp.Sum(nil))
	return err
}

// whyNoRoom says why the copy would leave too little room for the leader's snapshot; "" if there is enough.
func (c *dataCopy) whyNoRoom(cluster *world.Cluster) string {
	snapshot := capacity.LargestDatabase(cluster.Members) // any of them may lead by then
	if c.free >= c.size+snapshot+walReserve {
		return ""
	}
	return fmt.Sprintf("the copy needs %s, the leader's snapshot and the WAL need %s, and %s has only %s free",
		size.Format(c.size), size.Format(snapshot+walReserve), path.Dir(c.path), size.Format(c.free))
}

// findExisting returns the path of a complete copy that this run has made, or that an earlier run has made of the
// same data; "" if none is seen.
func (c *dataCopy) findExisting(ctx context.Context, r conn.Reader) string {
	others, _ := r.ReadDir(ctx, path.Dir(c.path)) // after an error, the data is copied again
	for _, other := range others {
		if !strings.HasPrefix(other.Path, c.prefix) || !other.Mode.IsDir() {
			continue
		}
		stamp, err := r.ReadFile(ctx, path.Join(other.Path, "member/stamp"))
		if err == nil && (other.Path == c.path || string(stamp) == c.stamp) {
			return other.Path
		}
	}
	return ""
}

var errDataInUse = errors.New("etcd has written to the data during the copy")

// write makes the copy, unless it is complete already. The error may be errDataInUse.
func (c *dataCopy) write(ctx context.Context, host conn.Host) error {
	argv := []string{"sh", "-c", hostshell.Sync + copyScript, "sh", c.of.Data, c.of.WAL, c.path, c.stamp}
	r, err := host.Run(ctx, conn.Command{Argv: argv})
	switch {
	case err != nil:
		return err
	case r.ExitCode == 3:
		return errDataInUse
	case r.ExitCode != 0:
		return fmt.Errorf("exit code %d: %s", r.ExitCode, prose.OneLine(string(r.Stderr)))
	}
	return nil
}
