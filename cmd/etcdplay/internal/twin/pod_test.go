package twin

import (
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/unittext"
)

// TestPodUnit reads the unit as systemd would. Its paths are those of the host.
func TestPodUnit(t *testing.T) {
	text := writePodUnit(
		[]string{"--data-dir=/data/etcd", "--cert-file", "/data/my cert.crt", "--log-outputs=/dev/stderr", `--name=a"b`},
		map[string]string{"ETCD_WAL_DIR": "/data/wal", "LD_PRELOAD": "/data/x.so"},
		func(file string) string {
			if strings.HasPrefix(file, "/data/") {
				return "/mnt" + file
			}
			return ""
		})
	settings, err := unittext.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	last := map[string]string{}
	for _, set := range settings {
		last[set.Name] = set.Value
	}
	for name, want := range map[string][]string{
		"ExecStart":   {containerProgram, "--data-dir=/mnt/data/etcd", "--cert-file", "/mnt/data/my cert.crt", "--log-outputs=/dev/stderr", `--name=a"b`},
		"Environment": {"ETCD_WAL_DIR=/mnt/data/wal"},
	} {
		if got, err := unittext.Words(last[name]); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, want)
		}
	}
}
