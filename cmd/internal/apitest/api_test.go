// Package apitest compares the exported Go API with that of the releases.
package apitest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// released are the commits whose exported names and signatures must keep working.
var released = []string{
	"1cdec81eaca70bb8fcf8a5e50d59a9dea4ad87d8",
}

const module = "github.com/etcdplay/etcdplay"

func TestReleasedAPI(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles the released source")
	}
	root := filepath.Join("..", "..", "..")
	apidiff := filepath.Join(t.TempDir(), "apidiff")
	run(t, filepath.Join(root, "testdata", "apidiff"), "go", "build", "-o", apidiff, "golang.org/x/exp/cmd/apidiff")
	for _, commit := range released {
		t.Run(commit[:7], func(t *testing.T) {
			if err := exec.Command("git", "cat-file", "-e", commit+"^{commit}").Run(); err != nil {
				t.Skip("the history of the repository is not here: ", err)
			}
			old := t.TempDir()
			api := filepath.Join(old, "api")
			run(t, root, "sh", "-c", `git archive "$1" | tar -x -C "$2"`, "sh", commit, old)
			// Nobody can import a program, or a package that has only tests.
			run(t, old, "sh", "-ec", `go list -f '{{if or (eq .Name "main") (not .GoFiles)}}{{.Dir}}{{end}}' ./... |
				while read -r dir; do rm "$dir"/*.go; done`)
			run(t, old, apidiff, "-m", "-w", api, module)
			if changes := run(t, root, apidiff, "-m", "-incompatible", api, module); changes != "" {
				t.Errorf("programs that use this release would break:\n%s", changes)
			}
		})
	}
}

// run returns what a program prints. With -trimpath, the build cache also serves a temporary folder.
func run(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	var stderr strings.Builder
	cmd.Dir, cmd.Stderr = dir, &stderr
	cmd.Env = append(cmd.Environ(), "GOFLAGS="+strings.TrimSpace(os.Getenv("GOFLAGS")+" -trimpath"))
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, &stderr)
	}
	return string(out)
}
