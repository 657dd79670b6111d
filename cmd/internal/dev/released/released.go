// Package released gives tests what is built from the latest release. It knows the repository's history
// and the user's cache folder, and nothing of what is tested.
package released

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/lockedfile"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// Latest is the commit of the latest release. What follows its manual keeps working, and its interrupted runs resume.
const Latest = "621338df541f3e869d10768038cc78fb20ac2778"

// Program returns the etcdplay of the latest release, built with kill points.
func Program(t testing.TB) string {
	t.Helper()
	return Build(t, "etcdplay", `go build -buildvcs=false -tags faultinject -ldflags "-s -w" -o "$OUT" ./cmd/etcdplay`)
}

// Build returns the file that a shell script writes to $OUT in the source of the latest release. The file is kept
// in the user's cache folder, keyed by the commit, the script, its arguments and the Go toolchain. Of several tests that
// need it, in any processes, one builds it while the others wait.
// The test is skipped if the file has to be built and the repository does not have the commit.
func Build(t testing.TB, name, script string, args ...string) string {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cache, err := os.UserCacheDir()
	check(err)
	toolchain, err := exec.Command("go", "env", "GOVERSION", "GOOS", "GOARCH", "CGO_ENABLED").Output()
	check(err)
	key := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q", Latest, script, args, toolchain))
	dir := filepath.Join(cache, "etcdplay-tests", fmt.Sprintf("released-%.7s-%x", Latest, key[:8]))
	check(os.MkdirAll(dir, 0o755))
	unlock, err := lockedfile.MutexAt(filepath.Join(dir, "lock")).Lock()
	check(err)
	defer unlock()

	file := filepath.Join(dir, name)
	if _, err := os.Stat(file); err == nil {
		return file
	}
	if err := exec.Command("git", "cat-file", "-e", Latest+"^{commit}").Run(); err != nil {
		conntest.Skip(t, "this clone lacks the released commit "+Latest+"; git fetch --unshallow gets it")
	}
	// The script of a test that was killed may still be writing, so each attempt has its own folder.
	beside, err := os.MkdirTemp(dir, "building-")
	check(err)
	defer os.RemoveAll(beside)
	built := filepath.Join(beside, name)
	const unpack = `git -C "$(git rev-parse --show-toplevel)" archive "$COMMIT" | tar -x -C "$SOURCE"; cd "$SOURCE"; `
	build := exec.Command("sh", append([]string{"-ec", unpack + script, "sh"}, args...)...)
	// With -trimpath, the build cache also serves a temporary folder.
	build.Env = append(os.Environ(), "COMMIT="+Latest, "SOURCE="+t.TempDir(), "OUT="+built, "GOFLAGS="+strings.TrimSpace(os.Getenv("GOFLAGS")+" -trimpath"))
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building %s of %.7s: %v\n%s", name, Latest, err, out)
	}
	check(os.Rename(built, file))
	return file
}
