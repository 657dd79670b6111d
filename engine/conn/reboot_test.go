package conn

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestRebootIsNotSoft runs the script with a function in the place of systemctl, and without a path to any program.
func TestRebootIsNotSoft(t *testing.T) {
	file := filepath.Join(t.TempDir(), "boot")
	if err := os.WriteFile(file, []byte("one\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	script := strings.NewReplacer(BootIDFile, file, RebootMark, file+".mark").Replace(rebootScript)
	out, err := exec.Command("/bin/sh", "-c", `PATH=/none; systemctl() { echo "$1 $SYSTEMCTL_SKIP_AUTO_SOFT_REBOOT"; }; `+script, "sh", "one").Output()
	if string(out) != "reboot 1\n" {
		t.Errorf("got %q, %v, want a reboot that is never soft", out, err)
	}
}
