// Package apitest compares the exported Go API, and the names in shipped playbooks, with those of the releases.
package apitest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/released"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

const module = "github.com/etcdplay/etcdplay"

func TestReleasedAPI(t *testing.T) {
	conntest.SkipSlow(t, "compiles the released source")
	root := filepath.Join("..", "..", "..", "..")
	tool, apidiff := filepath.Join(root, "testdata", "apidiff"), filepath.Join(t.TempDir(), "apidiff")
	run(t, tool, "go", "build", "-o", apidiff, "golang.org/x/exp/cmd/apidiff")
	t.Setenv("APIDIFF", apidiff) // its version is an input of what is kept, and its path is not
	version := run(t, tool, "cat", "go.mod")
	// Nobody can import a program, or a package that has only tests.
	api := released.Build(t, "api", `go list -f '{{if or (eq .Name "main") (not .GoFiles)}}{{.Dir}}{{end}}' ./... |
		while read -r dir; do rm "$dir"/*.go; done
		"$APIDIFF" -m -w "$OUT" "$1"`, module, version)
	run(t, tool, "go", "test", "-count=1", ".", "-api", api, "-added", "added.txt")
}

// run returns what a program prints. With -trimpath, it shares the build cache with the released source.
func run(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	var stderr strings.Builder
	cmd.Dir, cmd.Stderr = dir, &stderr
	cmd.Env = append(cmd.Environ(), "GOFLAGS="+strings.TrimSpace(os.Getenv("GOFLAGS")+" -trimpath"))
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return string(out)
}
