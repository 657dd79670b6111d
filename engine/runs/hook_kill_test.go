//go:build faultinject

package runs

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// Wherever a run is killed, the next process finishes its pairs: a resume, an abort, or a resume that gets Ctrl-C.
func TestHooksKilledAnywhere(t *testing.T) {
	useMemory(t)
	whole, _ := siteIn(t)
	t.Setenv("ETCDPLAY_KILL_COUNT", filepath.Join(whole, "points"))
	finish(t, whole, "hooks")
	t.Setenv("ETCDPLAY_KILL_COUNT", "")
	all := (&site{dir: whole}).lines("points")
	if least := 9 * 7; len(all) < least { // steps, and the points of each
		t.Fatalf("got %d points, want at least %d", len(all), least)
	}
	for i, point := range all {
		if point == "begin before" || point == "begin torn" {
			continue // there is no run yet
		}
		t.Run(point, func(t *testing.T) {
			dir, _ := siteIn(t)
			if code, killed := process(t, dir, "hooks", i+1); !killed {
				t.Fatalf("got exit code %d, want a kill", code)
			}
			t.Run("resume", func(t *testing.T) { copyBench(t, dir).resumeRolling(t) })
			t.Run("abort", func(t *testing.T) { copyBench(t, dir).abortRolling(t) })
			t.Run("interrupt", func(t *testing.T) {
				b := copyBench(t, dir)
				p, stop := b.rolling(), make(chan struct{})
				close(stop)
				Resume(t.Context(), p, b.env, b.record(), ResumeOptions{StateDir: b.state, Stop: stop})
				var stopping []string
				switch point {
				case "P3 task.restart", "P4 task.restart", "P5 task.restart", "P6 task.restart":
					stopping = []string{"a"}
				case "P3 task.stop":
					stopping = []string{"b"}
				}
				b.checkPairs(stopping...)
				b.resumeRolling(t)
			})
		})
	}
}

// copyBench returns a bench with a copy of what a child has left in dir.
func copyBench(t *testing.T, dir string) *bench {
	t.Helper()
	b := newBench(t)
	to := b.site.dir
	b.site.dir, b.state = filepath.Join(to, "site"), filepath.Join(to, "state")
	err := os.CopyFS(to, os.DirFS(dir))
	if err == nil { // a journal has to be private
		err = filepath.WalkDir(b.state, func(path string, _ fs.DirEntry, _ error) error { return os.Chmod(path, 0o700) })
	}
	if err != nil {
		t.Fatal(err)
	}
	return b
}
