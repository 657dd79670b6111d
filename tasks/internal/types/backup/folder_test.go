package backup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

// TestLocalSnapshots holds that snapshots of failed runs do not pile up, that the newest good one
// stays until there is another, and that nothing else is removed.
func TestLocalSnapshots(t *testing.T) {
	dir := t.TempDir()
	const tried, older, cut, now = "20261223T021500Z-0002", "20261222T021500Z-0001", "20261224T021500Z-0003", "20261225T021500Z-0004"
	for _, name := range []string{
		older + "/snapshot.db", older + "/snapshot.db.trial.json", tried + "/snapshot.db", tried + "/snapshot.db.trial.json",
		cut + "/snapshot.db.etcdplay." + cut + ".part", "notes/todo.txt", "20261220T021500Z-0000.json",
	} {
		path := filepath.Join(dir, "demo", name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte("0123456789"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	left := func() string {
		entries, err := os.ReadDir(filepath.Join(dir, "demo"))
		if err != nil {
			t.Fatal(err)
		}
		var names []string
		for _, e := range entries {
			names = append(names, e.Name())
		}
		return strings.Join(names, " ")
	}
	l := engine.Look{RunID: now, Cluster: engine.Cluster{Name: "demo"}}
	s, err := observeBegin(t.Context(), l, beginArgs{Dir: &dir})
	if err != nil {
		t.Fatal(err)
	}
	if r, err := applyBegin(t.Context(), engine.Hands{Look: l}, beginArgs{Dir: &dir}, s); err != nil || r.Snapshot != filepath.Join(dir, "demo", now, "snapshot.db") {
		t.Fatalf("got %+v, %v", r, err)
	}
	if got, want := left(), "20261220T021500Z-0000.json "+tried+" "+now+" notes"; got != want {
		t.Errorf("after the beginning: got %s, want %s", got, want)
	}
	if s, err := observeBegin(t.Context(), l, beginArgs{Dir: &dir}); err != nil || len(s.Removes) > 0 || !s.Exists {
		t.Errorf("once more: got %+v, %v", s, err)
	}

	all := []localSnapshot{{Run: cut, Bytes: 1}, {Run: tried, Bytes: 100, Tried: true}}
	if got := superfluous(all, 299); len(got) != 2 {
		t.Errorf("without enough space: got %v, want all removed", got)
	}

	done, err := observeDone(t.Context(), l, doneArgs{Dir: &dir})
	if err != nil {
		t.Fatal(err)
	}
	if r, err := applyDone(t.Context(), engine.Hands{Look: l}, doneArgs{Dir: &dir}, done); err != nil || !r.Changed {
		t.Errorf("got %+v, %v", r, err)
	}
	if got, want := left(), "20261220T021500Z-0000.json notes"; got != want {
		t.Errorf("at the end: got %s, want %s", got, want)
	}
}
