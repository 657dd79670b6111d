package journal

import (
	"errors"
	"path/filepath"
	"testing"
)

// The mirror gets what is on disk, and after its refusal nothing more is written.
func TestMirror(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "runs", "run")
	j, err := Create(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	refused, calls := errors.New("another machine has the run"), 0
	j.Mirror = func(payload []byte) error {
		if have, err := Read(dir); err != nil || string(have[len(have)-1]) != string(payload) {
			t.Errorf("got %s with %s on disk, %v", payload, have, err)
		}
		if calls++; calls == 2 {
			return refused
		}
		return nil
	}
	for n, want := range []error{nil, refused, refused} {
		if err := j.Append(map[string]int{"v": Version, "n": n}); !errors.Is(err, want) {
			t.Errorf("record %d: got %v, want %v", n, err, want)
		}
	}
	if have, _ := Read(dir); len(have) != 2 || calls != 2 {
		t.Errorf("got %d records and %d calls, want 2 of each", len(have), calls)
	}
}
