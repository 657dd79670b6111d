package ssh

import (
	"os/exec"
	"strings"
	"testing"
)

// TestBusyBox holds that a shell says what the host lacks instead of becoming ready.
func TestBusyBox(t *testing.T) {
	cmd := exec.Command("sh", "-c", "READY=mark; stat() { return 1; }\n"+shellScript())
	out, err := cmd.CombinedOutput()
	if err == nil || strings.Contains(string(out), "mark") || !strings.Contains(string(out), "install coreutils") {
		t.Errorf("got %v and %q, want a failure that names coreutils", err, out)
	}
}
