package upgrade

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/ondisk"
	"github.com/etcdplay/etcdplay/tasks/onhost"
)

// api2 is what a member has of API 2. Until 3.5, its store also has the member list that counts.
type api2 struct {
	voters map[string]bool // the IDs of the voters in the newest raft snapshot
	userDataAnswer
}

// readAPI2 reads the newest raft snapshot, and the log after it, of a running member. Only if
// either may have data of users, the files are read by this program on the host, which may have
// to be sent there.
func readAPI2(ctx context.Context, r conn.Reader, d dataDir, say func(format string, args ...any)) (found api2, err error) {
	newest := d.newestSnapshot()
	var inLog loggedKinds
	var logErr error
	var log sync.WaitGroup
	log.Go(func() { inLog, logErr = findRequests(ctx, r, segmentsFrom(d.segments, newest.index), newest.index) })
	large, err := found.readSnapshot(ctx, r, newest.path)
	log.Wait()
	if err = cmp.Or(err, logErr); err != nil || !inLog.users && !large && !found.Refused {
		return found, err
	}
	t, err := onhost.Find(ctx, r)
	if err != nil {
		return found, err
	}
	say("reading the v2 API data in %s", d.dir)
	err = t.Ask(ctx, r, userDataVerb, userDataRequest{Snapshots: d.snapshotDir(), Log: d.log}, &found.userDataAnswer)
	return found, err
}

const userDataVerb = "api2-data"

type userDataRequest struct {
	Snapshots string `json:"snapshots"` // the directory of the raft snapshots
	Log       string `json:"log"`
}

type userDataAnswer struct {
	// Keys are those that would still be there with the next raft snapshot, such as /a/b; the
	// first maxKeys of them, by name.
	Keys  []string `json:"keys"`
	Count int      `json:"count"`
	Users int      `json:"users"` // the users and roles of API 2
	// Refused reports that the newest raft snapshot, or the log after it, has something of API 2
	// that makes 3.6 end at its start.
	Refused bool `json:"refused"`
}

const maxKeys = 5

// readSnapshot reads a raft snapshot; "" means that there is none. One that is too large to be
// read from here has more than members.
func (found *api2) readSnapshot(ctx context.Context, r conn.Reader, file string) (large bool, err error) {
	if file == "" {
		return false, nil
	}
	raw, err := r.ReadFile(ctx, file)
	if errors.Is(err, conn.ErrTooBig) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	state, _, err := openSnapshot(raw)
	var tree *node
	if err == nil {
		tree, err = parseStore(state)
	}
	if err == nil {
		found.Refused = tree.hasUserData()
		found.voters, err = tree.voters()
	}
	if err != nil {
		return false, fmt.Errorf("%s: %w", file, err)
	}
	return false, nil
}

// snapshotFile is a raft snapshot, TERM-INDEX.snap.
type snapshotFile struct {
	path        string
	term, index uint64
}

func parseSnapshotName(file string) (f snapshotFile, ok bool) {
	name, ok := strings.CutSuffix(path.Base(file), ".snap")
	term, index, both := strings.Cut(name, "-")
	f.path = file
	var errs [2]error
	f.term, errs[0] = strconv.ParseUint(term, 16, 64)
	f.index, errs[1] = strconv.ParseUint(index, 16, 64)
	return f, ok && both && errs[0] == nil && errs[1] == nil
}

// newestSnapshot returns the newest raft snapshot; one without a path if there is none.
func (d dataDir) newestSnapshot() (newest snapshotFile) {
	for _, name := range d.snapshots {
		if f, ok := parseSnapshotName(name); ok && f.index >= newest.index {
			newest = f
		}
	}
	return newest
}

// segmentsFrom returns the files of a log that have its entries from an index on. Their names are
// NUMBER-INDEX.wal, with the index of the first entry.
func segmentsFrom(names []string, index uint64) (files []string) {
	for _, name := range slices.Sorted(slices.Values(names)) {
		base, isSegment := strings.CutSuffix(path.Base(name), ".wal")
		_, first, ok := strings.Cut(base, "-")
		n, err := strconv.ParseUint(first, 16, 64)
		switch {
		case !isSegment || !ok || err != nil:
			continue
		case n <= index:
			files = nil // all before it are older
		}
		files = append(files, name)
	}
	return files
}

// requestScript prints what may be requests of API 2 in the log, each from the index of its entry
// to the begin of its path. A request has its method, 0x1a, the length of its path, and the path.
const requestScript = `entry=$(printf '\030.\{1,9\}".\{4,40\}')
LC_ALL=C grep -haoz -e "$entry$(printf 'PUT\032.\{1,2\}/.')" -e "$entry$(printf 'POST\032')" \
-e "$entry$(printf 'DELETE\032')" -e "$entry$(printf 'QGET\032')" -e "$entry$(printf 'SYNC\032')" "$@"`

// loggedKinds says which requests of API 2 a log may have. Other data can look like one.
type loggedKinds struct {
	any   bool // also those with which members until 3.5 write their names and the version of the cluster
	users bool // others, which 3.6 refuses
}

// findRequests searches files of a log for requests of API 2 after an index.
func findRequests(ctx context.Context, r conn.Reader, files []string, after uint64) (found loggedKinds, err error) {
	if len(files) == 0 {
		return found, errors.New("there is no WAL")
	}
	argv := []string{"sh", "-c", requestScript, "sh"}
	for _, f := range files {
		argv = append(argv, "."+f) // a host's root can be a folder of this machine
	}
	result, err := r.Query(ctx, conn.Command{Argv: argv})
	if err != nil {
		return found, err
	}
	if result.ExitCode > 1 || result.Truncated {
		return loggedKinds{true, true}, nil // etcd may just have removed a file
	}
	for text := range bytes.SplitSeq(result.Stdout, []byte{0}) {
		if index, ok := entryIndex(text); ok && index > after {
			found.any = true
			found.users = found.users || !bytes.Contains(text, []byte("PUT\x1a")) || !bytes.HasSuffix(text, []byte(clusterPrefix))
		}
	}
	return found, nil
}

// entryIndex returns the index in the text of an entry: it is between 0x18 and a quotation mark.
func entryIndex(text []byte) (index uint64, ok bool) {
	for i, c := range text {
		if c != 0x18 {
			continue
		}
		if index, n := protowire.ConsumeVarint(text[i+1:]); n > 0 && i+1+n < len(text) && text[i+1+n] == '"' {
			return index, true
		}
	}
	return 0, false
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// openSnapshot returns the store of API 2 in the file of a raft snapshot, as JSON, and the index of
// its last entry.
func openSnapshot(raw []byte) (state []byte, index uint64, err error) {
	file := ondisk.ParseMessage(raw) // snappb.snapshot
	if file == nil || uint32(file[1].Number) != crc32.Checksum(file[2].Bytes, castagnoli) {
		return nil, 0, errors.New("the raft snapshot is damaged")
	}
	snapshot := ondisk.ParseMessage(file[2].Bytes) // raftpb.Snapshot
	return snapshot[1].Bytes, ondisk.ParseMessage(snapshot[2].Bytes)[2].Number, nil
}

// Directories of the store of API 2.
const (
	clusterPrefix = "/0" // members and version of the cluster
	keysPrefix    = "/1" // the keys of users
	authPrefix    = "/2" // users and roles
)

// node is a key or a directory in the store of API 2.
type node struct {
	Path     string
	Value    string
	Children map[string]*node // nil for a key
}

// parseStore returns the root directory of a store.
func parseStore(state []byte) (*node, error) {
	store := struct{ Root *node }{&node{}}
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
