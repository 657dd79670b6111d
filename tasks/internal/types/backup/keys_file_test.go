package backup

import (
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"

	"github.com/etcdplay/etcdplay/tasks/internal/format/agekeys"
)

// TestPastedKey reads a private key as it is after a copy from a password manager or from YAML.
func TestPastedKey(t *testing.T) {
	key, err := age.GenerateX25519Identity() //lint:ignore SA1019 the keys that users have
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(file, []byte("\uFEFF  # a comment\r\n  "+key.String()+" \r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if keys, err := agekeys.Read([]string{file}); err != nil || !canRead([]age.Recipient{key.Recipient()}, keys) {
		t.Errorf("got %d keys, %v", len(keys), err)
	}
}
