//go:build !companion

package assemble

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	etcdutl "go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/entries"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/pages"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/etcdlog"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/privateetcd"
)

// The private cluster has two members, of which only one is started. It applies the entries that its WAL calls
// committed, but never becomes leader. So no lease expires, and it writes nothing of its own.
const (
	privateCluster  = privateetcd.Name + "=" + privateetcd.PeerURL + ",absent=unix://localhost:2"
	privateData     = "data"
	privateDatabase = privateData + "/" + rawformat.DatabaseFile
	privateIndex    = 2 // a restore writes one entry for each member
	privateTerm     = 1
)

// endMark is the member ID in an alarm that follows the last entry. When the database has this alarm, it has all
// before it too. The stored index would not do: etcd 3.4 raises it only with a row.
const endMark = 0x73616c76616765

// isEndMark takes the name of an entry in the bucket of alarms, which is an etcdserverpb.AlarmMember.
func isEndMark(alarm []byte) bool {
	const memberField = 1
	return rawformat.ParseMessage(alarm)[memberField].Number == endMark
}

// stallTimeout is how long etcd may go without a commit. At its start, it reads the whole database and WAL.
const stallTimeout = 20 * time.Minute

// replay lets etcd apply the entries after a base. An earlier result loses its file, but can be read until it is closed.
func (j *job) replay(ctx context.Context, b *base) (*result, error) {
	j.say("copying the rows of %s", b.title)
	dir := filepath.Join(j.Scratch, "replay")
	r := &result{base: b, leases: j.findLeases(b)}
	others, hasUsers := readAuth(b.root)
	r.hasUsers = hasUsers || b.kind == FromWAL
	others[dbrows.LeaseBucket], others[dbrows.MetaBucket] = r.leases.bucket, describeCompaction(b.findFirstCompaction())
	if !b.isAtPut {
		others[dbrows.AlarmBucket], _ = b.root.Read(dbrows.AlarmBucket) // it is small enough to be in the root's page
	}
	if err := createMember(ctx, dir); err != nil {
		return nil, fmt.Errorf("creating a data directory for the replay: %w", err)
	}
	database := filepath.Join(dir, privateDatabase)
	if _, err := writeDatabase(ctx, database, b.rows, others); err != nil {
		return nil, err
	}
	requests := r.listRequests()
	r.replayed = len(requests)
	if len(requests) > 0 {
		if err := appendRequests(dir, requests); err != nil {
			return nil, fmt.Errorf("writing the WAL for the replay: %w", err)
		}
		if err := j.runEtcd(ctx, dir, len(requests)); err != nil {
			return nil, err
		}
	}
	j.say("comparing the replay with the surviving rows")
	if err := r.open(database); err != nil {
		return nil, err
	}
	r.compare(j.file)
	return r, nil
}

// findFirstCompaction returns the compaction at the moment of the base. The rows may show a later one, which is replayed.
func (b *base) findFirstCompaction() int64 {
	earlier := findCompaction(b.span, 0, b.index, b.compacted)
	isReplayed := findCompaction(b.span, b.index, b.span.Last(), b.compacted) == b.compacted
	if b.isAtPut && isReplayed && b.revision > b.compacted {
		return earlier
	}
	return b.compacted
}

// listRequests begins with the changes of users that the base's root is too old for.
func (r *result) listRequests() (requests [][]byte) {
	b, kinds := r.base, entries.Replayed
	if !r.hasUsers {
		kinds &^= entries.Auth
	}
	if b.root != nil {
		for _, e := range b.span.Select(kinds&entries.Auth, b.root.Index, b.index) {
			requests = append(requests, e.Data)
		}
	}
	for _, e := range b.span.Select(kinds, b.index, b.span.Last()) {
		requests = append(requests, e.Data)
	}
	return requests
}

// createMember replaces dir by a directory with the data of a member that has no keys.
func createMember(ctx context.Context, dir string) error {
	if err := cmp.Or(os.RemoveAll(dir), os.Mkdir(dir, 0o700)); err != nil {
		return err
	}
	empty := filepath.Join(dir, "empty.db")
	noRows := func(func(pages.Row) bool) {}
	needed := buckets{dbrows.MetaBucket: {}, dbrows.MemberBucket: {}, dbrows.RemovedBucket: {}, dbrows.AlarmBucket: {}}
	if _, err := writeDatabase(ctx, empty, noRows, needed); err != nil {
		return err
	}
	return etcdutl.NewV3(zap.NewNop()).Restore(etcdutl.RestoreConfig{
		SnapshotPath: empty, SkipHashCheck: true, OutputDataDir: filepath.Join(dir, privateData), InitialMmapSize: 1 << 20,
		Name: privateetcd.Name, PeerURLs: []string{privateetcd.PeerURL}, InitialCluster: privateCluster, InitialClusterToken: "salvage",
	})
}

// appendRequests adds committed entries to the private WAL, and then the endMark.
func appendRequests(dir string, requests [][]byte) (err error) {
	mark, err := proto.Marshal(&etcdserverpb.InternalRaftRequest{
		Header: &etcdserverpb.RequestHeader{ID: endMark},
		Alarm:  &etcdserverpb.AlarmRequest{Action: etcdserverpb.AlarmRequest_ACTIVATE, MemberID: endMark, Alarm: etcdserverpb.AlarmType_NOSPACE},
	})
	if err != nil {
		return err
	}
	index, term := uint64(privateIndex), uint64(privateTerm)
	w, err := wal.Open(zap.NewNop(), rawformat.DefaultDirs(filepath.Join(dir, privateData)).WAL, &walpb.Snapshot{Index: new(index), Term: &term})
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, w.Close()) }()
	w.SetUnsafeNoFsync()
	if _, _, _, err := w.ReadAll(); err != nil {
		return err
	}
	for some := range slices.Chunk(append(requests, mark), 256) {
		var batch []*raftpb.Entry
		for _, data := range some {
			index++
			batch = append(batch, &raftpb.Entry{Term: &term, Index: new(index), Data: data})
		}
		if err := w.Save(&raftpb.HardState{Term: &term, Commit: new(index)}, batch); err != nil {
			return err
		}
	}
	return nil
}

// runEtcd returns when the database has all requests, and etcd has ended.
func (j *job) runEtcd(ctx context.Context, dir string, requests int) error {
	database, err := os.Open(filepath.Join(dir, privateDatabase))
	if err != nil {
		return err
	}
	defer database.Close() // nothing was written
	etcd, err := j.etcd.start(ctx, dir)
	if err != nil {
		return fmt.Errorf("starting etcd %s for the replay: %w", j.etcd.version, err)
	}
	defer etcd.Stop()
	var last replayState
	for changed := time.Now(); !last.isDone; {
		select {
		case <-etcd.Ended():
			end := etcd.Stop()
			reason := fmt.Sprintf("%s; %.600s", end.ProcessState, etcdlog.FailureIn(end.Output))
			return cmp.Or(ctx.Err(), fmt.Errorf("etcd %s exited during the replay: %s. Check the free memory and disk space, or pass another binary to the salvage command with --etcd", j.etcd.version, reason))
		case <-time.After(10 * time.Millisecond):
		}
		now, ok := readReplayState(database)
		if ok && now != last {
			last, changed = now, time.Now()
			j.say("replaying the WAL with etcd %s: %d of %d requests", j.etcd.version, min(now.applied, requests), requests)
		}
		if time.Since(changed) > stallTimeout {
			return fmt.Errorf("etcd %s has made no progress for %s, after %d of %d requests. Pass another binary to the salvage command with --etcd", j.etcd.version, stallTimeout, last.applied, requests)
		}
	}
	return nil
}

type replayState struct {
	commit  uint64
	applied int
	isDone  bool // the last compaction has finished too
}

// readReplayState reads a database that etcd is writing. It fails if a commit comes in between.
func readReplayState(database *os.File) (s replayState, ok bool) {
	const largestPage = 1 << 20
	tree, err := rawformat.OpenTree(database, largestPage)
	if err != nil {
		return s, false
	}
	meta, hasMark := pages.Bucket{}, false
	errMeta := tree.Scan(dbrows.MetaBucket, func(name, value []byte, _ int64) bool {
		meta[string(name)] = value
		return true
	})
	errAlarms := tree.Scan(dbrows.AlarmBucket, func(alarm, _ []byte, _ int64) bool {
		hasMark = isEndMark(alarm)
		return !hasMark
	})
	after, err := rawformat.OpenTree(database, largestPage)
	isCompacting := dbrows.RevisionOf(meta[dbrows.FinishedCompaction]) < dbrows.RevisionOf(meta[dbrows.ScheduledCompaction])
	s = replayState{tree.Commit, int(meta.Number(dbrows.IndexEntry)) - privateIndex, hasMark && !isCompacting}
	return s, cmp.Or(err, errMeta, errAlarms) == nil && after.Commit == tree.Commit
}
