package backup

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/format/agekeys"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/backuptest"
)

var someFiles = []HostFile{{Host: "node1", Info: conn.Info{Path: "/etc/kubernetes/pki/ca.key", Mode: 0o600}, Content: []byte("the key")}}

// TestFilesWithTar takes the way that the documentation has for a machine without etcdplay.
func TestFilesWithTar(t *testing.T) {
	recipients, keyFiles := backuptest.NewKey(t)
	var object bytes.Buffer
	if err := Encode(&object, strings.NewReader("the snapshot"), recipients, someFiles); err != nil {
		t.Fatal(err)
	}
	keys, err := agekeys.Read(keyFiles)
	if err != nil {
		t.Fatal(err)
	}
	tar := exec.Command("sh", "-c", "tail -c +9 | tar -x")
	tar.Dir = t.TempDir()
	if tar.Stdin, err = age.Decrypt(&object, keys...); err != nil {
		t.Fatal(err)
	}
	if out, err := tar.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if got, err := os.ReadFile(filepath.Join(tar.Dir, "node1/etc/kubernetes/pki/ca.key")); string(got) != "the key" {
		t.Errorf("got %q, %v; want the key", got, err)
	}
}
