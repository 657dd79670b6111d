//go:build !companion

package restore

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/format/renewal"
)

// completeEdits returns the edits for the restored database whose revision is in the marker.
func (q restoreRequest) completeEdits(m provenance.Marker) renewal.Edits {
	e := q.Edits
	if !e.IsZero() && m.RevisionBump > 0 {
		e.Skip = world.Skip{From: m.Revision - m.RevisionBump, To: m.Revision}
	}
	return e
}

func (q restoreRequest) raiseWAL(root onhost.Root) error {
	return q.Edits.RaiseWAL(rawformat.DefaultDirs(root.Path(q.Staging)).SnapDir(), root.Path(q.log()))
}

// digest returns Marker.Digest for a new data directory.
func (q restoreRequest) digest(ctx context.Context, dir string) (string, error) {
	if !q.Digests {
		return "", nil
	}
	database := filepath.Join(dir, rawformat.DatabaseFile)
	rows, err := dbrows.SumFile(ctx, database)
	if err != nil || q.Edits.IsZero() {
		return rows, err
	}
	edited, err := renewal.Sum(database)
	return fmt.Sprintf("%s:%08x", rows, edited), err
}
