//go:build !companion

package memberdata

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"path"
	"slices"
	"strconv"

	"go.etcd.io/etcd/server/v3/etcdserver/api/snap"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// etcd 3.5.1 to 3.5.19 store neither a promotion nor new peer URLs in the database (etcd#19563), and the
// mark of a learner can outlast an upgrade. Up to 3.5, etcd starts with the members in raft's snapshot,
// and repeats the changes in its log. Later releases start with those in the database.

// memberList has members by their ID.
type memberList map[string]OutlineMember

// memberChange is an entry of the log that changes the members, unless etcd refuses it.
type memberChange struct {
	OutlineMember
	IsPromote bool `json:"isPromote"`
	kind      raftpb.ConfChangeType
	index     uint64
}

// noteName reads the request of API 2 by which a member up to 3.5 publishes its name. The database may lack
// that too, and a voter without a name counts as one that has never served.
func (l *raftLog) noteName(request []byte) {
	const pathField, valField = 3, 4
	if key, ok := bytes.CutPrefix(dbcheck.FieldOf(request, pathField), []byte("/0/members/")); ok {
		var m OutlineMember
		if json.Unmarshal(dbcheck.FieldOf(request, valField), &m) == nil {
			l.names[path.Dir(string(key))] = m.Name
		}
	}
}

// listChanges returns the changes of members up to an index.
func (l raftLog) listChanges(last uint64) (all []memberChange) {
	for _, e := range l.entries {
		if data := l.changes[e]; data != nil && e.index <= last {
			var raw raftpb.ConfChange
			if proto.Unmarshal(data, &raw) != nil {
				continue
			}
			c := memberChange{kind: raw.GetType(), index: e.index}
			_ = json.Unmarshal(raw.GetContext(), &c) // a removal has none
			c.ID = strconv.FormatUint(raw.GetNodeId(), 16)
			all = append(all, c)
		}
	}
	return all
}

// apply makes a change, unless etcd's ValidateConfigurationChange refuses its ID or its URLs.
func (all memberList) apply(c memberChange) {
	for id, other := range all {
		if id != c.ID && slices.ContainsFunc(c.PeerURLs, func(u string) bool { return slices.Contains(other.PeerURLs, u) }) {
			return
		}
	}
	m, listed := all[c.ID]
	updates := c.kind == raftpb.ConfChangeUpdateNode
	switch {
	case c.kind == raftpb.ConfChangeRemoveNode:
		delete(all, c.ID)
	case listed && updates:
		m.PeerURLs = c.PeerURLs
		all[c.ID] = m
	case listed && c.IsPromote:
		m.Learner = false
		all[c.ID] = m
	case !listed && !updates && !c.IsPromote:
		all[c.ID] = c.OutlineMember
	}
}

// listMembers returns the members after all committed changes, sorted by ID. end is the last index of the log.
func (l raftLog) listMembers(db *Outline, snapDir string, end uint64) (members []OutlineMember) {
	stored := memberList{}
	for _, m := range db.Members {
		stored[m.ID] = m
	}
	all, after := maps.Clone(stored), db.Applied
	if db.minor() < 6 && end >= db.Applied {
		if first := l.readSnapMembers(snapDir); len(first) > 0 || l.from.GetIndex() == 0 {
			all, after = first, l.from.GetIndex()
		}
	}
	// A voter never becomes a learner again, so a promotion counts however old it is.
	for _, id := range l.from.GetConfState().GetVoters() {
		all.apply(memberChange{ID: strconv.FormatUint(id, 16), IsPromote: true})
	}
	for _, c := range l.listChanges(max(l.commit, db.Applied)) {
		// The limit of learners is a setting, so only the database shows that one was refused.
		absent := c.Learner && c.index <= db.Applied && stored[c.ID].ID == ""
		if c.IsPromote || (c.index > after && !absent) {
			all.apply(c)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(all)) {
		m := all[id]
		m.Name = cmp.Or(stored[id].Name, l.names[id], m.Name)
		members = append(members, m)
	}
	return members
}

// startsWith reports whether raft would start with these voters and learners. With those of an
// earlier time, it could elect a leader without a quorum of the present ones.
func (l raftLog) startsWith(members []OutlineMember) bool {
	all, state := memberList{}, l.from.GetConfState()
	for _, id := range slices.Concat(state.GetVoters(), state.GetLearners()) {
		all[strconv.FormatUint(id, 16)] = OutlineMember{Learner: slices.Contains(state.GetLearners(), id)}
	}
	for _, c := range l.listChanges(l.commit) {
		all.apply(c)
	}
	return len(all) == len(members) && !slices.ContainsFunc(members, func(m OutlineMember) bool {
		own, listed := all[m.ID]
		return !listed || own.Learner != m.Learner
	})
}

// storeNode is a key or a directory of the store in a raft snapshot.
type storeNode struct {
	Value    string
	Children map[string]storeNode
}

// readSnapMembers returns the members in the snapshot at which the log begins; none if it cannot be read.
func (l raftLog) readSnapMembers(dir string) memberList {
	all := memberList{}
	var store struct{ Root storeNode }
	s, err := snap.Read(zap.NewNop(), rawformat.RaftSnapshotFile(dir, l.from.GetTerm(), l.from.GetIndex()))
	if err != nil || json.Unmarshal(s.GetData(), &store) != nil {
		return all
	}
	for id, node := range store.Root.Children["0"].Children["members"].Children {
		m := OutlineMember{ID: id}
		for _, attributes := range node.Children {
			if json.Unmarshal([]byte(attributes.Value), &m) != nil {
				return memberList{}
			}
		}
		all[id] = m
	}
	return all
}

// minor returns the 6 of the cluster version 3.6.0; 0 if it is not known.
func (o *Outline) minor() int {
	if o == nil {
		return 0
	}
	if n := releases.Numbers(o.Version); n != nil { // a new cluster has no version
		return n[1]
	}
	return 0
}
