package backup

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/backuptest"
)

// fetchIn fetches a backup of the bench's cluster, as a run with this ID does.
func (b *bench) fetchIn(t testing.TB, stateDir, run, name string, more ...engine.BackupPlace) (backup.Fetched, error) {
	t.Helper()
	l := b.look()
	l.StateDir, l.RunID = stateDir, run
	l.Cluster.Backups = append(l.Cluster.Backups, more...)
	l.At = func(context.Context, string) (conn.Reader, error) { return nil, conn.ErrUnreachable }
	return observeFetch(t.Context(), l, backup.FetchArgs{Name: name})
}

func TestFetch(t *testing.T) {
	b, state := newBench(t), filepath.Join(t.TempDir(), "state")
	x := b.stored(t)
	f, err := b.fetchIn(t, state, "run1", "latest")
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(backuptest.ReadText(t, f.Path), b.content) || f.Name != x.Name || f.Place != b.place.Name {
		t.Errorf("got %+v, which is not the snapshot", f)
	}
	for path, want := range map[string]os.FileMode{f.Path: 0o600, filepath.Dir(f.Path): 0o700 | os.ModeDir} {
		if i, err := os.Stat(path); err != nil || i.Mode() != want {
			t.Errorf("%s has mode %v, want %v (%v)", path, i.Mode(), want, err)
		}
	}

	// Nothing is loaded again, neither by another run nor by the same one, which needs no storage at all.
	backuptest.WriteFile(t, b.object(x), make([]byte, x.Object.Size))
	if _, err := b.fetchIn(t, state, "run2", x.Name); err != nil {
		t.Errorf("another run: %v", err)
	}
	away := b.place.Directory + ".away"
	if err := os.Rename(b.place.Directory, away); err != nil {
		t.Fatal(err)
	}
	if again, err := b.fetchIn(t, state, "run1", "latest"); err != nil || again.Path != f.Path {
		t.Errorf("the same run: got %+v, %v", again, err)
	}

	// Once no command holds it, the directory has only the choices of the two plans stay.
	if err := backup.Tidy(state); err != nil {
		t.Fatal(err)
	}
	if left := namesIn(t, filepath.Dir(f.Path)); len(left) != 3 || backup.Exists(f.Path) {
		t.Errorf("left: %v", left)
	}
}

// TestFetchAsPlanned holds a run to the backup that its plan has shown.
func TestFetchAsPlanned(t *testing.T) {
	b, state := newBench(t), t.TempDir()
	x := b.stored(t)
	f, err := b.fetchIn(t, state, "run1", "latest")
	if err != nil {
		t.Fatal(err)
	}
	newer := x.Record
	newer.Name, newer.File, newer.Taken = "20261123T095500Z-7f3a", "20261123T095500Z-7f3a.db.zst.age", x.Taken.AddDate(0, 0, 1)
	folder := filepath.Join(b.place.Directory, "demo")
	backuptest.WriteFile(t, filepath.Join(folder, newer.File), backuptest.ReadText(t, b.object(x)))
	backuptest.WriteJSON(t, filepath.Join(folder, newer.Name+".json"), newer)
	if err := os.Remove(f.Path); err != nil {
		t.Fatal(err)
	}
	if again, err := b.fetchIn(t, state, "run1", "latest"); err != nil || again.Name != x.Name {
		t.Errorf("got %+v, %v, want %s again", again, err, x.Name)
	}
	if other, err := b.fetchIn(t, state, "run2", "latest"); err != nil || other.Name != newer.Name {
		t.Errorf("another run: got %+v, %v, want %s", other, err, newer.Name)
	}

	// A damaged backup is refused, and the next older backup is named.
	backuptest.WriteFile(t, filepath.Join(folder, newer.File), make([]byte, newer.Object.Size))
	if err := backup.Tidy(state); err != nil {
		t.Fatal(err)
	}
	_, err = b.fetchIn(t, state, "run3", "latest")
	backuptest.WantError(t, err, newer.Name, "damaged", "The next older backup is "+x.Name)

	// Another place may have the same backup intact.
	second := b.place
	second.Name, second.Directory = "second", t.TempDir()
	if err := os.CopyFS(second.Directory, os.DirFS(b.place.Directory)); err != nil {
		t.Fatal(err)
	}
	backuptest.WriteFile(t, filepath.Join(second.Directory, "demo", newer.File), backuptest.ReadText(t, b.object(x)))
	if f, err = b.fetchIn(t, state, "run4", "latest", second); err != nil || f.Place != "second" || len(f.Notes) != 1 {
		t.Errorf("got %+v, %v, want the second place and a note on the first", f, err)
	}
}

func TestFetchRefuses(t *testing.T) {
	b, state := newBench(t), t.TempDir()
	x := b.stored(t)
	away := engine.BackupPlace{Name: "away", Host: "nas", Directory: "/srv"}
	_, err := b.fetchIn(t, state, "run1", "20250101T000000Z-0000", away)
	backuptest.WantError(t, err, `no backup "20250101T000000Z-0000"`, "Not searched: ", "Backups of cluster demo: "+x.Name)
	_, err = b.fetchIn(t, state, "run1", "2025-01-01")
	backuptest.WantError(t, err, "up to 2025-01-01", x.Name)

	l := b.look()
	l.StateDir, l.Cluster.Name = state, "prod"
	_, err = observeFetch(t.Context(), l, backup.FetchArgs{Name: x.Name})
	backuptest.WantError(t, err, "is from cluster demo", "no backups of cluster prod")
	_, err = observeFetch(t.Context(), l, backup.FetchArgs{Name: "latest"})
	backuptest.WantError(t, err, "no backups of cluster prod", "only of demo")
	l.Cluster.Backups = nil
	_, err = observeFetch(t.Context(), l, backup.FetchArgs{Name: "latest"})
	backuptest.WantError(t, err, "no backup block")

	d, err := backup.OpenFetchDir(state)
	if err != nil {
		t.Fatal(err)
	}
	backuptest.WantError(t, d.CheckSpace(l, 1<<60), "XDG_STATE_HOME")
}
