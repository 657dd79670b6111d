//go:build !companion

package renewal

import (
	"encoding/json"
	"errors"
	"path"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v2store"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// Membership is the cluster at the raft snapshot from which edited data continues. etcd has it in two places, which must
// agree: up to 3.5 it reads the v2 store of the raft snapshot, and later the database.
type Membership struct {
	Members     []*membership.Member
	Removed     []string // hex IDs. etcd tells a member with such an ID to exit
	Version     string   // of the cluster; "" if it is not known
	Term, Index uint64
}

// listRemoved leaves out an ID that a restore by etcdctl 3.4 has given to a member again.
func (c Membership) listRemoved() []string {
	return lists.Without(c.Removed, lists.Map(c.Members, func(m *membership.Member) string { return m.ID.String() })...)
}

func (c Membership) describeVoters() *raftpb.ConfState {
	conf := &raftpb.ConfState{AutoLeave: new(false)}
	for _, m := range c.Members {
		if m.IsLearner {
			conf.Learners = append(conf.Learners, uint64(m.ID))
		} else {
			conf.Voters = append(conf.Voters, uint64(m.ID))
		}
	}
	return conf
}

// MakeSnapshot returns the raft snapshot with a v2 store, whose members it replaces.
func (c Membership) MakeSnapshot(store v2store.Store) (*raftpb.Snapshot, error) {
	_, _ = store.Delete(membership.StoreMembersPrefix, true, true) // it is missing without an earlier raft snapshot
	keys := map[string]string{}
	for _, m := range c.Members {
		raft, _ := json.Marshal(m.RaftAttributes) // these have only texts
		own, _ := json.Marshal(m.Attributes)
		keys[path.Join(membership.MemberStoreKey(m.ID), "raftAttributes")] = string(raft)
		keys[membership.MemberAttributesStorePath(m.ID)] = string(own)
	}
	for _, id := range c.listRemoved() {
		keys["/0/removed_members/"+id] = ""
	}
	if c.Version != "" {
		keys[membership.StoreClusterVersionKey()] = c.Version
	}
	for key, value := range keys {
		if _, err := store.Set(key, false, value, v2store.TTLOptionSet{}); err != nil {
			return nil, err
		}
	}
	data, err := store.SaveNoCopy()
	return &raftpb.Snapshot{Data: data, Metadata: &raftpb.SnapshotMetadata{Index: &c.Index, Term: &c.Term, ConfState: c.describeVoters()}}, err
}

// Store makes the database agree with the raft snapshot. etcd 3.4 stores neither a term nor the voters there.
func (c Membership) Store(tx *bbolt.Tx) error {
	members := lists.Map(c.Members, func(m *membership.Member) Entry {
		text, _ := json.Marshal(m) // it has only texts and numbers
		return Entry{Name: []byte(m.ID.String()), Value: text}
	})
	removed := lists.Map(c.listRemoved(), func(id string) Entry { return Entry{Name: []byte(id), Value: []byte("removed")} })
	err := errors.Join(ReplaceBucket(tx, dbrows.MemberBucket, members), ReplaceBucket(tx, dbrows.RemovedBucket, removed))
	voters, _ := json.Marshal(c.describeVoters()) // it has only numbers
	meta := tx.Bucket([]byte(dbrows.MetaBucket))
	for name, value := range map[string][]byte{"term": dbrows.EncodeNumber(c.Term), "confState": voters} {
		if meta.Get([]byte(name)) != nil {
			err = errors.Join(err, meta.Put([]byte(name), value))
		}
	}
	return err
}
