package v2data

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// openSnapshot returns the v2 store in the file of a raft snapshot, as JSON, and the index of
// its last entry.
func openSnapshot(raw []byte) (state []byte, index uint64, err error) {
	file := rawformat.ParseMessage(raw) // snappb.snapshot
	if file == nil || uint32(file[1].Number) != crc32.Checksum(file[2].Bytes, castagnoli) {
		return nil, 0, errors.New("the raft snapshot is damaged")
	}
	snapshot := rawformat.ParseMessage(file[2].Bytes) // raftpb.Snapshot
	return snapshot[1].Bytes, rawformat.ParseMessage(snapshot[2].Bytes)[2].Number, nil
}

// Directories of the v2 store.
const (
	clusterPrefix = "/0" // members and version of the cluster
	keysPrefix    = "/1" // the keys of users
	authPrefix    = "/2" // users and roles
)

// node is a key or a directory in the v2 store.
type node struct {
	Path       string
	Value      string
	ExpireTime time.Time        // zero without a TTL
	Children   map[string]*node // nil for a key
}

// parseStore returns the root directory of a store.
func parseStore(state []byte) (*node, error) {
	store := struct{ Root *node }{&node{}}
	if len(state) == 0 { // etcd 3.7 has no v2 store
		return store.Root, nil
	}
	err := json.Unmarshal(state, &store)
	return store.Root, err
}

// list returns what is in a directory, by name. Like etcd, it leaves out hidden names.
func (n *node) list() (below []*node) {
	for _, name := range slices.Sorted(maps.Keys(n.Children)) {
		if !strings.HasPrefix(name, "_") {
			below = append(below, n.Children[name])
		}
	}
	return below
}

// find returns what is at a path below a directory; an empty node if there is nothing.
func (n *node) find(path ...string) *node {
	for _, name := range path {
		if n = n.Children[name]; n == nil {
			return &node{}
		}
	}
	return n
}

// voters returns the IDs of the voters in the store.
func (n *node) voters() (map[string]bool, error) {
	voters := map[string]bool{}
	for _, m := range n.find(clusterPrefix[1:], "members").list() {
		attributes := m.Children["raftAttributes"]
		if attributes == nil || attributes.Children != nil {
			continue
		}
		var raft struct{ IsLearner bool }
		if err := json.Unmarshal([]byte(attributes.Value), &raft); err != nil {
			return nil, fmt.Errorf("%s: %w", attributes.Path, err)
		}
		if !raft.IsLearner {
			voters[path.Base(m.Path)] = true
		}
	}
	return voters, nil
}

// describe returns the content of a store, without what the WAL adds to Refused.
func (n *node) describe() Content {
	visible, users := n.userData()
	return Content{
		Keys:     n.find(keysPrefix[1:]).countKeys(time.Now()),
		Visible:  len(visible),
		Examples: visible[:min(len(visible), maxExamples)],
		Users:    len(users),
		Refused:  n.hasUserData(),
	}
}

// countKeys counts the keys below a directory that have not expired, including hidden ones.
func (n *node) countKeys(now time.Time) (count int) {
	for _, below := range n.Children {
		hasExpired := !below.ExpireTime.IsZero() && below.ExpireTime.Before(now)
		switch {
		case hasExpired:
		case below.Children == nil:
			count++
		default:
			count += below.countKeys(now)
		}
	}
	return count
}

// hasUserData reports whether 3.6 refuses the store (membership.IsMetaStoreOnly). The empty
// tree that is left of users and roles is accepted.
func (n *node) hasUserData() bool {
	keys, users := n.userData()
	return len(keys) > 0 || len(users) > 0
}

// userData returns the keys in the store, with empty directories, and its users and roles.
func (n *node) userData() (keys, users []string) {
	for _, top := range n.list() {
		switch top.Path {
		case clusterPrefix:
		case authPrefix:
			for _, kind := range top.list() {
				for _, entry := range kind.list() {
					users = append(users, strings.TrimPrefix(entry.Path, authPrefix+"/"))
				}
			}
		default:
			for _, below := range top.list() {
				keys = below.appendLeaves(keys)
			}
		}
	}
	return keys, users
}

func (n *node) appendLeaves(keys []string) []string {
	all := n.list()
	if len(all) == 0 {
		return append(keys, cmp.Or(strings.TrimPrefix(n.Path, keysPrefix), n.Path))
	}
	for _, below := range all {
		keys = below.appendLeaves(keys)
	}
	return keys
}
