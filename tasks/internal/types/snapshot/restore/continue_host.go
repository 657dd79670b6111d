//go:build !companion

package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"syscall"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/scratch"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/data/v2data"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/format/renewal"
)

// A restore that continues a member's cluster does what etcd's force-new-cluster does, on a copy. The order matters:
//
//  1. It applies the whole WAL, also beyond its commit index. etcd's flag would drop these entries.
//  2. It edits the database.
//  3. It writes a raft snapshot and a new WAL, above the old index and term. So a member that joins gets the edited
//     database, and never the old entries.

// continueOnHost is restoreOnHost for a request with Old. It only reads the old data.
func continueOnHost(ctx context.Context, root onhost.Root, q restoreRequest) (m provenance.Marker, err error) {
	unlock, err := lockDirectory(filepath.Dir(root.Path(q.Staging))) // an attempt outlives a killed etcdplay
	if err != nil {
		return q.Marker, err
	}
	defer unlock()
	if err := q.discard(root); err != nil {
		return q.Marker, err
	}
	if m, err = q.writeContinued(ctx, root); err != nil {
		return m, errors.Join(err, q.discard(root))
	}
	return m, q.seal(root, m)
}

func (q restoreRequest) writeContinued(ctx context.Context, root onhost.Root) (m provenance.Marker, err error) {
	m = q.Marker
	old, err := q.readOld(ctx, root)
	if err != nil {
		return m, err
	}
	owner, cluster, err := q.describeContinued(old)
	if err != nil {
		return m, err
	}
	dirs := rawformat.DefaultDirs(root.Path(q.Staging))
	if err := os.MkdirAll(dirs.SnapDir(), 0o700); err != nil {
		return m, err
	}
	hasWAL := old.AsCopy("").CanReplay()
	err = q.copyAndReplay(ctx, root, old, hasWAL, func(db *bbolt.DB) error {
		revisions, err := dbrows.ReadFileRevisions(db.Path())
		m.Revision = revisions.Last + m.RevisionBump
		if err := cmp.Or(err, checkBump(&m, q.LastRevision)); err != nil {
			return err
		}
		return q.completeEdits(m).Apply(db, cluster.Store)
	})
	if err != nil {
		return m, err
	}
	store, damage := v2data.ReadStore(ctx, root.Path(q.Old.SnapDir()), root.Path(q.Old.WAL))
	if damage != nil && hasWAL { // otherwise the swap asks about the v2 keys
		return m, damage
	}
	s, err := cluster.MakeSnapshot(store)
	if err != nil {
		return m, err
	}
	return m, renewal.CreateWAL(dirs.SnapDir(), root.Path(q.log()), owner, s)
}

// readOld refuses data that cannot be continued. The plan has checked its pages.
func (q restoreRequest) readOld(ctx context.Context, root onhost.Root) (memberdata.Observation, error) {
	old, err := memberdata.Read(ctx, root, memberdata.Request{DataDir: q.Old.Data, WALDir: q.Old.WAL, SkipPages: true})
	switch {
	case err != nil:
	case old.Locked:
		err = fmt.Errorf("etcd is running on %s. Stop it first", q.Old.Data)
	case !old.Whole || old.Outline == nil:
		err = fmt.Errorf("the database in %s cannot be used: %s", q.Old.Data, cmp.Or(old.Problem, "it is missing"))
	case slices.Contains(old.Outline.Corrupt, old.Member) && !q.EvenIfCorrupt:
		err = fmt.Errorf("etcd has raised the alarm CORRUPT for the data in %s. Name another survivor, restore a backup, "+
			"or keep this data with --var even_if_alarm=true", q.Old.Data)
	case max(old.Index, old.Applied) >= q.Edits.Index:
		err = fmt.Errorf("raft_index is %d, but the old data has reached index %d", q.Edits.Index, max(old.Index, old.Applied))
	default:
		err = snapfile.CheckServerFits(old.Version, q.ServerVersion)
	}
	return old.Observation, err
}

// describeContinued returns the head of the new WAL, and the cluster with its only member. That has a new ID, so that
// a member that the old data never knew of cannot take it over.
func (q restoreRequest) describeContinued(old memberdata.Observation) (owner []byte, c renewal.Membership, err error) {
	member, memberErr := types.IDFromString(q.Marker.MemberID)
	cluster, clusterErr := types.IDFromString(q.Marker.ClusterID)
	if err := cmp.Or(memberErr, clusterErr); err != nil {
		return nil, c, err
	}
	listed := lists.Map(old.Outline.Members, func(m memberdata.OutlineMember) string { return m.ID })
	c = renewal.Membership{
		Members: []*membership.Member{{ID: member, Name: q.Marker.Name, PeerURLs: q.Marker.PeerURLs}},
		Removed: lists.Union(q.Former, old.ListMemberIDs(), listed),
		Version: old.Version, Term: old.Term + 1, Index: q.Edits.Index,
	}
	owner, err = proto.Marshal(&etcdserverpb.Metadata{NodeID: new(uint64(member)), ClusterID: new(uint64(cluster))})
	return owner, c, err
}

// copyAndReplay writes the new database.
func (q restoreRequest) copyAndReplay(ctx context.Context, root onhost.Root, old memberdata.Observation, hasWAL bool, edit func(*bbolt.DB) error) (err error) {
	from, database := q.Old.Database(), filepath.Join(root.Path(q.Staging), rawformat.DatabaseFile)
	var walDir string
	if hasWAL {
		walDir = root.Path(q.Old.WAL)
	}
	if hasWAL && old.Applied < old.Snap { // as etcd does at its start
		from = rawformat.ReceivedFile(q.Old.SnapDir(), old.Snap)
	}
	source, err := os.OpenFile(root.Path(from), os.O_RDONLY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer source.Close() // which ends the lock
	if err := syscall.Flock(int(source.Fd()), syscall.LOCK_SH|syscall.LOCK_NB); err != nil {
		return fmt.Errorf("%s is in use: %w", from, err)
	}
	copied, err := os.OpenFile(database, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	stop := onhost.KeepSyncing(copied.Sync)
	defer func() { err = cmp.Or(err, stop(), copied.Close()) }()
	if _, err := io.Copy(copied, source); err != nil {
		return fmt.Errorf("copying %s: %w", from, err)
	}
	work, err := scratch.Create(root.Path(path.Join(q.Staging, "replay")))
	if err != nil {
		return err
	}
	return cmp.Or(salvage.ApplyWAL(ctx, database, walDir, work.Path, edit), work.Close())
}
