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
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/backup/store"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// mark says that a destination has received a chain from a revision on, and that retention has deleted nothing after
// that revision. The segments alone cannot tell a loss from an earlier retention with a shorter window. A recorder writes
// the mark, and retention moves it. It is a file beside the backups, so that it outlives the folder of the segments.
type mark struct {
	clusterID, chain string
	after            int64
	from             time.Time
}

const markText = "The verification of backups expects the segments of the chain in this file's name.\n"

var markForm = lazyregexp.New(`^recording_([0-9a-f]+)_([0-9a-f]{8})_(\d+)_(\d{8}T\d{6}Z)$`)

// file returns the mark's name in its destination.
func (m mark) file(cluster string) string {
	return fmt.Sprintf("%s/recording_%s_%s_%d_%s", cluster, m.clusterID, m.chain, m.after, m.from.UTC().Format(engine.IDTime))
}

func (m mark) isOf(c segment.Chain) bool { return m.clusterID == c.ClusterID && m.chain == c.ID }

// listMarks returns the marks of a cluster. A recording may have none.
func listMarks(ctx context.Context, r store.Reader, cluster string) (marks []mark, err error) {
	files, err := r.List(ctx, cluster+"/recording_")
	for _, f := range files {
		parts := markForm.FindStringSubmatch(path.Base(f.Name))
		if parts == nil {
			continue
		}
		m := mark{clusterID: parts[1], chain: parts[2]}
		m.after, _ = strconv.ParseInt(parts[3], 10, 64) // the comparison below finds an error
		m.from, _ = time.Parse(engine.IDTime, parts[4])
		if m.file(cluster) == f.Name {
			marks = append(marks, m)
		}
	}
	return marks, err
}

// markChain writes the mark for the chain of a stored segment, unless the chain has one.
func markChain(ctx context.Context, w store.Writer, cluster string, n segment.Name) error {
	marks, err := listMarks(ctx, w, cluster)
	if err != nil || slices.ContainsFunc(marks, func(m mark) bool { return m.isOf(n.Chain) }) {
		return err
	}
	return writeBytes(ctx, w, mark{n.ClusterID, n.ID, n.After, n.From}.file(cluster), []byte(markText))
}

// liftMarks removes the marks that expect some of the expired segments, and returns those to write after the deletion.
// In that order, retention needs no free space, and an interruption does not look like a loss.
func liftMarks(ctx context.Context, w store.Writer, cluster string, all, expired []segment.Name) (moved []mark, _ error) {
	marks, err := listMarks(ctx, w, cluster)
	if err != nil {
		return nil, err
	}
	for _, m := range marks {
		isOwn := func(n segment.Name) bool { return m.isOf(n.Chain) }
		own := lists.Filter(expired, isOwn)
		next := m
		for _, n := range own {
			if n.Last > next.after {
				next.after, next.from = n.Last, n.Until
			}
		}
		endsChain := len(own) > 0 && len(own) == lists.Count(all, isOwn)
		if next.after == m.after && !endsChain {
			continue
		}
		if err := w.Remove(ctx, m.file(cluster)); err != nil {
			return nil, err
		}
		if !endsChain {
			moved = append(moved, next)
		}
	}
	return moved, nil
}
