package assemble

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

const pageSize = 4096

// written is what the writer knows of a key.
type written struct {
	revision, version, lease int64
	sum                      uint32
}

type event struct {
	key     string
	written // version 0 deletes the key
}

// commit is a member's data after one commit of its database.
type commit struct {
	pages           [][]byte
	walSize         int   // of the last file
	revision        int64 // at the WAL's end
	leases          []clientv3.LeaseID
	sinceCompaction int // commits
}

// history is the data that one etcd has written, with the writer's log.
type history struct {
	binary, dir string
	hasAuth     bool
	events      []event
	commits     []commit // the last ones
	wal         []string // three files
	lastWAL     []byte
	// The backup is from the time of the second WAL file, and the old backup from that of the first.
	backup, oldBackup string
}

func (h *history) stateAt(revision int64) map[string]written {
	state := map[string]written{}
	for _, e := range h.events {
		switch {
		case e.revision > revision:
		case e.version == 0:
			delete(state, e.key)
		default:
			state[e.key] = e.written
		}
	}
	return state
}

// writer writes as Kubernetes does, and also with plain puts, deleted prefixes and requests that fail.
type writer struct {
	*history
	t           testing.TB
	random      *rand.Rand
	server      *server
	root, guest *clientv3.Client
	state       map[string]written
	now         commit
	revoked     clientv3.LeaseID
}

func writeHistory(t testing.TB, release string, hasAuth bool) *history {
	h := &history{binary: findEtcd(t, release), dir: t.TempDir(), hasAuth: hasAuth}
	w := &writer{history: h, t: t, random: rand.New(rand.NewPCG(1, uint64(release[2]))), state: map[string]written{}, now: commit{revision: 1}}
	w.server = startServer(t, h.binary, h.dir, time.Minute, "--snapshot-count=100", "--backend-batch-limit=6", "--max-wals=0", "--max-snapshots=0")
	if w.server == nil {
		t.Fatal("etcd does not start")
	}
	defer w.server.kill()
	w.root = w.server.connect(t, "")
	for step := range 2600 {
		w.administer(step)
		w.write(step)
		if step >= 2000 {
			w.capture()
		}
	}
	time.Sleep(300 * time.Millisecond) // for etcd's last commit
	w.capture()
	h.lastWAL = bytes.Clone(readFile(t, h.wal[2])[:w.now.walSize])
	return h
}

func (w *writer) must(_ any, err error) {
	w.t.Helper()
	must(w.t, err)
}

func (w *writer) administer(step int) {
	ctx := w.t.Context()
	switch step {
	case 700:
		w.oldBackup = w.save()
	case 1000, 1750:
		w.fillWALFile()
	case 1100:
		w.backup = w.save()
	case 1200:
		if w.hasAuth {
			w.enableAuth()
		}
	case 1900:
		w.must(w.root.UserAdd(ctx, "late", "late"))
	case 900, 1600, 2300:
		w.must(w.root.Compact(ctx, w.now.revision-200, clientv3.WithCompactPhysical()))
		w.now.sinceCompaction = 0
	}
	if step%90 != 0 {
		return
	}
	lease, err := w.root.Grant(ctx, leaseTTL)
	must(w.t, err)
	w.now.leases = append(w.now.leases, lease.ID)
	if len(w.now.leases) > 5 { // the first lease stays
		w.revoked = w.now.leases[1]
		w.now.leases = slices.Concat(w.now.leases[:1], w.now.leases[2:])
		w.must(w.root.Revoke(ctx, w.revoked))
		w.noteDeletion(func(key string) bool { return w.state[key].lease == int64(w.revoked) })
	}
}

const leaseTTL = 7777

func (w *writer) enableAuth() {
	ctx := w.t.Context()
	for _, name := range []string{"root", "guest"} {
		w.must(w.root.UserAdd(ctx, name, name))
		w.must(w.root.RoleAdd(ctx, name))
		w.must(w.root.UserGrantRole(ctx, name, name))
	}
	w.must(w.root.AuthEnable(ctx))
	w.root, w.guest = w.server.connect(w.t, "root"), w.server.connect(w.t, "guest")
}

func (w *writer) save() string {
	from, err := w.root.Snapshot(w.t.Context())
	must(w.t, err)
	defer from.Close()
	content, err := io.ReadAll(from)
	must(w.t, err)
	return writeFile(w.t, filepath.Join(w.t.TempDir(), "backup.db"), content)
}

// fillWALFile makes etcd begin a new file, with requests that change nothing.
func (w *writer) fillWALFile() {
	for before := max(len(w.wal), 1); len(w.wal) <= before; {
		_, _ = w.root.UserGet(w.t.Context(), strings.Repeat("x", 1<<20)) // there is no such user
		w.wal, _ = filepath.Glob(filepath.Join(w.dir, "member/wal/*.wal"))
	}
}

func (w *writer) write(step int) {
	ctx := w.t.Context()
	switch n := w.random.IntN(200); {
	case step == 0:
		w.put("/session", w.now.leases[0])
	case step < 600:
		w.put(fmt.Sprintf("/config/%d/%d", n%60, step), 0)
	case n < 90:
		w.put(fmt.Sprint("/hot/", n%20), 0)
	case n < 100:
		w.must(w.root.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision("/session"), "=", 1)).Then(clientv3.OpPut("/session", "conflict")).Commit())
	case n < 115:
		w.must(w.root.Put(ctx, "/leader", "same"))
		w.notePut("/leader", "same", 0)
	case n < 140:
		w.put(fmt.Sprint("/pod/", step), 0)
	case n < 155:
		w.put(w.pick("/pod/"), 0)
	case n < 172:
		key := w.pick("/pod/")
		w.swap(key, clientv3.OpDelete(key))
		w.noteDeletion(func(k string) bool { return k == key })
	case n < 187:
		w.put(fmt.Sprint("/event/", step), w.now.leases[len(w.now.leases)-1])
	case n < 189:
		w.mustFail(w.root.Put(ctx, "/too-late", fmt.Sprint(step), clientv3.WithLease(w.revoked)))
	case n < 192 && w.guest != nil:
		w.mustFail(w.guest.Put(ctx, "/denied", fmt.Sprint(step)))
	case n < 198:
		w.put(w.pick("/config/"), 0)
	default:
		prefix := fmt.Sprintf("/config/%d/", step%60)
		w.must(w.root.Delete(ctx, prefix, clientv3.WithPrefix()))
		w.noteDeletion(func(key string) bool { return strings.HasPrefix(key, prefix) })
	}
}

func (w *writer) mustFail(_ any, err error) {
	if err == nil {
		w.t.Fatal("etcd has accepted a put that it should refuse")
	}
}

func (w *writer) pick(prefix string) string {
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(w.state)), func(key string) bool { return !strings.HasPrefix(key, prefix) })
	keys = append(keys, prefix+"new")
	return keys[w.random.IntN(len(keys))]
}

func (w *writer) swap(key string, op clientv3.Op) {
	answer, err := w.root.Txn(w.t.Context()).If(clientv3.Compare(clientv3.ModRevision(key), "=", w.state[key].revision)).Then(op).Commit()
	must(w.t, err)
	if !answer.Succeeded {
		w.t.Fatalf("the writer's log is wrong about %s", key)
	}
}

func (w *writer) put(key string, lease clientv3.LeaseID) {
	value := make([]byte, []int{200, 300, 500, 800, 800, 1400, 2400}[w.random.IntN(7)])
	if w.random.IntN(35) == 0 {
		value = make([]byte, 9000)
	}
	for i := range value {
		value[i] = byte(w.random.Uint32())
	}
	w.swap(key, clientv3.OpPut(key, string(value), clientv3.WithLease(lease)))
	w.notePut(key, string(value), lease)
}

func (w *writer) notePut(key, value string, lease clientv3.LeaseID) {
	w.now.revision++
	w.state[key] = written{w.now.revision, w.state[key].version + 1, int64(lease), crc32.ChecksumIEEE([]byte(value))}
	w.events = append(w.events, event{key, w.state[key]})
}

func (w *writer) noteDeletion(deletes func(key string) bool) {
	next := w.now.revision + 1
	for key := range w.state {
		if deletes(key) {
			w.now.revision = next
			w.events = append(w.events, event{key, written{revision: next}})
			delete(w.state, key)
		}
	}
}

// capture notes the data if the database has a new commit. Pages that have not changed are shared.
func (w *writer) capture() {
	f, err := os.Open(filepath.Join(w.dir, "member/snap/db"))
	must(w.t, err)
	defer f.Close()
	read := func(size int64) []byte {
		b := make([]byte, size)
		w.must(f.ReadAt(b, 0))
		return b
	}
	metas, previous := read(2*pageSize), w.now.pages
	if previous != nil && bytes.Equal(metas, slices.Concat(previous[:2]...)) {
		return
	}
	tree, err := rawformat.OpenTree(rawformat.Image(metas), pageSize)
	must(w.t, err)
	image := read(tree.Size)
	if !bytes.Equal(metas, read(2*pageSize)) {
		return
	}
	w.now.pages = slices.Collect(slices.Chunk(image, pageSize))
	for i, page := range w.now.pages {
		if i < len(previous) && bytes.Equal(page, previous[i]) {
			w.now.pages[i] = previous[i]
		} else {
			w.now.pages[i] = bytes.Clone(page)
		}
	}
	if previous == nil {
		w.now.sinceCompaction = 1000
	}
	w.now.sinceCompaction++
	w.measureWAL()
	w.commits = append(w.commits, w.now)
}

func (w *writer) measureWAL() {
	w.must(w.root.UserList(w.t.Context())) // etcd 3.4 may answer a write before its WAL has it, but not before the next entry
	f, err := os.Open(w.wal[2])
	must(w.t, err)
	defer f.Close()
	w.must(f.Seek(int64(w.now.walSize), io.SeekStart))
	for {
		record, err := rawformat.ReadRecord(f, nil)
		if err != nil {
			return
		}
		w.now.walSize += 8 + (len(record)+7)&^7
	}
}
