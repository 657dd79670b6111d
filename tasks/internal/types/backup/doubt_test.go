package backup

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/s3test"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/backuptest"
)

// TestFetchInDoubt leaves the choice to a person, also in a playbook that asks nothing.
func TestFetchInDoubt(t *testing.T) {
	b := newBench(t)
	x, l := b.stored(t), b.look()
	l.StateDir, l.Cluster.ID = t.TempDir(), "another"
	_, err := observeFetch(t.Context(), l, backup.FetchArgs{Name: backup.Latest})
	backuptest.WantError(t, err, "is from another cluster", "Pass the name")
	for _, a := range []backup.FetchArgs{{Name: x.Name}, {Name: backup.Latest, AllowDoubts: true}} {
		if f, err := observeFetch(t.Context(), l, a); err != nil || len(f.Doubts) != 1 {
			t.Errorf("%+v: got %q, %v, want one doubt", a, f.Doubts, err)
		}
	}
}

func TestLostRecordKeepsObject(t *testing.T) {
	w, c := backuptest.OpenPlace(t, engine.BackupKeep{Daily: 1})
	old := filepath.Join(c.Backups[0].Directory, "demo", put(t, w, day(1), nil))
	if err := os.Remove(old + ".json"); err != nil {
		t.Fatal(err)
	}
	// To remove an unfinished upload would remove the object of that name too.
	part := filepath.Join(filepath.Dir(old), "."+filepath.Base(old)+".db.zst.part")
	if err := os.Mkdir(part, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{old + ".db.zst", part} {
		if err := os.Chtimes(path, time.Time{}, time.Now().AddDate(0, 0, -40)); err != nil {
			t.Fatal(err)
		}
	}
	put(t, w, day(2), nil)
	prune(t, c, put(t, w, day(3), nil))
	if _, err := os.Stat(old + ".db.zst"); err != nil {
		t.Error(err)
	}
}

// TestPartlyReadableBucket has records that cannot be read, and no permission to list uploads.
func TestPartlyReadableBucket(t *testing.T) {
	for _, v := range s3test.Env() {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
	server := s3test.New(t, s3test.Options{})
	p := server.Place("here")
	p.Keep = engine.BackupKeep{Daily: 1}
	w, err := store.OpenWriter(t.Context(), engine.Hands{}, p)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	archived, denied, old, newest := put(t, w, day(1), nil), put(t, w, day(2), nil), put(t, w, day(3), nil), put(t, w, day(4), nil)
	server.Fail(s3test.Fault{Requests: "^GET .*" + archived + ".json", Status: 403, Code: "InvalidObjectState"})
	server.Fail(s3test.Fault{Requests: "^GET .*" + denied + ".json", Status: 403, Code: "AccessDenied"})
	server.Fail(s3test.Fault{Requests: "^GET .*uploads", Status: 403, Code: "AccessDenied"})
	c := engine.Cluster{Name: "demo", Backups: []engine.BackupPlace{p}}
	if r := prune(t, c, newest); !slices.Equal(r.Removed, []string{old}) {
		t.Errorf("removed %q, want %s", r.Removed, old)
	}
	all, err := backup.List(t.Context(), engine.Look{}, c.Backups, "demo")
	if err != nil || len(all) != 3 || all[0].State != backup.Complete || all[1].State != backup.Damaged || !strings.Contains(all[2].Problem, "is archived") {
		t.Errorf("got %+v, %v", all, err)
	}

	server.Heal()
	server.Fail(s3test.Fault{Requests: "^GET .*json", Status: 403, Code: "AccessDenied"})
	_, err = backup.List(t.Context(), engine.Look{}, c.Backups, "demo")
	backuptest.WantError(t, err, "need permission")
}
