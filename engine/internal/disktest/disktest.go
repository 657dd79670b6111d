// Package disktest shows a test in which order code changes files and syncs them. A killed process
// leaves the page cache behind, so only the system calls show that a sync is missing. It needs strace. It must not
// know what the files contain.
package disktest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

const childDir = "ETCDPLAY_DISKTEST_DIR"

// Check calls do with an empty folder, and compares its system calls there with want, which has one on
// each line: create, write, truncate, mkdir, symlink, rename, unlink or sync, and the paths within the
// folder. A name that ends with .tmp is TEMP. Blank lines and those that begin with # are ignored.
//
// Check runs the test again in a process of its own, so a test or subtest may call it only once.
func Check(t *testing.T, do func(dir string), want string) {
	t.Helper()
	if dir := os.Getenv(childDir); dir != "" {
		do(dir)
		return
	}
	var lines []string
	for line := range strings.Lines(want) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			lines = append(lines, line)
		}
	}
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if got, want := strings.Join(listCalls(trace(t, dir), dir), "\n"), strings.Join(lines, "\n"); got != want {
		t.Errorf("got:\n%s\n\nwant:\n%s", got, want)
	}
}

// trace runs the test under strace, and returns the calls that have succeeded.
func trace(t *testing.T, dir string) string {
	t.Helper()
	if _, err := exec.LookPath("strace"); err != nil {
		conntest.Skip(t, "strace is not installed")
	}
	log := filepath.Join(t.TempDir(), "log")
	cmd := exec.CommandContext(t.Context(), "strace", "-fyz", "-s0", "-e", "trace=%file,%desc", "-o", log,
		os.Args[0], "-test.run", "^"+strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^")+"$")
	cmd.Env = append(os.Environ(), childDir+"="+dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("under strace: %v\n%s", err, out)
	}
	text, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// listCalls returns the calls of a trace that change or sync something in dir.
func listCalls(trace, dir string) (calls []string) {
	call := regexp.MustCompile(`(?m)^\d+ +[fp]?(open|write|truncate|mkdir|symlink|rename|unlink|sync)\w*\(([^)\n]*)`)
	file := regexp.MustCompile(`<(/[^>]*)>(?:, "([^"]*)")?`) // a descriptor, and perhaps a path from there
	temp := regexp.MustCompile(`[^/]*\.tmp$`)
	for _, c := range call.FindAllStringSubmatch(trace, -1) {
		verb, args, paths := c[1], c[2], ""
		if strings.Contains(args, "O_CREAT") {
			verb = "create"
		}
		for _, f := range file.FindAllStringSubmatch(args, -1) {
			path := f[2]
			if !filepath.IsAbs(path) {
				path = filepath.Join(f[1], path)
			}
			if within, err := filepath.Rel(dir, path); err == nil && filepath.IsLocal(within) {
				paths += " " + temp.ReplaceAllString(within, "TEMP")
			}
		}
		isEmpty := verb == "write" && !strings.Contains(args, `""...`)
		if paths != "" && verb != "open" && !isEmpty {
			calls = append(calls, verb+paths)
		}
	}
	return calls
}
