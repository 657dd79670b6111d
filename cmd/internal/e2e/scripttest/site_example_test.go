package scripttest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
)

// TestSiteExample runs the scenarios of playbooks/site-example as a site would: with the released program
// alone, as an ordinary user.
func TestSiteExample(t *testing.T) {
	skipSlow(t)
	t.Parallel()
	dir, err := os.MkdirTemp("", "site-example") // another user cannot enter that of t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) }) // the test has failed or not
	exe, tmp := filepath.Join(dir, "etcdplay"), filepath.Join(dir, "tmp")
	err = errors.Join(
		os.CopyFS(filepath.Join(dir, "playbooks"), os.DirFS(filepath.Join(projectDir, "playbooks"))), os.Mkdir(tmp, 0o700), os.Chmod(tmp, 0o777),
		exec.Command("cp", programtest.Program(t), exe).Run(), exec.Command("chmod", "-R", "a+rX", dir).Run(),
	)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(exe, "test")
	cmd.Dir, cmd.Env = filepath.Join(dir, "playbooks", "site-example"), []string{"PATH=/usr/bin:/bin", "TMPDIR=" + tmp}
	if os.Getuid() == 0 {
		const nobody = 65534
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	}
	scenarios, _ := filepath.Glob(filepath.Join(cmd.Dir, "tests", "*.txtar")) // the patterns are valid
	ofPatroni, _ := filepath.Glob(filepath.Join(cmd.Dir, "patroni", "tests", "*.txtar"))
	scenarios = append(scenarios, ofPatroni...)
	out, err := cmd.CombinedOutput()
	if want := fmt.Sprintf("\n%d passed, 0 failed.\n", len(scenarios)); err != nil || !strings.HasSuffix(string(out), want) {
		t.Errorf("got %v:\n%s\nwant%s", err, out, want)
	}
	if left, err := os.ReadDir(tmp); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
	for _, file := range scenarios {
		if text, err := os.ReadFile(file); err != nil || strings.Count(string(text), "\n") > 15 {
			t.Errorf("%s has more than 15 lines: %v", filepath.Base(file), err)
		}
	}
}
