package journal

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// TestNote: a journal that could not be written says why, until it is opened again.
func TestNote(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "r")
	j, err := Create(dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := j.Append(record{V: Version, T: "x"}); err != nil || Note(dir) != "" {
		t.Fatalf("got %v, note %q", err, Note(dir))
	}
	room := 0
	j.f = fullDisk{File: j.f.(*os.File), room: &room, reserve: filepath.Join(dir, reserveName), syncs: syscall.ENOSPC}
	if err := j.Append(record{T: "y"}); err == nil {
		t.Fatal("a full disk took a record")
	}
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
	if got := Note(dir); !strings.Contains(got, "no space left on device") {
		t.Errorf("got the note %q", got)
	}
	j, _, _, err = Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	if got := Note(dir); got != "" {
		t.Errorf("after it was opened again: got the note %q", got)
	}
}

// TestEndFreesSpace: a finished run keeps no space in reserve, and the time of its creation.
func TestEndFreesSpace(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "r")
	j, err := Create(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	path := filepath.Join(dir, reserveName)
	before, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range []string{"stop", "end"} {
		if err := j.Append(record{V: Version, T: kind}); err != nil {
			t.Fatal(err)
		}
		after, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		want := map[string]int64{"stop": Reserve}[kind]
		if after.Size() != want || !after.ModTime().Equal(before.ModTime()) {
			t.Errorf("after %s: got %d bytes of %s, want %d of %s", kind, after.Size(), after.ModTime(), want, before.ModTime())
		}
	}
}

// TestGiveUpSpace: a run that is over gives back the space that it still keeps, and one
// that can be resumed keeps it.
func TestGiveUpSpace(t *testing.T) {
	for _, tc := range []struct {
		last  string // kind of the last record; "" for none
		open  bool   // a process works on the run
		keeps int64
	}{
		{last: "end"},
		{last: "stop", keeps: Reserve},
		{last: "done", keeps: Reserve},
		{last: ""},
		{last: "", open: true, keeps: Reserve},
	} {
		dir := filepath.Join(t.TempDir(), "r")
		j, err := Create(dir)
		if err != nil {
			t.Fatal(err)
		}
		if tc.last != "" {
			for _, kind := range []string{"run", tc.last} {
				if err := j.Append(record{V: Version, T: kind}); err != nil {
					t.Fatal(err)
				}
			}
		}
		if !tc.open {
			if err := j.Close(); err != nil {
				t.Fatal(err)
			}
		}
		path := filepath.Join(dir, reserveName)
		if err := os.WriteFile(path, make([]byte, Reserve), 0o600); err != nil {
			t.Fatal(err)
		}
		GiveUpSpace(dir)
		if info, err := os.Stat(path); err != nil || info.Size() != tc.keeps {
			t.Errorf("after %q, open %v: got %v, %v; want %d bytes", tc.last, tc.open, info, err, tc.keeps)
		}
		if tc.open {
			_ = j.Close() // nothing was written
		}
	}
}
