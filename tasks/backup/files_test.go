package backup

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/format/agekeys"
)

var someFiles = []hostFile{{host: "node1", info: conn.Info{Path: "/etc/kubernetes/pki/ca.key", Mode: 0o600}, content: []byte("the key")}}

// TestFilesWithTar takes the way that the documentation has for a machine without etcdplay.
func TestFilesWithTar(t *testing.T) {
	recipients, keyFiles := newKey(t)
	var object bytes.Buffer
	if err := encode(&object, strings.NewReader("the snapshot"), recipients, someFiles); err != nil {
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

func TestFilesOnlyEncrypted(t *testing.T) {
	wantError(t, encode(io.Discard, strings.NewReader("the snapshot"), nil, someFiles), "only in encrypted backups")
	b := newBench(t)
	b.place.Recipients, b.place.IdentityFiles, b.place.KubernetesFiles = nil, nil, true
	_, err := b.store(t)
	wantError(t, err, "add recipients")
}

func TestParseAPIServer(t *testing.T) {
	const mounts = `, volumeMounts: [{name: all, mountPath: /etc}, {name: one, mountPath: /etc/enc.yaml}, {name: all, mountPath: /sub, subPath: s}]}],
  volumes: [{name: all, hostPath: {path: /host}}, {name: one, hostPath: {path: /root/enc.yaml}}]}`
	for flags, want := range map[string][]string{
		"": {"/etc/kubernetes/pki"},
		"--service-account-signing-key-file=/etc/ssl/sa.key":                   {"/host/ssl"},
		"--encryption-provider-config, /etc/enc.yaml":                          {"/etc/kubernetes/pki", "/root/enc.yaml"},
		"--encryption-provider-config=/a, --encryption-provider-config=/sub/b": {"/etc/kubernetes/pki", "/host/s/b"},
		"--encryption-provider-config-automatic-reload=true":                   {"/etc/kubernetes/pki"},
	} {
		got, ok := parseAPIServer([]byte("spec: {containers: [{command: [kube-apiserver], args: [" + flags + "]" + mounts))
		if !ok || !slices.Equal(got, want) {
			t.Errorf("%s: got %q, %v; want %q", flags, got, ok, want)
		}
	}
	if got, ok := parseAPIServer([]byte("spec: [")); ok {
		t.Errorf("got %q of a broken manifest", got)
	}
}
