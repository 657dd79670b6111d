package assemble

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// wreck is a member's data after a crash. etcd has purged the first file of its WAL.
type wreck struct {
	*history
	commit
	at               int // the number of the commit
	random           *rand.Rand
	database, walEnd []byte
	isWALCut         bool
}

func (h *history) crashAt(at int) *wreck {
	c := h.commits[at]
	return &wreck{history: h, commit: c, at: at, database: slices.Concat(c.pages...), walEnd: h.lastWAL[:c.walSize]}
}

const mostLostCommits = 20

type damage struct {
	name         string
	inCompaction bool
	apply        func(*wreck)
}

var damages = []damage{
	{"lost writes of 1 commit", false, func(w *wreck) { w.loseWrites(1) }},
	{"lost writes of 20 commits", false, func(w *wreck) { w.loseWrites(mostLostCommits) }},
	{"lost writes and a cut WAL", false, func(w *wreck) {
		w.loseWrites(5)
		w.cutWAL()
	}},
	{"lost writes of a compaction", true, func(w *wreck) { w.loseWrites(w.sinceCompaction) }},
	{"one lost write of a compaction", true, func(w *wreck) {
		before := w.commits[w.at-w.sinceCompaction].pages
		for _, id := range w.random.Perm(len(before)) {
			if !bytes.Equal(before[id], w.pages[id]) {
				copy(w.database[id*pageSize:], before[id])
				return
			}
		}
	}},
	{"zeroed runs", false, func(w *wreck) {
		for range 1 + w.random.IntN(4) {
			rest := w.database[w.random.IntN(len(w.database)/dbrows.Sector)*dbrows.Sector:]
			clear(rest[:min(len(rest), dbrows.Sector<<w.random.IntN(7))])
		}
	}},
	{"cut file", false, func(w *wreck) { w.database = w.database[:len(w.database)-1-w.random.IntN(len(w.database)/5)] }},
	{"cut WAL", false, (*wreck).cutWAL},
}

func (h *history) damage(d damage, seed int) *wreck {
	random := rand.New(rand.NewPCG(uint64(seed), 2))
	for {
		at := mostLostCommits + random.IntN(len(h.commits)-mostLostCommits)
		since := h.commits[at].sinceCompaction
		fits := since > mostLostCommits+1
		if d.inCompaction {
			fits = since <= 5
		}
		if fits {
			w := h.crashAt(at)
			w.random = random
			d.apply(w)
			return w
		}
	}
}

// loseWrites gives each page that the last commits have written a chance of 30 % to have an earlier content.
func (w *wreck) loseWrites(commits int) { w.loseShare(commits, 3) }

// loseShare is loseWrites with a chance in tenths.
func (w *wreck) loseShare(commits, tenths int) {
	for hasLost := false; !hasLost; {
		for id, page := range w.pages {
			var earlier [][]byte
			for _, c := range w.commits[w.at-commits : w.at] {
				switch {
				case id >= len(c.pages):
					earlier = append(earlier, make([]byte, pageSize))
				case !bytes.Equal(c.pages[id], page):
					earlier = append(earlier, c.pages[id])
				}
			}
			if len(earlier) > 0 && w.random.IntN(10) < tenths {
				copy(w.database[id*pageSize:], earlier[w.random.IntN(len(earlier))])
				hasLost = true
			}
		}
	}
}

func (w *wreck) cutWAL() {
	w.walEnd, w.isWALCut = w.walEnd[:len(w.walEnd)-1-w.random.IntN(60_000)], true
}

// start lets the member's etcd start, and keeps what that makes of the database and the WAL. It reports whether etcd has served.
func (w *wreck) start(t testing.TB) bool {
	dir := t.TempDir()
	defer os.RemoveAll(dir)
	snaps, _ := filepath.Glob(filepath.Join(w.dir, "member/snap/*.snap"))
	for _, snap := range snaps {
		writeFile(t, filepath.Join(dir, "member/snap", filepath.Base(snap)), readFile(t, snap))
	}
	wal := writeFile(t, filepath.Join(dir, "member/wal", filepath.Base(w.wal[2])), w.walEnd)
	database := writeFile(t, filepath.Join(dir, "member/snap/db"), w.database)
	s := startServer(t, w.binary, dir, 5*time.Second, "--backend-batch-limit=1")
	if s != nil {
		s.kill()
	}
	w.database, w.walEnd = readFile(t, database), readFile(t, wal)
	return s != nil
}

func (w *wreck) request(t testing.TB) Request {
	dir := t.TempDir()
	return Request{
		Database: writeFile(t, filepath.Join(dir, "db"), w.database), Etcd: w.binary, Scratch: dir, To: filepath.Join(dir, "salvaged.db"),
		WAL: []string{w.wal[1], writeFile(t, filepath.Join(dir, filepath.Base(w.wal[2])), w.walEnd)},
	}
}

// outcome is a salvage, compared with the writer's log.
type outcome struct {
	Report
	wrong   []string // keys
	isExact bool
}

// salvage fails the test if a result is called complete, but is not exact.
func (w *wreck) salvage(t testing.TB, name string, q Request) outcome {
	t.Helper()
	defer os.RemoveAll(q.Scratch)
	report, err := Run(t.Context(), "", q)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	got := readContent(t, q.To)
	revision := w.revision
	if w.isWALCut {
		revision = report.Revision
	}
	o := outcome{Report: report, wrong: listDifferences(got.keys, w.stateAt(revision))}
	o.isExact = len(o.wrong) == 0 && report.Revision == revision
	if int64(len(got.keys)) != report.Keys {
		t.Errorf("%s: the snapshot has %d keys, but the report says %d", name, len(got.keys), report.Keys)
	}
	if !w.isWALCut && report.HighestRevision < w.revision {
		t.Errorf("%s: the highest revision is %d, but the report says %d", name, w.revision, report.HighestRevision)
	}
	if !report.Complete {
		return o
	}
	if !o.isExact {
		t.Errorf("%s: %s, want revision %d; wrong keys: %.300s; %s", name, report.Verdict(), revision, fmt.Sprint(o.wrong), report.Method())
	}
	if got.hasAuth != w.hasAuth || (w.hasAuth && got.users != 3) {
		t.Errorf("%s: authentication is %v, with %d users", name, got.hasAuth, got.users)
	}
	leases := map[int64]int64{}
	for _, id := range w.leases {
		leases[int64(id)] = leaseTTL
	}
	if !w.isWALCut && len(report.Notes) == 0 && !maps.Equal(got.leases, leases) {
		t.Errorf("%s: got the leases %v, want %v", name, got.leases, leases)
	}
	return o
}

func listDifferences(got, want map[string]written) []string {
	all := maps.Clone(got)
	maps.Copy(all, want)
	maps.DeleteFunc(all, func(key string, _ written) bool { return got[key] == want[key] })
	return slices.Sorted(maps.Keys(all))
}

type content struct {
	keys    map[string]written
	leases  map[int64]int64 // their TTLs
	hasAuth bool
	users   int
}

// readContent uses only etcd's own libraries.
func readContent(t testing.TB, path string) content {
	db, err := bbolt.Open(path, 0o400, &bbolt.Options{ReadOnly: true})
	must(t, err)
	defer db.Close()
	tx, err := db.Begin(false)
	must(t, err)
	defer tx.Rollback()
	c := content{keys: map[string]written{}, leases: map[int64]int64{}, users: tx.Bucket([]byte("authUsers")).Stats().KeyN}
	c.hasAuth = bytes.Equal(tx.Bucket([]byte("auth")).Get([]byte("authEnabled")), []byte{1})
	must(t, tx.Bucket([]byte("key")).ForEach(func(_, entry []byte) error {
		var kv mvccpb.KeyValue
		err := proto.Unmarshal(entry, &kv)
		c.keys[string(kv.Key)] = written{kv.ModRevision, kv.Version, kv.Lease, crc32.ChecksumIEEE(kv.Value)}
		if kv.Version == 0 {
			delete(c.keys, string(kv.Key))
		}
		return err
	}))
	must(t, tx.Bucket([]byte("lease")).ForEach(func(_, entry []byte) error {
		var lease leasepb.Lease
		err := proto.Unmarshal(entry, &lease)
		c.leases[lease.ID] = lease.TTL
		return err
	}))
	return c
}
