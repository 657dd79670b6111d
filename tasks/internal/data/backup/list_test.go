package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/backuptest"
)

// putRecord writes the record of a backup to a place, and an object with its size.
func putRecord(t testing.TB, dir, cluster, run string, change func(*Record)) {
	t.Helper()
	taken := engine.TimeOfID(run)
	r := Record{Format: 1, Etcdplay: "0.1.0", Name: run, Cluster: cluster, Taken: taken, File: run + ".db.zst", Object: Sum{Size: 5}}
	folder := filepath.Join(dir, cluster)
	if err := os.MkdirAll(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	backuptest.WriteFile(t, filepath.Join(folder, r.File), []byte("hello"))
	if change != nil {
		change(&r)
	}
	backuptest.WriteJSON(t, filepath.Join(folder, run+".json"), r)
}

func TestList(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	run := func(day int) string { return fmt.Sprintf("202612%02dT021500Z-48c6", day) }
	at := func(day int, ending string) string { return filepath.Join(dir, "demo", run(day)+ending) }
	putRecord(t, dir, "demo", run(1), nil)
	putRecord(t, dir, "demo", run(2), func(r *Record) { r.Object.Size = 6 })
	putRecord(t, dir, "demo", run(3), nil)
	putRecord(t, dir, "demo", run(4), func(r *Record) { r.File = "../../etc/passwd" })
	putRecord(t, dir, "demo", run(5), nil)
	putRecord(t, dir, "demo", run(8), nil)
	putRecord(t, dir, "prod", run(9), func(r *Record) { r.Cluster = "former name" })
	putRecord(t, other, "demo", run(7), nil)
	if err := os.Remove(at(3, ".db.zst")); err != nil {
		t.Fatal(err)
	}
	backuptest.WriteFile(t, at(5, ".json"), []byte(`{"format":1,`))
	// A later release may change every field but these two.
	backuptest.WriteFile(t, at(6, ".json"), []byte(`{"format":2,"etcdplay":"2.1.0","name":["?"],"taken":7}`))
	// Later releases of this format may add fields.
	var added map[string]any
	if err := json.Unmarshal(backuptest.ReadText(t, at(8, ".json")), &added); err != nil {
		t.Fatal(err)
	}
	added["shards"] = []int{1}
	backuptest.WriteJSON(t, at(8, ".json"), added)
	backuptest.WriteFile(t, at(10, ".db.zst"), []byte("no record"))
	// None of these is a backup.
	backuptest.WriteFile(t, filepath.Join(dir, "demo", "notes.json"), []byte(`{"format":1}`))
	backuptest.WriteFile(t, filepath.Join(dir, "demo", "README"), nil)

	places := []engine.BackupPlace{
		{Name: "a", Directory: dir},
		{Name: "gone", Host: "nas", Directory: "/srv"},
		{Name: "b", Directory: other},
	}
	l := engine.Look{At: nobody}
	all, err := List(t.Context(), l, places, "demo")
	backuptest.WantError(t, err, "gone", "nobody is there")
	var got []string
	for _, b := range all {
		problem, _, _ := strings.Cut(b.Problem, ": the record is lost")
		got = append(got, strings.TrimSpace(fmt.Sprintf("%s %s %s %s", b.Place, b.Taken.Format("02"), b.State, problem)))
	}
	want := []string{
		"a 10 damaged " + run(10) + ".db.zst has no record",
		"a 08 complete",
		"b 07 complete",
		"a 06 newer it was stored by etcdplay 2.1.0; use that version, or a later one, to restore it",
		"a 05 damaged its record cannot be read: unexpected end of JSON input",
		"a 04 damaged its record cannot be read: " + run(4) + ".json is not the record of this backup",
		"a 03 damaged " + run(3) + ".db.zst is missing",
		"a 02 damaged " + run(2) + ".db.zst has 5 bytes instead of 6",
		"a 01 complete",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}

	all, err = List(t.Context(), l, places[:1], "")
	if err != nil || len(all) != 9 || all[1].Cluster != "prod" {
		t.Errorf("of all clusters, got %v, %+v", err, all)
	}
}

// TestFirstFormat reads a backup as release 0.1 has stored it. Every later release has to read it too,
// so these files must not change.
func TestFirstFormat(t *testing.T) {
	p := engine.BackupPlace{Name: "old", Directory: "testdata/format-1", IdentityFiles: []string{"testdata/format-1/backup.key"}}
	p.Directory, _ = filepath.Abs(p.Directory)
	l := engine.Look{Progress: func(int64, int64) {}}
	all, err := List(t.Context(), l, []engine.BackupPlace{p}, "")
	if err != nil || len(all) != 2 {
		t.Fatalf("got %v, %+v", err, all)
	}
	for _, b := range all {
		to := filepath.Join(t.TempDir(), "x.db")
		if err := Unpack(t.Context(), l, p, b, to); err != nil || b.Revision != 4242 || b.Trial == nil {
			t.Errorf("%s: got %v, %+v", b.Name, err, b)
		} else if text := backuptest.ReadText(t, to); !strings.HasPrefix(string(text), "a snapshot of etcd\n") {
			t.Errorf("%s: got %.50q", b.Name, text)
		}
	}
}

func BenchmarkList(b *testing.B) {
	dir := b.TempDir()
	for i := range 3000 {
		putRecord(b, dir, "demo", fmt.Sprintf("2026%02d%02dT%02d0000Z-48c6", 1+i/(24*28), 1+i/24%28, i%24), nil)
	}
	places := []engine.BackupPlace{{Name: "a", Directory: dir}}
	for b.Loop() {
		if all, err := List(b.Context(), engine.Look{}, places, "demo"); err != nil || len(all) != 3000 {
			b.Fatal(err, len(all))
		}
	}
}

func nobody(_ context.Context, host string) (conn.Reader, error) {
	return nil, fmt.Errorf("%w: nobody is there", conn.ErrUnreachable)
}
