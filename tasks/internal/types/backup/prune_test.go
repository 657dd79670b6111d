package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/backuptest"
)

// put writes a small backup of cluster demo that was taken at this time, and returns its name.
func put(t testing.TB, w store.Writer, taken time.Time, change func(*backup.Record)) string {
	t.Helper()
	b := smallRecord(taken)
	if change != nil {
		change(&b)
	}
	if err := writeBackup(t.Context(), w, b); err != nil {
		t.Fatal(err)
	}
	return b.Name
}

const smallObject = "compressed"

func smallRecord(taken time.Time) backup.Record {
	name := taken.UTC().Format(engine.IDTime) + "-0a1b"
	return backup.Record{
		Format: backup.Format, Name: name, Cluster: "demo", ClusterID: "c1", Taken: taken, Revision: 7, File: name + ".db.zst",
		Object: sumText([]byte(smallObject)), Trial: &backup.Trial{Etcd: "3.6.0"},
	}
}

// writeBackup writes the object and then the record, as etcd_backup_store does.
func writeBackup(ctx context.Context, w store.Writer, r backup.Record) error {
	raw, err := json.Marshal(r)
	if err != nil {
		return err
	}
	for _, f := range []struct {
		name string
		text []byte
	}{{r.File, []byte(smallObject)}, {r.Name + ".json", raw}} {
		sum := sumText(f.text)
		if err := w.Write(ctx, "demo/"+f.name, store.Content{From: bytes.NewReader(f.text), Size: sum.Size, SHA256: sum.SHA256}); err != nil {
			return err
		}
	}
	return nil
}

func day(n int) time.Time { return time.Date(2026, 3, n, 2, 0, 0, 0, time.UTC) }

func pruneValues(stored string) map[string]cty.Value {
	return map[string]cty.Value{"place": cty.StringVal("here"), "stored": cty.StringVal(stored)}
}

func TestPruneLaws(t *testing.T) {
	w, c := backuptest.OpenPlace(t, engine.BackupKeep{Daily: 2})
	stored := ""
	for n := range 5 {
		stored = put(t, w, day(n+1), nil)
	}
	dir := c.Backups[0].Directory
	law := enginetest.Case{Cluster: c, Args: pruneValues(stored), Fingerprint: func(t testing.TB) string { return enginetest.Tree(t, dir) }}
	t.Run("removes three", func(t *testing.T) { enginetest.Run(t, Prune(), law) })
	law.Already = true
	t.Run("has nothing to remove", func(t *testing.T) { enginetest.Run(t, Prune(), law) })
}

// listNames returns all files of a place's directory.
func listNames(t testing.TB, dir string) []string {
	t.Helper()
	var names []string
	err := filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			names = append(names, strings.TrimPrefix(path, dir+"/"))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// TestPruneLeavesOthers removes old backups beside everything else that may be in a place.
func TestPruneLeavesOthers(t *testing.T) {
	w, c := backuptest.OpenPlace(t, engine.BackupKeep{Daily: 1})
	dir := c.Backups[0].Directory
	old := put(t, w, day(1), nil)
	stays := []string{
		put(t, w, day(2), func(r *backup.Record) { r.ClusterID = "c2" }),
		put(t, w, day(3), func(r *backup.Record) { r.Object.Size++ }),
		put(t, w, day(4), func(r *backup.Record) { r.File = "precious.db" }), // somebody has edited the record
		put(t, w, day(20), nil),
		put(t, w, day(10), nil),
	}
	stored := stays[len(stays)-1]
	write := func(name string, age time.Duration) {
		t.Helper()
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, time.Time{}, time.Now().Add(-age)); err != nil {
			t.Fatal(err)
		}
	}
	const month = 30 * 24 * time.Hour
	leftovers := []string{"demo/20250101T000000Z-0001.db.zst", "demo/20250101T000000Z-0002.db.zst.age"}
	for _, name := range leftovers {
		write(name, month)
	}
	foreign := []string{
		"demo/20250101T000000Z-0003.db.zst", "demo/notes.txt", "demo/snapshot.db.zst", "demo/20250101T000000Z-0004.db", "other/20250101T000000Z-0005.db.zst", "20250101T000000Z-0006.db.zst",
	}
	write(foreign[0], time.Hour) // its run may be resumed
	for _, name := range foreign[1:] {
		write(name, month)
	}
	before := listNames(t, dir)

	r := prune(t, c, stored)
	if got := r.Removed; !slices.Equal(got, []string{old}) {
		t.Errorf("removed %q, want %q", got, old)
	}
	if r.Kept != len(stays) {
		t.Errorf("kept %d, want %d", r.Kept, len(stays))
	}
	gone := append([]string{"demo/" + old + ".json", "demo/" + old + ".db.zst"}, leftovers...)
	want := slices.DeleteFunc(before, func(name string) bool { return slices.Contains(gone, name) })
	if got := listNames(t, dir); !slices.Equal(got, want) {
		t.Errorf("the place has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// prune runs the task type as a run does, on this machine.
func prune(t testing.TB, c engine.Cluster, stored string) pruneResults {
	t.Helper()
	r, err := tryPrune(t.Context(), c, nil, stored)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// tryPrune observes, plans, applies and verifies as a run does.
func tryPrune(ctx context.Context, c engine.Cluster, host conn.Host, stored string) (pruneResults, error) {
	h := engine.Hands{Cluster: c, RunID: stored, Say: func(string, ...any) {}, Host: host}
	if host != nil {
		h.Look.Host = host
	}
	a := pruneArgs{Place: c.Backups[0].Name, Stored: stored}
	s, err := observePrune(ctx, h.Look, a)
	if err != nil {
		return pruneResults{}, err
	}
	planned, r := planPrune(engine.Planning{Observed: true}, a, s)
	if planned.Needed {
		if r, err = applyPrune(ctx, h, a, s); err != nil {
			return r, err
		}
	}
	return r, verifyPrune(ctx, h.Look, a, r)
}

// TestPruneNeedsStored removes nothing without the new backup.
func TestPruneNeedsStored(t *testing.T) {
	w, c := backuptest.OpenPlace(t, engine.BackupKeep{Daily: 1})
	put(t, w, day(1), nil)
	put(t, w, day(2), nil)
	damaged := put(t, w, day(3), func(r *backup.Record) { r.Object.Size++ })
	before := listNames(t, c.Backups[0].Directory)
	for _, stored := range []string{damaged, smallRecord(day(4)).Name} {
		if _, err := tryPrune(t.Context(), c, nil, stored); err == nil || !errors.Is(err, engine.ErrDefinite) || !strings.Contains(err.Error(), stored) {
			t.Errorf("%s: got %v, want a definite error that names it", stored, err)
		}
	}
	if got := listNames(t, c.Backups[0].Directory); !slices.Equal(got, before) {
		t.Errorf("the place has %q, want %q", got, before)
	}
}

// TestPrunePlan counts the backup that the run will store.
func TestPrunePlan(t *testing.T) {
	w, c := backuptest.OpenPlace(t, engine.BackupKeep{Daily: 2})
	first := put(t, w, day(1), nil)
	put(t, w, day(2), nil)
	a := pruneArgs{Place: "here", Stored: smallRecord(day(3)).Name}
	s, err := observePrune(t.Context(), engine.Look{Cluster: c}, a)
	if err != nil {
		t.Fatal(err)
	}
	planned, r := planPrune(engine.Planning{Observed: true}, a, s)
	if !planned.Needed || planned.Summary != "here: delete 1 of 3 backups" || !slices.Equal(r.Removed, []string{first}) || r.Kept != 2 {
		t.Errorf("got %+v, %+v", planned, r)
	}
}

// mortal is a host on which nothing works any more after some removals.
type mortal struct {
	conn.Host
	left int
}

var errKilled = errors.New("killed")

func (m *mortal) Remove(ctx context.Context, path string, recursive bool) error {
	if m.left--; m.left < 0 {
		return errKilled
	}
	return m.Host.Remove(ctx, path, recursive)
}

// TestPruneKilled stops the task before each of its removals, and resumes it.
func TestPruneKilled(t *testing.T) {
	host, err := local.Dial("nas")
	if err != nil {
		t.Fatal(err)
	}
	for n := 0; ; n++ {
		w, c := backuptest.OpenPlace(t, engine.BackupKeep{Daily: 1})
		for n := range 3 {
			put(t, w, day(n+1), nil)
		}
		c.Backups[0].Host = "nas"
		a := pruneArgs{Place: "here", Stored: smallRecord(day(3)).Name}
		look := engine.Look{Host: host, Cluster: c, Say: func(string, ...any) {}}
		before, err := observePrune(t.Context(), look, a)
		if err != nil {
			t.Fatal(err)
		}
		_, killed := applyPrune(t.Context(), engine.Hands{Look: look, Host: &mortal{host, n}}, a, before)

		found, err := backup.List(t.Context(), look, c.Backups, "demo")
		if err != nil || slices.ContainsFunc(found, func(b backup.Backup) bool { return b.State != backup.Complete && !b.LostObject }) || found[0].Name != a.Stored {
			t.Fatalf("killed after %d removals: %+v, %v", n, found, err)
		}
		settled, r, err := settlePrune(t.Context(), look, a, before)
		if err != nil || (settled == engine.Done) != (len(found) == 1) {
			t.Fatalf("killed after %d removals: settled as %s, %v, with %d backups", n, settled, err, len(found))
		}
		if settled != engine.Done {
			if r, err = tryPrune(t.Context(), c, host, a.Stored); err != nil {
				t.Fatalf("resumed after %d removals: %v", n, err)
			}
		}
		if r.Kept != 1 {
			t.Errorf("resumed after %d removals: kept %d, want 1", n, r.Kept)
		}
		if left := listNames(t, c.Backups[0].Directory); slices.ContainsFunc(left, func(name string) bool { return !strings.Contains(name, a.Stored) }) {
			t.Errorf("resumed after %d removals: the place has %q", n, left)
		}
		if killed == nil {
			break
		}
	}
}
