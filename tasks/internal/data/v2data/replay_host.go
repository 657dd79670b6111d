//go:build !companion

package v2data

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v2store"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// Verbs lists the operations of this package that run on a host.
func Verbs() []onhost.Verb { return []onhost.Verb{onhost.Define(replayVerb, replay)} }

// replay applies the v2 requests in a member's WAL to the store in its newest raft snapshot, as etcd would at its start.
// Of damaged data, it takes what can be read.
func replay(ctx context.Context, root onhost.Root, q replayRequest) (a replayAnswer, err error) {
	snapshots, log := root.Path(q.Snapshots), root.Path(q.Log)
	store, index, snapshotDamage := newestStore(snapshots)
	before, err := treeOf(store)
	if err != nil {
		return a, err
	}
	replaysOlderEntries := index > 0 && !isInWAL(log, index)
	hasRequests, walDamage := applyWAL(ctx, store, log, index)
	store.DeleteExpiredKeys(time.Now()) // etcd does so every half second
	after, err := treeOf(store)
	if err != nil {
		return a, err
	}
	a.Content = after.describe()
	a.Refused = before.hasUserData() || replaysOlderEntries || hasRequests
	if damage := cmp.Or(snapshotDamage, walDamage); damage != nil {
		a.Damage = damage.Error()
	}
	return a, ctx.Err()
}

// ReadStore returns a stopped member's v2 store with all v2 requests of clients in its WAL. Unlike replay, it fails for
// damaged data. The members in the store are those of the newest raft snapshot.
func ReadStore(ctx context.Context, snapDir, walDir string) (v2store.Store, error) {
	store, index, snapshotDamage := newestStore(snapDir)
	_, walDamage := applyWAL(ctx, store, walDir, index)
	return store, cmp.Or(snapshotDamage, walDamage)
}

// applyWAL applies the v2 requests of clients after an index, as far as they can be read, and reports whether there is one.
func applyWAL(ctx context.Context, store v2store.Store, walDir string, after uint64) (hasRequests bool, damage error) {
	requests, damage := readRequests(ctx, walDir, after)
	for _, r := range requests {
		if !r.isAccepted() {
			hasRequests = true
			r.apply(store)
		}
	}
	return hasRequests, damage
}

func treeOf(store v2store.Store) (*node, error) {
	state, err := store.SaveNoCopy()
	if err != nil {
		return nil, err
	}
	return parseStore(state)
}

// newestStore returns the store in the newest raft snapshot that can be read, and the snapshot's index; an empty store
// if there is none. damage says why a newer snapshot was passed over.
func newestStore(snapshots string) (store v2store.Store, index uint64, damage error) {
	names, _ := filepath.Glob(filepath.Join(snapshots, "*.snap")) // the caller has listed the directory
	var files []snapshotFile
	for _, name := range names {
		if f, ok := parseSnapshotName(name); ok {
			files = append(files, f)
		}
	}
	slices.SortFunc(files, func(a, b snapshotFile) int { return cmp.Compare(b.index, a.index) })
	for _, f := range files {
		store, index, err := loadStore(f.path)
		if err == nil {
			return store, index, damage
		}
		if !errors.Is(err, fs.ErrNotExist) { // else etcd has just removed it
			damage = cmp.Or(damage, fmt.Errorf("%s: %w", filepath.Base(f.path), err))
		}
	}
	return v2store.New(clusterPrefix, keysPrefix), 0, damage
}

func loadStore(file string) (v2store.Store, uint64, error) {
	raw, err := os.ReadFile(file)
	if err != nil {
		return nil, 0, err
	}
	state, index, err := openSnapshot(raw)
	store := v2store.New(clusterPrefix, keysPrefix)
	if err == nil && len(state) > 0 {
		err = store.Recovery(state)
	}
	return store, index, err
}

// isInWAL reports whether the WAL has the record of the raft snapshot at an index. etcd writes the file before the
// record, and starts from an earlier snapshot if the record is missing.
func isInWAL(log string, index uint64) (known bool) {
	_ = readLog(log, index, func(kind int64, data []byte) { // readRequests reports damage
		known = known || (kind == wal.SnapshotType && rawformat.ParseMessage(data)[1].Number == index) // walpb.Snapshot
	})
	return known
}

// readLog calls visit for each record of a log, from the file on that has the entry index. etcd
// may be writing it: it ends where the last record is not complete.
func readLog(dir string, index uint64, visit func(kind int64, data []byte)) error {
	names, err := filepath.Glob(filepath.Join(dir, "*.wal"))
	if err != nil {
		return err
	}
	var files []fileutil.FileReader
	for _, name := range rawformat.SelectWALFrom(names, index) {
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		defer f.Close() // nothing was written
		files = append(files, fileutil.NewFileReader(f))
	}
	if len(files) == 0 {
		return errors.New("there is no WAL")
	}
	decoder := wal.NewDecoder(files...)
	for {
		var record walpb.Record
		switch err := decoder.Decode(&record); {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return nil
		case err != nil:
			return fmt.Errorf("the WAL in %s is damaged: %w", dir, err)
		}
		if record.GetType() == wal.CrcType { // each file begins with the sum of those before it
			decoder.UpdateCRC(record.GetCrc())
			continue
		}
		visit(record.GetType(), record.Data)
	}
}

// request is a v2 request in the log.
type request struct {
	index  uint64
	fields rawformat.Message
}

// Fields of a request (etcdserverpb.Request of etcd 3.5).
const (
	method     protowire.Number = 2
	keyPath    protowire.Number = 3
	val        protowire.Number = 4
	dir        protowire.Number = 5
	prevValue  protowire.Number = 6
	prevIndex  protowire.Number = 7
	prevExist  protowire.Number = 8
	expiration protowire.Number = 9
	recursive  protowire.Number = 12
	cutoff     protowire.Number = 15
	refresh    protowire.Number = 17
)

// readRequests returns the v2 requests in a log after an index.
func readRequests(ctx context.Context, log string, after uint64) (requests []request, err error) {
	err = readLog(log, after, func(kind int64, data []byte) {
		if kind != wal.EntryType || ctx.Err() != nil {
			return
		}
		entry := rawformat.ParseMessage(data) // raftpb.Entry
		index := entry[3].Number
		for len(requests) > 0 && requests[len(requests)-1].index >= index {
			requests = requests[:len(requests)-1] // a new leader has replaced it
		}
		if r := requestIn(entry[4].Bytes); entry[1].Number == 0 && index > after && r != nil {
			requests = append(requests, request{index, r})
		}
	})
	return requests, cmp.Or(err, ctx.Err())
}

// methods of the v2 API that are written to the log.
var methods = []string{"PUT", "POST", "DELETE", "QGET", "SYNC"}

// requestIn returns the v2 request in an entry; nil if it has none. It is the entry itself,
// or the second field of an etcdserverpb.InternalRaftRequest.
func requestIn(data []byte) rawformat.Message {
	entry := rawformat.ParseMessage(data)
	if slices.Contains(methods, string(entry[method].Bytes)) {
		return entry
	}
	if inner := rawformat.ParseMessage(entry[2].Bytes); slices.Contains(methods, string(inner[method].Bytes)) {
		return inner
	}
	return nil
}

// isAccepted reports whether 3.6 knows what to do with the request: a member writes its name, or
// the version of the cluster, as 3.4 does.
func (r request) isAccepted() bool {
	key := string(r.fields[keyPath].Bytes)
	member, _ := filepath.Match(clusterPrefix+"/members/*/attributes", key)
	return string(r.fields[method].Bytes) == "PUT" && (member || key == clusterPrefix+"/version")
}

// apply does what etcd 3.5 does with the request (etcdserver/apply_v2.go). Its errors are
// answers to clients.
func (r request) apply(store v2store.Store) {
	key, value, before, index := string(r.fields[keyPath].Bytes), string(r.fields[val].Bytes), string(r.fields[prevValue].Bytes), r.fields[prevIndex].Number
	isDir := r.fields[dir].Number == 1
	options := v2store.TTLOptionSet{Refresh: r.fields[refresh].Number == 1}
	if e := r.fields[expiration].Number; e != 0 {
		options.ExpireTime = time.Unix(0, int64(e))
	}
	exists, conditional := r.fields[prevExist]
	compared := index > 0 || before != ""
	switch string(r.fields[method].Bytes) {
	case "POST":
		_, _ = store.Create(key, isDir, value, true, options)
	case "PUT":
		switch {
		case conditional && exists.Number == 0:
			_, _ = store.Create(key, isDir, value, false, options)
		case compared:
			_, _ = store.CompareAndSwap(key, before, index, value, options)
		case conditional:
			_, _ = store.Update(key, value, options)
		default:
			_, _ = store.Set(key, isDir, value, options)
		}
	case "DELETE":
		if compared {
			_, _ = store.CompareAndDelete(key, before, index)
		} else {
			_, _ = store.Delete(key, isDir, r.fields[recursive].Number == 1)
		}
	case "SYNC":
		store.DeleteExpiredKeys(time.Unix(0, int64(r.fields[cutoff].Number)))
	}
}
