// Package mutanttest plants bugs in the code, one at a time, and checks that a unit test
// catches each. It changes no file of the repository.
//
// The bugs are listed in testdata/mutants/SUBJECT.txt at the root of the repository. Blank
// lines separate the entries, and a line that begins with # is a comment:
//
//	bug: what goes wrong
//	file: engine/world/predicates.go
//	test: TestMayStop
//	- text that occurs exactly once in the file
//	+ its replacement
//
// Further lines with - or + continue the text, with their indentation. Without +, the text is
// removed. The test is a pattern for -run in the file's package, or "./other/package PATTERN".
// Each optional line "shows: TEXT" has a text that the failing test has to print. The line "needs: etcd" is
// for a test that is otherwise skipped as slow.
package mutanttest

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

const root = "../../../.."

// drills is the only package whose tests may start clusters to catch a bug.
const drills = "./cmd/internal/e2e/drilltest"

// TestPlaces checks that each bug can still be planted, and that its test exists.
func TestPlaces(t *testing.T) {
	testFunc := regexp.MustCompile(`^(Test|Fuzz)\w*`)
	tests := map[string][]string{} // by package
	eachMutant(t, func(t *testing.T, m mutant) {
		m.planted(t)
		if tests[m.pkg] == nil {
			for _, file := range glob(t, m.pkg, "*_test.go") {
				for decl := range strings.SplitSeq(read(t, file), "\nfunc ") {
					if name := testFunc.FindString(decl); name != "" {
						tests[m.pkg] = append(tests[m.pkg], name)
					}
				}
			}
		}
		top, _, _ := strings.Cut(m.test, "/")
		pattern, err := regexp.Compile(top)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(tests[m.pkg], pattern.MatchString) {
			t.Errorf("%s has no test %s", m.pkg, top)
		}
	})
}

// TestMutants checks that the test of each bug passes without it, and fails with it.
func TestMutants(t *testing.T) {
	conntest.SkipSlow(t, "compiles a package for each bug")
	passes := map[[2]string]bool{}
	eachMutant(t, func(t *testing.T, m mutant) {
		source, overlay := filepath.Join(t.TempDir(), "source"), filepath.Join(t.TempDir(), "overlay.json")
		replace, err := json.Marshal(map[string]map[string]string{"Replace": {m.file: source}})
		if err != nil {
			t.Fatal(err)
		}
		write(t, source, m.planted(t))
		write(t, overlay, string(replace))

		if test := [2]string{m.pkg, m.test}; !passes[test] {
			if out, err := m.goTest(t); err != nil {
				t.Fatalf("%s fails without the bug: %v\n%s", m.test, err, out)
			}
			passes[test] = true
		}
		switch out, err := m.goTest(t, "-overlay", overlay); {
		case err == nil:
			t.Errorf("the bug survives %s:\n%s", m.test, out)
		case m.pkg == drills && !strings.Contains(out, "BREACH OF RULE"):
			t.Errorf("the judge names no rule that the bug breaks: %v\n%s", err, out)
		case !strings.Contains(out, "--- FAIL: "):
			t.Errorf("no test reports the bug; the code does not compile, crashes or hangs: %v\n%s", err, out)
		case slices.ContainsFunc(m.shows, func(text string) bool { return !strings.Contains(out, text) }):
			t.Errorf("want each of %q in the failure:\n%s", m.shows, out)
		}
	})
}

// mutant is an entry of a list. Its paths are relative to the root.
type mutant struct {
	bug, file, pkg, test string
	old, new             []string // lines
	shows                []string
	needsEtcd            bool
}

// planted returns the text of the file with the bug.
func (m mutant) planted(t *testing.T) string {
	t.Helper()
	text, old := read(t, filepath.Join(root, m.file)), strings.Join(m.old, "\n")
	if n := strings.Count(text, old); n != 1 {
		t.Fatalf("%s has this text %d times, want once; adapt the entry in testdata/mutants:\n%s", m.file, n, old)
	}
	return strings.Replace(text, old, strings.Join(m.new, "\n"), 1)
}

// unoptimized saves time, because compiling a package takes far longer than running one of its tests.
const unoptimized = "-gcflags=-N -l -dwarf=false"

func (m mutant) goTest(t *testing.T, flags ...string) (string, error) {
	args := []string{"test", m.pkg, "-v", "-vet=off", unoptimized, "-tags=faultinject", "-failfast", "-timeout=3m", "-run", m.test}
	cmd := exec.CommandContext(t.Context(), "go", append(args, flags...)...)
	cmd.Dir = root
	cmd.Env = append(cmd.Environ(), "ETCDPLAY_SLOW=", "GOGC=400") // the compiler is faster with fewer garbage collections
	if m.needsEtcd {
		cmd.Env = append(cmd.Env, "ETCDPLAY_SLOW=1")
	}
	if m.pkg == drills { // their own build of etcdplay would not get the bug
		programs := t.TempDir()
		args := slices.Concat([]string{"build", "-buildvcs=false", "-o", programs + "/plain/etcdplay"}, flags, []string{"./cmd/etcdplay"})
		build := exec.CommandContext(t.Context(), "go", args...)
		build.Dir = root
		if out, err := build.CombinedOutput(); err != nil {
			return string(out), err
		}
		cmd.Args = append(cmd.Args, "-count=1", "-timeout=20m")
		cmd.Env = append(cmd.Env, "ETCDPLAY_SLOW=1", "ETCDPLAY_PROGRAMS="+programs)
	}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// eachMutant calls test in a subtest SUBJECT/bug for each entry of each list.
func eachMutant(t *testing.T, test func(*testing.T, mutant)) {
	for _, list := range glob(t, "testdata/mutants", "*.txt") {
		t.Run(strings.TrimSuffix(filepath.Base(list), ".txt"), func(t *testing.T) {
			for _, m := range parse(t, list) {
				t.Run(m.bug, func(t *testing.T) { test(t, m) })
			}
		})
	}
}

func parse(t *testing.T, list string) []mutant {
	t.Helper()
	var all []mutant
	var m mutant
	begun := false
	for i, line := range strings.Split(read(t, list)+"\n", "\n") {
		key, value, _ := strings.Cut(line, " ")
		switch {
		case strings.HasPrefix(line, "#"), line == "" && !begun:
			continue
		case line == "":
			if m.bug == "" || m.file == "" || m.test == "" || m.old == nil {
				t.Fatalf("%s:%d: an entry needs bug:, file:, test: and -", list, i)
			}
			m.pkg = "./" + filepath.Dir(m.file)
			if pkg, test, ok := strings.Cut(m.test, " "); ok {
				m.pkg, m.test = pkg, test
			}
			all, m = append(all, m), mutant{}
		case key == "bug:" && m.bug == "":
			m.bug = value
		case key == "file:" && m.file == "":
			m.file = value
		case key == "test:" && m.test == "":
			m.test = value
		case key == "needs:" && value == "etcd":
			m.needsEtcd = true
		case key == "shows:":
			m.shows = append(m.shows, value)
		case key == "-" && m.new == nil:
			m.old = append(m.old, value)
		case key == "+":
			m.new = append(m.new, value)
		default:
			t.Fatalf("%s:%d: unexpected line %q", list, i+1, line)
		}
		begun = line != ""
	}
	return all
}

func glob(t *testing.T, dir, pattern string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(root, dir, pattern))
	if err != nil {
		t.Fatal(err)
	}
	if len(files) == 0 {
		t.Fatalf("%s has no files %s", dir, pattern)
	}
	return files
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
