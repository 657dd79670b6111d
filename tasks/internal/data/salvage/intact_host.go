//go:build !companion

package salvage

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"go.etcd.io/bbolt"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/scratch"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/assemble"
)

// ReplayHere writes a snapshot of intact data with all of its WAL, within a verb on the host that has the data. dir is
// a data directory or its directory member. The snapshot keeps the alarms, and replaces the file at to.
func ReplayHere(ctx context.Context, root onhost.Root, dir, walDir, to string) (r Report, err error) {
	found, err := listFiles(ctx, root, listRequest{dir, walDir})
	if err != nil {
		return r, err
	}
	if found.IsInUse {
		return r, fmt.Errorf("%s: %w", dir, ErrInUse)
	}
	work, err := scratch.New(filepath.Dir(root.Path(to)), "replay")
	if err != nil {
		return r, err
	}
	defer func() { err = cmp.Or(err, work.Close()) }()
	q := assemble.Request{IsIntact: true, Scratch: work.Path, To: filepath.Join(work.Path, "replayed.db")}
	for _, f := range found.Files {
		f.addTo(&q, root.Path(f.Path))
	}
	if r, err = assemble.Run(ctx, root, q); err != nil {
		return r, err
	}
	if !r.Complete {
		return r, fmt.Errorf("the data in %s is damaged: %s", dir, strings.Join(r.Problems, "; "))
	}
	return r, os.Rename(q.To, root.Path(to))
}

// ApplyWAL is assemble.Apply with the files in a directory of this machine. walDir is "" if there is no WAL.
func ApplyWAL(ctx context.Context, database, walDir, scratch string, finish func(*bbolt.DB) error) error {
	var wal listing
	if walDir != "" {
		if err := wal.add("", walDir, dataFile.isWAL); err != nil {
			return err
		}
	}
	return assemble.Apply(ctx, database, lists.Map(wal.Files, func(f dataFile) string { return f.Path }), scratch, finish)
}
