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
	cluster := renewal.Membership{Members: members, Removed: old.Gone, Version: old.Version, Term: old.Term + 1, Index: uint64(q.RaiseTo)}
	s, err := cluster.MakeSnapshot(store)
	if err != nil {
		return head, err
	}
	edits := q.Edits
	edits.Skip, edits.Index, edits.LeaseSeed = world.Skip{From: replayed.Revision, To: q.RaiseTo}, uint64(q.RaiseTo), strconv.FormatInt(q.RaiseTo, 10)
	head = exportHead{RaiseTo: q.RaiseTo}
	if head.SHA256, err = editExport(ctx, root.Path(q.Database), replayed.Size, edits, cluster); err != nil {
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

// editExport turns a snapshot into the database of a raft snapshot, and returns its SHA-256.
func editExport(ctx context.Context, file string, size int64, edits renewal.Edits, cluster renewal.Membership) (string, error) {
	if err := os.Truncate(file, size-dbrows.SumSize); err != nil {
		return "", err
	}
	err := dbcheck.Edit(file, func(db *bbolt.DB) error {
		err := edits.Apply(db, cluster.Store)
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

func writeRaftFile(file string, head exportHead, s *raftpb.Snapshot) error {
	line, _ := json.Marshal(head) // it has only a text and a number
	content, err := proto.MarshalOptions{}.MarshalAppend(append(line, '\n'), s)
	if err != nil {
		return err
	}
	return journal.ReplaceFile(file, content)
}
