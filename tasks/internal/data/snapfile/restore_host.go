//go:build !companion

package snapfile

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"

	etcdutl "go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// FromFile creates a data directory from the snapshot, as etcdutl does.
func FromFile(f dbcheck.Snapshot, c etcdutl.RestoreConfig) error {
	c.SnapshotPath = f.Path
	c.InitialMmapSize = uint64(f.Size) + 64<<20 // the default of 10 GiB fails if the address space is limited
	stop := onhost.KeepSyncing(func() error {
		if err := journal.SyncDir(filepath.Join(c.OutputDataDir, rawformat.DatabaseFile)); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	})
	err := etcdutl.NewV3(zap.NewNop()).Restore(c)
	return cmp.Or(err, stop())
}
