package killtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/programtest"
)

// released are the oldest and the newest of the commits that count as releases, and one between.
// Runs that they began go on with every later program.
var released = []string{
	"ca1b7891582c44d3c210e1d34c4e8d51cfe88f16",
	"832931c3a5f5555cf7f5e2dbaeb1add023d27b6f",
	"1cdec81eaca70bb8fcf8a5e50d59a9dea4ad87d8",
}

// TestResumeReleased kills runs of a released program at some of their points, and has
// this program bring them to the same end. Each day takes another release.
func TestResumeReleased(t *testing.T) {
	t.Parallel()
	for _, commit := range programtest.Sample(t, 1, released) {
		t.Run(commit[:7], func(t *testing.T) {
			t.Parallel()
			exe := buildReleased(t, commit)
			for name, scenario := range map[string]func(*testing.T) *scenario{"replace": replaceScenario, "scale": scaleScenario} {
				t.Run(name, func(t *testing.T) {
					s := scenario(t)
					s.older = exe
					s.killAtPoints()
				})
			}
		})
	}
}

// buildReleased builds a released program from the repository's history.
func buildReleased(t *testing.T, released string) (exe string) {
	t.Helper()
	if err := exec.Command("git", "cat-file", "-e", released+"^{commit}").Run(); err != nil {
		t.Skip("the history of the repository is not here: ", err)
	}
	dir := t.TempDir()
	exe = filepath.Join(dir, "released")
	build := exec.Command("sh", "-ec", `
		git -C "$(git rev-parse --show-toplevel)" archive "$2" | tar -x -C "$1"
		cd "$1"
		go build -tags faultinject -ldflags "-s -w" -o "$3" ./cmd/etcdplay`, "sh", dir, released, exe)
	build.Env = append(os.Environ(), "GOFLAGS="+strings.TrimSpace(os.Getenv("GOFLAGS")+" -trimpath"))
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return exe
}
