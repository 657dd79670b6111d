package ssh

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/hostshell"
)

// TestLabel sets the label that SELinux's policy has for a file, and none where it has none. Functions
// of the shell stand in for SELinux's programs.
func TestLabel(t *testing.T) {
	script := strings.ReplaceAll(hostshell.Attributes, "/sys/fs/selinux/enforce", "/") + `
policy=$1
matchpathcon() { echo "$policy"; }
chcon() { printf %s "$2"; }
label_as /etc/a /etc/a.new`
	for policy, want := range map[string]string{"system_u:object_r:etc_t:s0": "system_u:object_r:etc_t:s0", "<<none>>": ""} {
		if got, err := exec.Command("sh", "-c", script, "sh", policy).CombinedOutput(); err != nil || string(got) != want {
			t.Errorf("%s: got %q, %v, want %q", policy, got, err, want)
		}
	}
}
