package scratch

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"
)

const parentVariable = "SCRATCH_TEST_PARENT"

func TestMain(m *testing.M) {
	if parent := os.Getenv(parentVariable); parent != "" {
		d, err := New(parent, "test")
		if err != nil || os.WriteFile(d.Path+"/secret", nil, 0o600) != nil {
			os.Exit(1)
		}
		fmt.Println(d.Path, d.remover.Process.Pid)
		time.Sleep(time.Hour)
	}
	os.Exit(m.Run())
}

// startOwner starts a process group that has a directory in parent.
func startOwner(t *testing.T, parent string) (kill func(), dir string, remover int) {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env, cmd.SysProcAttr = append(os.Environ(), parentVariable+"="+parent), &syscall.SysProcAttr{Setpgid: true}
	out, err := cmd.StdoutPipe()
	if err := errors.Join(err, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	kill = func() {
		if cmd.ProcessState == nil {
			_, _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL), cmd.Wait() // it ends by that signal
		}
	}
	t.Cleanup(kill)
	if _, err := fmt.Fscan(bufio.NewReader(out), &dir, &remover); err != nil {
		t.Fatal(err)
	}
	return kill, dir, remover
}

func awaitRemoval(t *testing.T, dir string, meanwhile func()) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		meanwhile()
		if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s is left", dir)
		}
	}
}

func TestKillLeavesNothing(t *testing.T) {
	kill, dir, _ := startOwner(t, t.TempDir())
	if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("got %v, %v, want a private directory", info, err)
	}
	kill()
	awaitRemoval(t, dir, func() {})
}

func TestSweep(t *testing.T) {
	parent := t.TempDir()
	running, err := New(parent, "test")
	if err != nil {
		t.Fatal(err)
	}
	defer running.Close()
	kill, ended, remover := startOwner(t, parent)
	foreign := filepath.Join(parent, "etcdplay-sandboxes")
	if err := errors.Join(os.Mkdir(foreign, 0o700), syscall.Kill(remover, syscall.SIGKILL)); err != nil {
		t.Fatal(err)
	}
	kill()
	awaitRemoval(t, ended, func() { Sweep(parent) })
	if left, err := filepath.Glob(parent + "/*"); !slices.Equal(left, []string{foreign, running.Path}) {
		t.Errorf("got %v, %v, want only %s removed", left, err, ended)
	}
}

// TestReplace takes a path over at once after a kill. The remover of the old directory must not get the new one.
func TestReplace(t *testing.T) {
	kill, dir, _ := startOwner(t, t.TempDir())
	if _, err := Create(dir); !errors.Is(err, fs.ErrExist) {
		t.Errorf("Create: got %v, want a refusal", err)
	}
	kill()
	d, err := Replace(dir)
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(100 * time.Millisecond)
	if left, err := os.ReadDir(dir); len(left) != 1 {
		t.Errorf("got %v, %v, want only the lock", left, err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("Close has left the directory")
	}
}
