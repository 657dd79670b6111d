package main

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// toyTests note each run of a case in the file $TOY/ran. A file $TOY/NAME makes a case fail once with its text.
const toyTests = `package toy

import ("os"; "testing")

func TestUnit(t *testing.T) {}

func TestSlow(t *testing.T) {
	for _, name := range []string{"a", "b(it's)", "c"} {
		t.Run(name, func(t *testing.T) {
			if os.Getenv("ETCDPLAY_SLOW") == "" { t.Skip("slow") }
			t.Chdir(os.Getenv("TOY"))
			ran, _ := os.ReadFile("ran")
			os.WriteFile("ran", append(ran, name[0]), 0o600)
			t.Attr("verdict", "cured")
			if text, err := os.ReadFile(name[:1]); err == nil {
				os.Remove(name[:1])
				if string(text) == "no hosts" { t.Attr("set-up", "failed") }
				t.Fatal(string(text))
			}
		})
	}
}
`

// screen interrupts a run when it prints a text.
type screen struct {
	mu sync.Mutex
	strings.Builder
	at        string
	interrupt func()
}

func (s *screen) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.at != "" && strings.Contains(string(p), s.at) {
		s.interrupt()
	}
	return s.Builder.Write(p)
}

// newToy returns a folder that has the module m with toyTests.
func newToy(t *testing.T) string {
	conntest.SkipSlow(t, "compiles a module")
	dir := t.TempDir()
	t.Setenv("ETCDPLAY_SEED", "")
	t.Setenv("TOY", dir)
	must(t, os.CopyFS(dir, fstest.MapFS{
		"m/go.mod": {Data: []byte("module toy\ngo 1.27\n")}, "m/toy/toy_test.go": {Data: []byte(toyTests)},
		"m/testdata/tools.sh":   {Data: []byte("#!/bin/sh\n"), Mode: 0o755},
		"m/other/other_test.go": {Data: []byte("package other")},
	}))
	return dir
}

func openToy(t *testing.T, s *suite, dir, only string) {
	must(t, s.open(filepath.Join(dir, "m"), only))
	s.cache = dir
	must(t, s.moveTo(s.root))
	must(t, os.MkdirAll(filepath.Join(s.programs, "plain", "etcdplay"), 0o755)) // so that none is built
}

func TestExploreStopsAndReports(t *testing.T) {
	dir, out := newToy(t), &screen{}
	must(t, os.WriteFile(filepath.Join(dir, "a"), []byte("3 keys are missing"), 0o600))
	s := &suite{tier: explore, duration: 3 * time.Second, jobs: 1, out: out}
	openToy(t, s, dir, "toy/TestSlow/a")
	err := s.run(t.Context())
	want := regexp.MustCompile(`(?s)FAIL +make test-all ONLY='toy/TestSlow/a' SEED=\d+.*library: \d+ of \d+ \(100 %\) cured.* 1 failed`)
	if err == nil || !want.MatchString(out.String()) {
		t.Errorf("got %v, want a failure and %s in\n%s", err, want, out)
	}
}

func TestRuns(t *testing.T) {
	dir := newToy(t)
	for _, step := range []struct {
		what, file, text, only, seed, interrupt string
		ran, prints                             string
		ok                                      bool
	}{
		{what: "an interruption", interrupt: "toy/TestSlow/a\n", ran: "a", prints: "1 passed, 0 failed"},
		{what: "a failure", file: "b", text: "3 keys are missing", ran: "abc", prints: `make test-all ONLY='toy/TestSlow/b(it'\''s)'`},
		{what: "its command", only: "toy/TestSlow/b(it's)", ran: "b", ok: true},
		{what: "another seed", seed: "8", file: "a", text: "3 keys are missing", ran: "abc", prints: "ONLY='toy/TestSlow/a' SEED=8"},
		{what: "a package", file: "m/toy/toy.go", text: "package toy", only: "toy/", ran: "abc", prints: "4 passed, 0 failed", ok: true},
		{what: "a time-out", file: "c", text: "context deadline exceeded", only: "toy/TestSlow/c", ran: "c", prints: "0 passed, 1 failed"},
		{what: "a failed set-up", file: "c", text: "no hosts", only: "toy/TestSlow/c", ran: "cc", prints: "retried   make", ok: true},
		{what: "a wrong name", only: "toy/TestSlow/d"},
		{what: "a missing tool", file: "m/testdata/tools.sh", text: "#!/bin/sh\nexit 1", prints: "0 passed, 0 failed"},
		{what: "code that does not compile", file: "m/toy/toy.go", text: "package toy\nvar _ = x", prints: "undefined: x"},
	} {
		must(t, os.WriteFile(filepath.Join(dir, "ran"), nil, 0o600))
		if step.file != "" {
			must(t, os.WriteFile(filepath.Join(dir, step.file), []byte(step.text), 0o600))
		}
		if step.only == "" {
			step.only = "library"
		}
		ctx, cancel := context.WithCancel(t.Context())
		out := &screen{at: step.interrupt, interrupt: cancel}
		s := &suite{tier: testAll, givenSeed: step.seed, jobs: 1, out: out}
		openToy(t, s, dir, step.only)
		err := s.run(ctx)
		cancel()
		if ran, _ := os.ReadFile(filepath.Join(dir, "ran")); string(ran) != step.ran || (err == nil) != step.ok || !strings.Contains(out.String(), step.prints) {
			t.Fatalf("%s: got the runs %q and %v, want %+v\n%s", step.what, ran, err, step, out)
		}
	}
}

func TestDigestFollowsTheProgram(t *testing.T) {
	for file, wantChange := range map[string]bool{
		"a/a.go": true, "playbooks/a.hcl": true, "a/a_test.go": false, "a/testdata/a.txtar": false, "README.md": false,
	} {
		files := fstest.MapFS{"go.mod": {}}
		before, err := readDigest(files)
		must(t, err)
		files[file] = &fstest.MapFile{}
		after, err := readDigest(files)
		must(t, err)
		if got := before != after; got != wantChange {
			t.Errorf("%s changes the digest: got %t, want %t", file, got, wantChange)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
