//go:build !companion

package renewal

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"go.etcd.io/etcd/server/v3/etcdserver/api/snap"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// A member with edited data has to begin at a raft snapshot above all old entries. A member that replays older entries,
// or gets them from the leader, would miss the edits and diverge.

// RaiseWAL replaces the WAL and the raft snapshot that etcdutl has written by ones that begin at Index.
func (e Edits) RaiseWAL(snapDir, walDir string) error {
	if e.Index == 0 {
		return nil
	}
	s, err := snap.New(zap.NewNop(), snapDir).Load()
	if err != nil {
		return err
	}
	old, owner, _, err := openWAL(walDir)
	if err != nil {
		return err
	}
	former := rawformat.RaftSnapshotFile(snapDir, s.GetMetadata().GetTerm(), s.GetMetadata().GetIndex())
	if err := errors.Join(old.Close(), os.RemoveAll(walDir), os.Remove(former)); err != nil {
		return err
	}
	s.Metadata.Index = new(e.Index)
	return CreateWAL(snapDir, walDir, owner, s)
}

// CreateWAL writes a raft snapshot, and a new WAL that begins there. owner has the IDs of the member and the cluster.
func CreateWAL(snapDir, walDir string, owner []byte, s *raftpb.Snapshot) error {
	w, err := wal.Create(zap.NewNop(), walDir, owner)
	if err != nil {
		return err
	}
	return errors.Join(saveSnapshot(w, &raftpb.HardState{}, snapDir, s), w.Close())
}

// AppendSnapshot makes a stopped member continue at a raft snapshot, as if its leader had sent that. The database of the
// snapshot has to be on disk already, as rawformat.ReceivedFile. The last write to the WAL switches the member over.
// Earlier received files are then removed, as etcd does.
func AppendSnapshot(snapDir, walDir string, s *raftpb.Snapshot) error {
	w, _, state, err := openWAL(walDir)
	if err != nil {
		return err
	}
	if err := errors.Join(saveSnapshot(w, state, snapDir, s), w.Close()); err != nil {
		return err
	}
	return snap.New(zap.NewNop(), snapDir).ReleaseSnapDBs(s)
}

// openWAL opens a WAL for appending. owner has the IDs of the member and the cluster.
func openWAL(dir string) (w *wal.WAL, owner []byte, state *raftpb.HardState, err error) {
	begins, err := wal.ValidSnapshotEntries(zap.NewNop(), dir)
	if err != nil || len(begins) == 0 {
		return nil, nil, nil, fmt.Errorf("reading the WAL in %s: %w", dir, cmp.Or(err, wal.ErrSnapshotNotFound))
	}
	if w, err = wal.Open(zap.NewNop(), dir, begins[len(begins)-1]); err != nil {
		return nil, nil, nil, err
	}
	if owner, state, _, err = w.ReadAll(); err != nil {
		return nil, nil, nil, errors.Join(fmt.Errorf("reading the WAL in %s: %w", dir, err), w.Close())
	}
	return w, owner, state, nil
}

// saveSnapshot writes in etcd's order. etcd ignores the snapshot until the state calls its index committed.
func saveSnapshot(w *wal.WAL, before *raftpb.HardState, snapDir string, s *raftpb.Snapshot) error {
	if err := snap.New(zap.NewNop(), snapDir).SaveSnap(s); err != nil {
		return err
	}
	at := s.GetMetadata()
	if err := w.SaveSnapshot(&walpb.Snapshot{Index: at.Index, Term: at.Term, ConfState: at.ConfState}); err != nil {
		return err
	}
	state := &raftpb.HardState{Term: at.Term, Commit: at.Index}
	if before.GetTerm() >= at.GetTerm() { // a member must not forget its vote
		state.Term, state.Vote = before.Term, before.Vote
	}
	return cmp.Or(w.Save(state, nil), w.Sync())
}
