// Package backuptest has the keys, files and destinations that the tests of backups share. It must not know the format of a
// backup.
package backuptest

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
)

// OpenPlace returns a new place in a directory of this machine, and the cluster that has it.
func OpenPlace(t testing.TB, keep engine.BackupKeep) (store.Writer, engine.Cluster) {
	t.Helper()
	p := engine.BackupPlace{Name: "here", Directory: t.TempDir(), Keep: keep}
	w, err := store.OpenWriter(t.Context(), engine.Hands{}, p)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { w.Close() })
	return w, engine.Cluster{Name: "demo", Backups: []engine.BackupPlace{p}}
}

func NewKey(t testing.TB) (recipients, files []string) {
	t.Helper()
	key, err := age.GenerateX25519Identity() //lint:ignore SA1019 the keys that users have
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "backup.key")
	WriteFile(t, file, []byte("# a key\n"+key.String()+"\n"))
	return []string{key.Recipient().String()}, []string{file}
}

func WriteFile(t testing.TB, path string, text []byte) {
	t.Helper()
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
}

func WriteJSON(t testing.TB, path string, v any) {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	WriteFile(t, path, text)
}

func ReadText(t testing.TB, path string) []byte {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// WantError checks that an error has all the words.
func WantError(t testing.TB, err error, words ...string) {
	t.Helper()
	if err == nil {
		t.Errorf("got no error, want one with %q", words)
		return
	}
	for _, w := range words {
		if !strings.Contains(err.Error(), w) {
			t.Errorf("got %q, want it to have %q", err, w)
		}
	}
}
