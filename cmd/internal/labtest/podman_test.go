package labtest

import (
	"os"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/programtest"
)

// newPodmanLab is newBareLab with podman on its hosts. An installation gets its image from the function image of
// testdata/install.sh.
func newPodmanLab(t *testing.T) *lab {
	layer := os.Getenv("ETCDPLAY_LAB_PODMAN")
	if layer == "" {
		t.Skip("ETCDPLAY_LAB_PODMAN is not set: this test is for make test ONLY=containers")
	}
	programtest.Program(t, "faultinject") // for the tests that kill it, or make it misread
	return newBareLab(t, layer)
}

// TestPodmanReplace replaces a member that podman runs in a unit, and reboots its host.
func TestPodmanReplace(t *testing.T) {
	c := newPodmanLab(t).reinstall(t, readText(t, "testdata/podman/run.sh"))
	before := c.ask(1, "member list")
	if !c.loseMember() {
		t.Fatalf("init refuses the replacement: %s", c.refusals)
	}
	if c.ask(1, "member list") == before {
		t.Errorf("no member was replaced:\n%s", before)
	}
	for host := 1; host <= 3; host++ {
		if got := c.shell(host, "podman ps --format '{{.Names}} {{.Image}}'"); !strings.HasPrefix(got, "etcd localhost/etcd:v3.5.") {
			t.Errorf("host %d: got the containers %q, want that of etcd", host, got)
		}
	}
}
