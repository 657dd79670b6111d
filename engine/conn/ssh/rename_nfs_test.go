package ssh

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/hostshell"
)

// TestMoveOnNFS lets several writers move their files to one name. strace refuses RENAME_NOREPLACE as NFS does, and
// delays the plain rename that mv makes after its own test.
func TestMoveOnNFS(t *testing.T) {
	if _, err := exec.LookPath("strace"); err != nil {
		conntest.Skip(t, "strace is not installed")
	}
	const onNFS = `. ./host.sh; . "$0/files.sh"; stat() { if [ "$1" = -f ]; then echo nfs; else command stat "$@"; fi; }; `
	sources, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for system, links := range map[string]string{"hard links": "", "no hard links": "ln() { return 1; }; "} {
		dir := t.TempDir()
		results := make([]string, 4)
		var writers sync.WaitGroup
		for i := range results {
			if err := os.WriteFile(fmt.Sprint(dir, "/", i), []byte{byte(i)}, 0o600); err != nil {
				t.Fatal(err)
			}
			writers.Go(func() {
				out, err := exec.Command("strace", "-f", "--seccomp-bpf", "-o", os.DevNull, "--trace=renameat,renameat2",
					"--inject=renameat2:error=EINVAL", "--inject=renameat:delay_enter=500000",
					"sh", "-c", hostshell.Sync+onNFS+links+`move "$1" "$2" "$1" backup`, sources, dir, fmt.Sprint(i)).CombinedOutput()
				results[i] = fmt.Sprint(string(out), err)
			})
		}
		writers.Wait()
		winner, err := os.ReadFile(dir + "/backup")
		if err != nil {
			t.Fatal(system, err, results)
		}
		for i, got := range results {
			hasWon := i == int(winner[0])
			want := "exist: "
			if hasWon {
				want = "<nil>"
			}
			if _, err := os.Stat(fmt.Sprint(dir, "/", i)); !strings.HasPrefix(got, want) || os.IsNotExist(err) != hasWon {
				t.Errorf("%s, writer %d: got %q, and %v for its file, want %q", system, i, got, err, want)
			}
		}
	}
}
