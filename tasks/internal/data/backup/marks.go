package backup

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
)

// Mark says that a destination has received a chain from a revision on, and that retention has deleted nothing after
// that revision. The segments alone cannot tell a loss from an earlier retention with a shorter window. A recorder writes
// the mark, and retention moves it. It is a file beside the backups, so that it outlives the folder of the segments.
type Mark struct {
	clusterID, chain string
	After            int64
	From             time.Time
}

const MarkText = "The verification of backups expects the segments of the chain in this file's name.\n"

var markForm = lazyregexp.New(`^recording_([0-9a-f]+)_([0-9a-f]{8})_(\d+)_(\d{8}T\d{6}Z)$`)

// File returns the mark's name in its destination.
func (m Mark) File(cluster string) string {
	return fmt.Sprintf("%s/recording_%s_%s_%d_%s", cluster, m.clusterID, m.chain, m.After, m.From.UTC().Format(engine.IDTime))
}

func (m Mark) IsOf(c segment.Chain) bool { return m.clusterID == c.ClusterID && m.chain == c.ID }

// ListMarks returns the marks of a cluster. A recording may have none.
func ListMarks(ctx context.Context, r store.Reader, cluster string) (marks []Mark, err error) {
	files, err := r.List(ctx, cluster+"/recording_")
	for _, f := range files {
		parts := markForm.FindStringSubmatch(path.Base(f.Name))
		if parts == nil {
			continue
		}
		m := Mark{clusterID: parts[1], chain: parts[2]}
		m.After, _ = strconv.ParseInt(parts[3], 10, 64) // the comparison below finds an error
		m.From, _ = time.Parse(engine.IDTime, parts[4])
		if m.File(cluster) == f.Name {
			marks = append(marks, m)
		}
	}
	return marks, err
}

// MarkChain writes the mark for the chain of a stored segment, unless the chain has one.
func MarkChain(ctx context.Context, w store.Writer, cluster string, n segment.Name) error {
	marks, err := ListMarks(ctx, w, cluster)
	if err != nil || slices.ContainsFunc(marks, func(m Mark) bool { return m.IsOf(n.Chain) }) {
		return err
	}
	return WriteBytes(ctx, w, Mark{n.ClusterID, n.ID, n.After, n.From}.File(cluster), []byte(MarkText))
}
