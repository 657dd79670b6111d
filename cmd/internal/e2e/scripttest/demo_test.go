package scripttest

import (
	"bufio"
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// A demonstration that is interrupted leaves nothing either.
func TestDemoInterrupted(t *testing.T) {
	skipSlow(t)
	dir := t.TempDir()
	cmd := exec.Command(programtest.Program(t), "demo")
	cmd.Env = append(os.Environ(), "TMPDIR="+dir, "HOME="+dir)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var said strings.Builder
	for lines := bufio.NewScanner(out); lines.Scan(); {
		said.WriteString(lines.Text() + "\n")
		if strings.Contains(lines.Text(), "task.stop ") && strings.Contains(said.String(), "\nRun ") {
			if err := cmd.Process.Signal(unix.SIGINT); err != nil {
				t.Fatal(err)
			}
		}
	}
	err = cmd.Wait()
	var ended *exec.ExitError
	if !errors.As(err, &ended) || ended.ExitCode() != runs.ExitInterrupted {
		t.Errorf("got %v, want exit code %d; it said:\n%s", err, runs.ExitInterrupted, said.String())
	}
	if !strings.Contains(said.String(), "The cluster is stopped and removed") {
		t.Errorf("it did not bring its sandbox down:\n%s", said.String())
	}
	left, err := os.ReadDir(dir)
	if err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

func skipSlow(t *testing.T) {
	t.Helper()
	conntest.SkipSlow(t, "starts etcd")
}
