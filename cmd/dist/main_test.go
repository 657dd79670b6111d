package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/program"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// TestRelease builds a release for this machine twice. Both must have the same bytes, and
// what the package installs must run.
func TestRelease(t *testing.T) {
	nfpm := os.Getenv("ETCDPLAY_NFPM")
	if nfpm == "" || !conntest.WantsSlow() {
		t.Skip("needs the program nfpm in ETCDPLAY_NFPM: make test-all ONLY=release")
	}
	t.Chdir(filepath.Join("..", ".."))
	var sums []string
	dir := ""
	for range 2 {
		dir = t.TempDir()
		r := release{version: "1.2.3", dir: dir, nfpm: nfpm}
		if err := r.build([]string{runtime.GOARCH}, nil); err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(filepath.Join(dir, "SHA256SUMS"))
		if err != nil {
			t.Fatal(err)
		}
		sums = append(sums, string(text))
	}
	if sums[0] != sums[1] || strings.Count(sums[0], "\n") != 3 {
		t.Errorf("two builds of one commit differ, or files are missing:\n%s\n%s", sums[0], sums[1])
	}
	deb := filepath.Join(dir, "etcdplay-1.2.3-linux-"+runtime.GOARCH+".deb")
	if _, err := exec.LookPath("dpkg-deb"); err != nil {
		t.Skip("no dpkg-deb on this machine")
	}
	root := t.TempDir()
	if out, err := exec.Command("dpkg-deb", "-x", deb, root).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	checkVersion(t, filepath.Join(root, "usr/bin/etcdplay"), "1.2.3")
	for _, path := range []string{
		"usr/bin/etcdplay-fleet", "usr/share/man/man1/etcdplay-run.1", "usr/share/doc/etcdplay/LICENSE",
		completions["bash"], completions["zsh"], completions["fish"],
	} {
		if _, err := os.Stat(filepath.Join(root, path)); err != nil {
			t.Error(err)
		}
	}
}

// checkVersion holds that a binary names its version and the commit that is checked out, as text and as JSON.
func checkVersion(t *testing.T, binary, version string) {
	t.Helper()
	head, err := output("git", "rev-parse", "HEAD")
	if err != nil {
		t.Fatal(err)
	}
	version = regexp.QuoteMeta(version)
	commit := head[:12] + `(\+dirty)?`
	for flag, want := range map[string]string{
		"--json=false": `^etcdplay ` + version + `, .*, commit ` + commit + `\n$`,
		"--json":       `"etcdplay":"` + version + `","commit":"` + commit + `"`,
	} {
		got, err := output(binary, "version", flag)
		if err != nil || !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("version %s: got %q, %v, want %s", flag, got, err, want)
		}
	}
}

// TestBuildForOperator uses a stand-in for go, which writes its target system into the output file.
func TestBuildForOperator(t *testing.T) {
	const stub = `#!/bin/sh
while [ "$1" != -o ]; do shift; done
printf %s "$GOOS/$GOARCH" >"$2"`
	tools := t.TempDir()
	if err := os.WriteFile(filepath.Join(tools, "go"), []byte(stub), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", tools)
	for system, want := range map[string]string{
		"linux":  "etcdplay=linux/arm64 etcdplay-fleet=linux/arm64",
		"darwin": "etcdplay=darwin/arm64 etcdplay-fleet=darwin/arm64 etcdplay-linux-amd64=linux/amd64 etcdplay-linux-arm64=linux/arm64",
	} {
		dir := t.TempDir()
		err := buildForOperator(filepath.Join(dir, "etcdplay"), system, []string{"amd64", "arm64"}, program.Target{GOOS: system, GOARCH: "arm64"})
		var built []string
		entries, _ := os.ReadDir(dir) // after an error the list differs
		for _, e := range entries {
			target, _ := os.ReadFile(filepath.Join(dir, e.Name())) // likewise
			built = append(built, e.Name()+"="+string(target))
		}
		if got := strings.Join(built, " "); err != nil || got != want {
			t.Errorf("got %s, %v, want %s", got, err, want)
		}
	}
}
