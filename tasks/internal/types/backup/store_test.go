package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/s3test"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/backuptest"
)

const testRun = "20261122T095500Z-7f3a"

// bench has a snapshot, and a place for backups in a directory.
type bench struct {
	place    engine.BackupPlace
	snapshot string
	content  []byte
}

// newBench writes a snapshot, which is half compressible, with the records that the other tasks
// write. The place has a key.
func newBench(t testing.TB) *bench {
	t.Helper()
	dir := t.TempDir()
	b := &bench{
		place:    engine.BackupPlace{Name: "off/site", Directory: filepath.Join(dir, "place")},
		snapshot: filepath.Join(dir, "demo.db"),
		content:  make([]byte, 3<<20),
	}
	b.place.Recipients, b.place.IdentityFiles = backuptest.NewKey(t)
	rand.NewChaCha8([32]byte{1}).Read(b.content[:len(b.content)/2])
	backuptest.WriteFile(t, b.snapshot, b.content)
	sum := sumText(b.content)
	b.writeRecords(t, sum, sum)
	return b
}

func (b *bench) writeRecords(t testing.TB, saved, tried backup.Sum) {
	t.Helper()
	backuptest.WriteJSON(t, b.snapshot+".json", snaprecord.Record{
		Format: 1, ClusterID: "c1", MemberID: "m1", TakenAt: time.Date(2026, 11, 22, 9, 55, 4, 0, time.UTC),
		Size: saved.Size, SHA256: saved.SHA256, Revision: 42, TotalKeys: 7, Version: "3.6.0", Kubernetes: true,
	})
	backuptest.WriteJSON(t, b.snapshot+".trial.json", snaprecord.Trial{Format: 1, SHA256: tried.SHA256, Etcd: "3.6.16", HashKV: "abcd"})
}

func (b *bench) look() engine.Look {
	return engine.Look{
		RunID: testRun, Version: "0.1.0", Cluster: engine.Cluster{Name: "demo", Backups: []engine.BackupPlace{b.place}},
		Say: func(string, ...any) {}, Progress: func(int64, int64) {},
	}
}

func (b *bench) args() storeArgs { return storeArgs{Place: b.place.Name, Snapshot: b.snapshot} }

// store stores the backup, as a run does.
func (b *bench) store(t testing.TB) (storeResults, error) {
	t.Helper()
	s, err := observeStore(t.Context(), b.look(), b.args())
	if err != nil {
		t.Fatal(err)
	}
	if err := guardStore("", b.args(), s, nil).Err(); err != nil {
		return storeResults{}, err
	}
	return applyStore(t.Context(), engine.Hands{Look: b.look()}, b.args(), s)
}

// list returns the backups in the place.
func (b *bench) list(t testing.TB) []backup.Backup {
	t.Helper()
	all, err := backup.List(t.Context(), b.look(), []engine.BackupPlace{b.place}, "demo")
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// stored stores the backup, and returns it.
func (b *bench) stored(t testing.TB) backup.Backup {
	t.Helper()
	if _, err := b.store(t); err != nil {
		t.Fatal(err)
	}
	all := b.list(t)
	if len(all) != 1 || all[0].State != backup.Complete {
		t.Fatalf("got %+v, want one backup", all)
	}
	return all[0]
}

func (b *bench) object(x backup.Backup) string {
	return filepath.Join(b.place.Directory, x.Cluster, x.File)
}

func sumText(text []byte) backup.Sum {
	c := backup.NewCounter()
	_, _ = c.Write(text)
	return c.Sum()
}

// namesIn returns the names of all files below a directory.
func namesIn(t testing.TB, dir string) (all []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		all = append(all, path)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestStoreLaws(t *testing.T) {
	b := newBench(t)
	c := enginetest.Case{
		Cluster:     b.look().Cluster,
		Args:        map[string]cty.Value{"place": cty.StringVal(b.place.Name), "snapshot": cty.StringVal(b.snapshot)},
		Fingerprint: func(t testing.TB) string { return enginetest.Tree(t, filepath.Dir(b.snapshot)) },
	}
	t.Run("stores it", func(t *testing.T) { enginetest.Run(t, Store(), c) })
	c.Already = true
	t.Run("is stored", func(t *testing.T) { enginetest.Run(t, Store(), c) })
}

func TestStoredRecord(t *testing.T) {
	b := newBench(t)
	got := b.stored(t)
	text := backuptest.ReadText(t, b.object(got))
	want := backup.Record{
		Format: 1, Etcdplay: "0.1.0", Name: testRun, Cluster: "demo", ClusterID: "c1", MemberID: "m1",
		Taken: time.Date(2026, 11, 22, 9, 55, 4, 0, time.UTC), Revision: 42, TotalKeys: 7, Version: "3.6.0", Kubernetes: true,
		Snapshot: sumText(b.content), Object: sumText(text), File: testRun + ".db.zst.age", Recipients: b.place.Recipients,
		Trial: &backup.Trial{Etcd: "3.6.16", HashKV: "abcd"}, Seconds: got.Seconds, Stored: got.Stored,
		Checksum: sumText([]byte("c1 m1 42 7 3.6.0 3145728 " + sumText(b.content).SHA256 + "\n")).SHA256,
	}
	g, _ := json.Marshal(got.Record)
	w, _ := json.Marshal(want)
	if !bytes.Equal(g, w) || got.Seconds == 0 || got.Stored.IsZero() || got.Place != b.place.Name {
		t.Errorf("got  %s\nwant %s", g, w)
	}
	if len(text) > len(b.content)*6/10 {
		t.Errorf("the object has %d bytes, and the snapshot %d", len(text), len(b.content))
	}
	if left, _ := filepath.Glob(b.snapshot + ".*packed*"); left != nil {
		t.Errorf("left behind: %q", left)
	}
}

// TestStoreAgain holds that an attempt after a failed one sends the same bytes, unless they are
// damaged or for other keys.
func TestStoreAgain(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(t *testing.T, b *bench, packed string)
		same   bool
	}{
		"unchanged": {func(*testing.T, *bench, string) {}, true},
		"truncated": {func(t *testing.T, _ *bench, packed string) {
			if err := os.Truncate(packed, 1000); err != nil {
				t.Fatal(err)
			}
		}, false},
		"no description": {func(t *testing.T, _ *bench, packed string) {
			if err := os.Remove(packed + ".json"); err != nil {
				t.Fatal(err)
			}
		}, false},
		"other keys": {func(t *testing.T, b *bench, _ string) {
			b.place.Recipients, b.place.IdentityFiles = backuptest.NewKey(t)
		}, false},
		"other snapshot": {func(t *testing.T, b *bench, _ string) {
			b.content = b.content[:1<<20]
			backuptest.WriteFile(t, b.snapshot, b.content)
			b.writeRecords(t, sumText(b.content), backup.Sum{})
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			backuptest.WriteFile(t, b.place.Directory, nil) // no directory can be made there
			if _, err := applyStore(t.Context(), engine.Hands{Look: b.look()}, b.args(), storeState{
				Size: int64(len(b.content)), Record: &snaprecord.Record{Size: int64(len(b.content)), SHA256: sumText(b.content).SHA256},
			}); err == nil {
				t.Fatal("stored in a file")
			}
			packed := backup.PackedFile(b.snapshot, b.place.Name)
			before := sumText(backuptest.ReadText(t, packed))
			if err := os.Remove(b.place.Directory); err != nil {
				t.Fatal(err)
			}
			tc.change(t, b, packed)
			got := b.stored(t)
			if same := got.Object == before; same != tc.same {
				t.Errorf("the same bytes: %v, want %v", same, tc.same)
			}
			b.unpack(t, got)
		})
	}
}

// TestStoreResumesUpload holds that an S3 storage gets only the parts that it lacks.
func TestStoreResumesUpload(t *testing.T) {
	server := s3test.New(t, s3test.Options{})
	for _, v := range s3test.Env() {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
	b := newBench(t)
	place := server.Place(b.place.Name)
	place.Recipients, place.IdentityFiles = b.place.Recipients, b.place.IdentityFiles
	b.place = place
	b.content = make([]byte, 49<<20) // four parts, of which three are sent at a time
	rand.NewChaCha8([32]byte{}).Read(b.content)
	backuptest.WriteFile(t, b.snapshot, b.content)
	b.writeRecords(t, sumText(b.content), backup.Sum{})

	server.Fail(s3test.Fault{Requests: "partNumber=4", Status: 403, Code: "AccessDenied"})
	_, err := b.store(t)
	backuptest.WantError(t, err, b.place.Name)
	if all := b.list(t); len(all) > 0 {
		t.Errorf("after a failure, got %+v", all)
	}
	server.Heal()
	server.Requests()
	b.unpack(t, b.stored(t))
	if sent := strings.Join(server.Requests(), "\n"); strings.Count(sent, "partNumber=") > 3 {
		t.Errorf("everything was sent again:\n%s", sent)
	}
}

// TestStoreAfterKill holds that whatever a killed run has left, the next attempt completes it.
func TestStoreAfterKill(t *testing.T) {
	for name, remove := range map[string]string{"no record": ".json", "no object": ".db.zst.age"} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			first := b.stored(t)
			if err := os.Remove(filepath.Join(b.place.Directory, "demo", testRun+remove)); err != nil {
				t.Fatal(err)
			}
			found, _, err := settleStore(t.Context(), b.look(), b.args(), storeState{})
			if err != nil || found != engine.Partial {
				t.Errorf("got %q, %v", found, err)
			}
			backuptest.WantError(t, verifyStore(t.Context(), b.look(), b.args(), (storeState{}).results(first.Record, true)), testRun)
			b.unpack(t, b.stored(t))
		})
	}
}

func TestStoreRefuses(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(t *testing.T, b *bench)
		words  []string
	}{
		"no snapshot": {func(t *testing.T, b *bench) { os.Remove(b.snapshot) }, []string{"demo.db does not exist"}},
		"no record":   {func(t *testing.T, b *bench) { os.Remove(b.snapshot + ".json") }, []string{"demo.db", "has no record"}},
		"other size":  {func(t *testing.T, b *bench) { backuptest.WriteFile(t, b.snapshot, b.content[1:]) }, []string{"3145727 bytes, but its record says 3145728"}},
		"changed": {func(t *testing.T, b *bench) {
			b.content[0]++
			backuptest.WriteFile(t, b.snapshot, b.content)
		}, []string{"has changed since it was saved"}},
		"bad key":    {func(_ *testing.T, b *bench) { b.place.Recipients[0] += "x" }, []string{"is not an age public key"}},
		"other host": {func(_ *testing.T, b *bench) { b.place.Host = "nas" }, []string{"set on = host[\"nas\"]"}},
		"another snapshot of this run": {func(t *testing.T, b *bench) {
			b.stored(t)
			backuptest.WriteFile(t, b.snapshot, b.content[1:])
			b.writeRecords(t, sumText(b.content[1:]), backup.Sum{})
		}, []string{"already has a backup of this run"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			tc.change(t, b)
			before := namesIn(t, filepath.Dir(b.snapshot))
			_, err := b.store(t)
			backuptest.WantError(t, err, tc.words...)
			if after := namesIn(t, filepath.Dir(b.snapshot)); !slices.Equal(after, before) {
				t.Errorf("got the files %q, before %q", after, before)
			}
		})
	}
}

// TestStoreUntried holds that the test of another snapshot does not count.
func TestStoreUntried(t *testing.T) {
	b := newBench(t)
	b.writeRecords(t, sumText(b.content), backup.Sum{Size: 1, SHA256: "ff"})
	if got := b.stored(t); got.Trial != nil {
		t.Errorf("got the trial %+v", got.Trial)
	}
}

func TestPlanStore(t *testing.T) {
	b := newBench(t)
	for _, tc := range []struct {
		keys int
		want string
	}{{0, "off/site: demo/" + testRun + ", not encrypted"}, {1, "encrypted for 1 key"}, {2, "encrypted for 2 keys"}} {
		p := b.place
		p.Recipients, p.IdentityFiles = make([]string, tc.keys), nil
		planned, r := planStore(engine.Planning{Cluster: engine.Cluster{Name: "demo", Backups: []engine.BackupPlace{p}}, RunID: testRun}, b.args(), storeState{})
		if !strings.Contains(planned.Summary, tc.want) || (len(planned.Details) > 0) != (tc.keys == 0) || r.Name != testRun {
			t.Errorf("%d keys: got %+v, %+v", tc.keys, planned, r)
		}
	}
}

// TestPlanStoreWithoutKey holds that a plan warns of backups that nobody may be able to read.
func TestPlanStoreWithoutKey(t *testing.T) {
	b := newBench(t)
	for _, unreadable := range []bool{false, true} {
		if unreadable {
			_, b.place.IdentityFiles = backuptest.NewKey(t)
		}
		s, err := observeStore(t.Context(), b.look(), b.args())
		if err != nil {
			t.Fatal(err)
		}
		planned, _ := planStore(engine.Planning{Cluster: b.look().Cluster, RunID: testRun, Observed: true}, b.args(), s)
		if (len(planned.Details) > 0) != unreadable {
			t.Errorf("unreadable %v: got %+v", unreadable, planned.Details)
		}
	}
}

// TestStoreCancelled holds that an interrupted task leaves no backup.
func TestStoreCancelled(t *testing.T) {
	b := newBench(t)
	s, err := observeStore(t.Context(), b.look(), b.args())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	l := b.look()
	l.Progress = func(int64, int64) { cancel() }
	_, err = applyStore(ctx, engine.Hands{Look: l}, b.args(), s)
	backuptest.WantError(t, err, "canceled")
	if all := b.list(t); len(all) > 0 {
		t.Errorf("got %+v", all)
	}
}
