package backup

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/backuptest"
)

var someFiles = []backup.HostFile{{Host: "node1", Info: conn.Info{Path: "/etc/kubernetes/pki/ca.key", Mode: 0o600}, Content: []byte("the key")}}

func TestFilesOnlyEncrypted(t *testing.T) {
	backuptest.WantError(t, backup.Encode(io.Discard, strings.NewReader("the snapshot"), nil, someFiles), "only in encrypted backups")
	b := newBench(t)
	b.place.Recipients, b.place.IdentityFiles, b.place.KubernetesFiles = nil, nil, true
	_, err := b.store(t)
	backuptest.WantError(t, err, "add recipients")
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
