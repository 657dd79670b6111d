//go:build !companion

package undo

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strconv"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v2store"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/scratch"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage"
	"github.com/etcdplay/etcdplay/tasks/internal/data/v2data"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/renewal"
	"github.com/etcdplay/etcdplay/tasks/internal/host/localdisk"
)

// Verbs lists the operations that rebuild old data on a host.
func Verbs() []onhost.Verb {
	return []onhost.Verb{onhost.Define(exportVerb, exportOldData), onhost.Define(importVerb, importOldData), onhost.Define(corruptVerb, readCorruptMembers)}
}

func readCorruptMembers(_ context.Context, root onhost.Root, database string) ([]string, error) {
	return renewal.ReadCorruptMembers(root.Path(database))
}

// exportOldData gives the two files their names only when both are complete.
func exportOldData(ctx context.Context, root onhost.Root, q rebuildRequest) (head exportHead, err error) {
	work, err := scratch.Replace(root.Path(q.Staging)) // it waits for an attempt that has outlived a killed etcdplay
	if err != nil {
		return head, err
	}
	defer func() { err = cmp.Or(err, work.Close()) }()
	if err := cmp.Or(removeIfExists(root.Path(q.Raft)), removeIfExists(root.Path(q.Database))); err != nil {
		return head, err
	}
	staged := q
	staged.Database, staged.Raft = path.Join(q.Staging, "db"), path.Join(q.Staging, "raft")
	if head, err = writeExport(ctx, root, staged); err != nil {
		return head, err
	}
	if err := localdisk.RenameDurably(root.Path(staged.Database), root.Path(q.Database)); err != nil {
		return head, err
	}
	return head, localdisk.RenameDurably(root.Path(staged.Raft), root.Path(q.Raft))
}

func removeIfExists(file string) error {
	if err := os.Remove(file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func writeExport(ctx context.Context, root onhost.Root, q rebuildRequest) (head exportHead, err error) {
	old, err := memberdata.Read(ctx, root, q.Old.request())
	if err != nil {
		return head, err
	}
	if old.Problem != "" || old.Outline == nil {
		return head, fmt.Errorf("the data in %s is damaged: %s", q.Old.Member, old.Problem)
	}
	replayed, err := salvage.ReplayHere(ctx, root, q.Old.Member, q.Old.WAL, q.Database)
	if err != nil {
		return head, err
	}
	if replayed.Revision >= q.RaiseTo || old.Index >= uint64(q.RaiseTo) {
		return head, fmt.Errorf("raise_to is %d, but the old data has reached revision %d and index %d", q.RaiseTo, replayed.Revision, old.Index)
	}
	clientURLs, err := renewal.ReadClientURLs(root.Path(q.Database))
	if err != nil {
		return head, err
	}
	members, err := convertMembers(old.Outline.Members, clientURLs)
	if err != nil {
		return head, err
	}
	store, err := v2data.ReadStore(ctx, root.Path(path.Join(q.Old.Member, "snap")), root.Path(q.Old.WAL))
	if err != nil {
		return head, err
	}
	s, err := makeRaftSnapshot(store, members, old.Observation, uint64(q.RaiseTo))
	if err != nil {
		return head, err
	}
	edits := q.Edits
	edits.Skip, edits.Index, edits.LeaseSeed = world.Skip{From: replayed.Revision, To: q.RaiseTo}, uint64(q.RaiseTo), strconv.FormatInt(q.RaiseTo, 10)
	head = exportHead{RaiseTo: q.RaiseTo}
	if head.SHA256, err = editExport(ctx, root.Path(q.Database), replayed.Size, edits, members, s.GetMetadata()); err != nil {
		return head, err
	}
	return head, writeRaftFile(root.Path(q.Raft), head, s)
}

// convertMembers keeps the client URLs. A member publishes them when it starts, but one that is down or lost does not.
func convertMembers(listed []memberdata.OutlineMember, clientURLs map[string][]string) (members []*membership.Member, err error) {
	for _, m := range listed {
		id, err := types.IDFromString(m.ID)
		if err != nil {
			return nil, err
		}
		members = append(members, &membership.Member{
			ID:       id,
			PeerURLs: m.PeerURLs, IsLearner: m.Learner,
			Name: m.Name, ClientURLs: clientURLs[m.ID],
		})
	}
	return members, nil
}

// makeRaftSnapshot puts the members into the v2 store, where etcd up to 3.5 reads them.
func makeRaftSnapshot(store v2store.Store, members []*membership.Member, old memberdata.Observation, index uint64) (*raftpb.Snapshot, error) {
	_, _ = store.Delete(membership.StoreMembersPrefix, true, true) // it is missing without an earlier raft snapshot
	keys, conf := map[string]string{}, &raftpb.ConfState{AutoLeave: new(false)}
	for _, m := range members {
		raft, _ := json.Marshal(m.RaftAttributes) // these have only texts
		own, _ := json.Marshal(m.Attributes)
		keys[path.Join(membership.MemberStoreKey(m.ID), "raftAttributes")] = string(raft)
		keys[membership.MemberAttributesStorePath(m.ID)] = string(own)
		if m.IsLearner {
			conf.Learners = append(conf.Learners, uint64(m.ID))
		} else {
			conf.Voters = append(conf.Voters, uint64(m.ID))
		}
	}
	for _, id := range old.Gone {
		isListed := keys[path.Join(membership.StoreMembersPrefix, id, "raftAttributes")] != "" // as after a restore by etcdctl 3.4
		if !isListed {
			keys["/0/removed_members/"+id] = ""
		}
	}
	if old.Version != "" {
		keys[membership.StoreClusterVersionKey()] = old.Version
	}
	for key, value := range keys {
		if _, err := store.Set(key, false, value, v2store.TTLOptionSet{}); err != nil {
			return nil, err
		}
	}
	data, err := store.SaveNoCopy()
	return &raftpb.Snapshot{Data: data, Metadata: &raftpb.SnapshotMetadata{Index: &index, Term: new(old.Term + 1), ConfState: conf}}, err
}

// editExport turns a snapshot into the database of a raft snapshot, and returns its SHA-256.
func editExport(ctx context.Context, file string, size int64, edits renewal.Edits, members []*membership.Member, at *raftpb.SnapshotMetadata) (string, error) {
	if err := os.Truncate(file, size-dbrows.SumSize); err != nil {
		return "", err
	}
	err := dbcheck.Edit(file, func(db *bbolt.DB) error {
		err := edits.Apply(db, func(tx *bbolt.Tx) error { return putRaftState(tx, members, at) })
		return errors.Join(err, db.View(func(tx *bbolt.Tx) error {
			size = tx.Size()
			return nil
		}))
	})
	if err != nil {
		return "", err
	}
	f, err := os.OpenFile(file, os.O_RDWR, 0)
	if err != nil {
		return "", err
	}
	defer f.Close() // Sync reports a failed write
	if err := errors.Join(f.Truncate(size), f.Sync()); err != nil {
		return "", err
	}
	sums, err := dbrows.ComputeSums(ctx, f, size)
	return sums.File, err
}

// putRaftState makes the database agree with the raft snapshot. etcd 3.4 stores neither a term nor the voters there.
func putRaftState(tx *bbolt.Tx, members []*membership.Member, at *raftpb.SnapshotMetadata) error {
	var entries []renewal.Entry
	for _, m := range members {
		text, _ := json.Marshal(m) // it has only texts and numbers
		entries = append(entries, renewal.Entry{Name: []byte(m.ID.String()), Value: text})
	}
	voters, _ := json.Marshal(at.GetConfState()) // it has only numbers
	meta, err := tx.Bucket([]byte(dbrows.MetaBucket)), renewal.ReplaceBucket(tx, dbrows.MemberBucket, entries)
	for name, value := range map[string][]byte{"term": dbrows.EncodeNumber(at.GetTerm()), "confState": voters} {
		if meta.Get([]byte(name)) != nil {
			err = errors.Join(err, meta.Put([]byte(name), value))
		}
	}
	return err
}

func writeRaftFile(file string, head exportHead, s *raftpb.Snapshot) error {
	line, _ := json.Marshal(head) // it has only a text and a number
	content, err := proto.MarshalOptions{}.MarshalAppend(append(line, '\n'), s)
	if err != nil {
		return err
	}
	return journal.ReplaceFile(file, content)
}
