package upgrade

import (
	"context"
	"path"
	"sync"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/internal/data/storedversion"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// findManager looks for a tool that runs etcd on the host. Only that tool can upgrade it, so
// nothing else is of interest then.
func (f *findings) findManager(ctx context.Context, r conn.Reader) (managed bool, err error) {
	m, err := etcdunit.FindManager(ctx, r)
	if err != nil || m.Name == "" {
		return false, err
	}
	f.addProblem("%s runs etcd on this host (%s), and only it can upgrade etcd. %s", m.Name, m.At, m.UpgradeAdvice())
	return true, nil
}

const (
	// segmentSize is the size of a file of etcd's log. The next one is allocated in advance.
	segmentSize = 64 << 20
	// programSpace is for the new program beside the old one, and what it is unpacked from.
	programSpace = 128 << 20
)

// findSpace compares the free space with what an upgrade needs at most: another copy of the
// database, which a member gets from the leader if it has missed too much meanwhile, and two
// files of the log.
func (f *findings) findSpace(ctx context.Context, r conn.Reader, d storedversion.DataDir) error {
	needs := []struct {
		dir, why string
		bytes    int64
		free     uint64
		err      error
	}{
		{dir: d.SnapDir(), bytes: d.Size + 2*segmentSize, why: "the leader may send a new copy of the database, and the WAL grows"},
		{dir: d.WAL, bytes: 2 * segmentSize, why: "the WAL grows"},
		{dir: path.Dir(d.Program), bytes: programSpace, why: "the new binary is kept beside the old one"},
	}
	var all sync.WaitGroup
	for i := range needs {
		if n := &needs[i]; path.IsAbs(n.dir) {
			all.Go(func() { n.free, n.err = r.FreeBytes(ctx, n.dir) })
		}
	}
	all.Wait()
	for _, n := range needs {
		if n.err != nil {
			return n.err
		}
		if path.IsAbs(n.dir) && int64(n.free) < n.bytes {
			f.addProblem("%s has only %s of free space, and an upgrade needs %s, since %s. Remove files there that nothing needs any more",
				n.dir, size.Format(int64(n.free)), size.Format(n.bytes), n.why)
		}
	}
	return nil
}
