package files_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/internal/files"
)

// TestFallbacks repeats other tests while strace refuses system calls. It also delays each plain rename, so that
// several writers find a name free unless they exclude each other.
func TestFallbacks(t *testing.T) {
	if _, err := exec.LookPath("strace"); err != nil {
		conntest.Skip(t, "strace is not installed")
	}
	for system, refusals := range map[string][]string{
		"NFS":           {"renameat2:error=EINVAL"},
		"no hard links": {"renameat2:error=EINVAL", "linkat:error=EPERM"},
		"old kernel":    {"renameat2,openat2,statx:error=ENOSYS"},
		"seccomp":       {"openat2,statx:error=EPERM"},
	} {
		t.Run(system, func(t *testing.T) {
			args := []string{"-f", "--seccomp-bpf", "-o", os.DevNull, "--trace=renameat,renameat2,linkat,openat2,statx", "--inject=renameat:delay_enter=20000"}
			for _, refusal := range refusals {
				args = append(args, "--inject="+refusal)
			}
			args = append(args, os.Args[0], "-test.v", "-test.run=^Test(LinksStayInside|OneWriterWins|MountPoints|Plain)$/(?i)rename")
			out, err := exec.CommandContext(t.Context(), "strace", args...).CombinedOutput()
			if err != nil || !strings.Contains(string(out), "PASS: TestPlain/") {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}

func TestOneWriterWins(t *testing.T) {
	r, inside, _ := pair(t)
	results := make([]error, 8)
	for i := range results {
		if err := os.WriteFile(fmt.Sprint(inside, "/", i), []byte{byte(i)}, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var writers sync.WaitGroup
	for i := range results {
		writers.Go(func() { results[i] = r.Rename(t.Context(), fmt.Sprint("/", i), "/real/backup") })
	}
	writers.Wait()
	winner, err := os.ReadFile(inside + "/real/backup")
	if err != nil {
		t.Fatal(err, results)
	}
	for i, got := range results {
		want, wantOfSource := fs.ErrExist, error(nil)
		if i == int(winner[0]) {
			want, wantOfSource = nil, fs.ErrNotExist
		}
		_, ofSource := os.Lstat(fmt.Sprint(inside, "/", i))
		if !errors.Is(got, want) || !errors.Is(ofSource, wantOfSource) {
			t.Errorf("writer %d: got %v, and %v for its file, want %v and %v", i, got, ofSource, want, wantOfSource)
		}
	}
}

func TestMountPoints(t *testing.T) {
	r, err := files.Open("/")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	for p, isMount := range map[string]bool{"/proc": true, t.TempDir(): false} {
		got, err := r.Stat(t.Context(), p)
		want, _ := new(files.Plain).Stat(t.Context(), p) // after an error it differs
		if err != nil || got != want || got.Mount != isMount {
			t.Errorf("got %+v, %v, want %+v", got, err, want)
		}
	}
}
