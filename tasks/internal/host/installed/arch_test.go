package installed

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestVersionOnARM reads the version of an etcd that, like 3.4 on arm64, needs a variable for that.
func TestVersionOnARM(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"uname": "echo aarch64",
		"etcd":  `[ "$ETCD_UNSUPPORTED_ARCH" = arm64 ] && echo 'etcd Version: 3.4.45'`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+text+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	ask := exec.Command("sh", "-c", EtcdVersion+`version "$r/etcd"`)
	ask.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "SANDBOX_ROOT=" + dir}
	if out, err := ask.Output(); string(out) != "3.4.45\n" {
		t.Errorf("got %q, %v, want 3.4.45", out, err)
	}
}
