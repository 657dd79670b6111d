package journal

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdplay/etcdplay/engine/internal/disktest"
)

func TestSyncOrder(t *testing.T) {
	disktest.Check(t, func(dir string) {
		dir = filepath.Join(dir, "state", "runs", "r")
		j, err := Create(dir)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(j.Append(record{V: Version}), j.Tear(record{}), j.Close()); err != nil {
			t.Fatal(err)
		}
		if j, _, _, err = Open(dir); err != nil {
			t.Fatal(err)
		}
		if err := j.Close(); err != nil {
			t.Fatal(err)
		}
	}, `
		# Create syncs each folder that has a new entry.
		mkdir state
		sync .
		mkdir state/runs
		sync state
		mkdir state/runs/r
		create state/runs/r/journal
		create state/runs/r/reserve
		write state/runs/r/reserve
		create state/runs/r/note
		write state/runs/r/note
		sync state/runs/r/journal
		sync state/runs/r
		sync state/runs

		# Append, and Tear.
		write state/runs/r/journal
		sync state/runs/r/journal
		create state/runs/r/count
		truncate state/runs/r/count
		write state/runs/r/journal

		# Open cuts the torn line only when the copy is on disk.
		create state/runs/r/journal.broken.1
		write state/runs/r/journal.broken.1
		sync state/runs/r/journal.broken.1
		sync state/runs/r
		truncate state/runs/r/journal
		sync state/runs/r/journal
		create state/runs/r/note
		write state/runs/r/note
	`)
}

func TestReplaceFileSyncOrder(t *testing.T) {
	disktest.Check(t, func(dir string) {
		path := filepath.Join(dir, "owner")
		if err := ReplaceFile(path, []byte("old")); err != nil {
			t.Fatal(err)
		}
		full := errors.New("the disk is full")
		err := ReplaceFileWith(path, 0o600, func(*os.File) error { return full })
		if !errors.Is(err, full) {
			t.Errorf("got %v, want %v", err, full)
		}
		if got, err := os.ReadFile(path); string(got) != "old" {
			t.Errorf("got %q, %v, want the old content", got, err)
		}
	}, `
		create TEMP
		write TEMP
		sync TEMP
		rename TEMP owner
		sync .

		# A failed write renames nothing, and leaves nothing behind.
		create TEMP
		unlink TEMP
	`)
}
