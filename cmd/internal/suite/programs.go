package main

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/sample"
)

// digests say what is tested: the files as they are, committed or not, and the release of Go.
type digests struct {
	program   string            // without tests and Markdown
	tests     map[string]string // by folder of a package: its tests and their data
	docs      string            // Markdown alone
	readsDocs map[string]bool   // by folder of a package
}

// findOwner returns the folder of the package whose tests alone read a file; "" if all tests may depend on it.
func findOwner(file string) string {
	pkg, _, isData := strings.Cut(file, "/testdata/")
	switch {
	case isData:
		return pkg
	case hasPrefix(file, "testdata/mutants"):
		return "cmd/internal/mutanttest"
	case hasPrefix(file, "testdata"):
		return ""
	case strings.HasSuffix(file, "_test.go"), hasPrefix(file, "cmd/internal/suite"):
		return path.Dir(file)
	}
	return ""
}

// readDigests reads all files but those that make writes.
func readDigests(root fs.FS) (digests, error) {
	d := digests{tests: map[string]string{}, readsDocs: map[string]bool{}}
	err := fs.WalkDir(root, ".", func(file string, e fs.DirEntry, err error) error {
		isIgnored := slices.Contains([]string{".git", ".cache", "bin", "dist"}, file)
		switch {
		case err != nil:
			return err
		case isIgnored && e.IsDir():
			return fs.SkipDir
		case isIgnored || !e.Type().IsRegular():
			return nil
		}
		text, err := fs.ReadFile(root, file)
		extend := func(digest string) string {
			return fmt.Sprintf("%016x", sample.Hash(digest, runtime.Version(), file, sha256.Sum256(text)))
		}
		switch owner := findOwner(file); {
		case strings.HasSuffix(file, ".md"):
			d.docs = extend(d.docs)
		case owner == "":
			d.program = extend(d.program)
		default:
			d.tests[owner] = extend(d.tests[owner])
			if bytes.Contains(text, []byte(`.md"`)) || bytes.Contains(text, []byte("../docs")) {
				d.readsDocs[owner] = true
			}
		}
		return err
	})
	return d, err
}

// describeInputs returns a text that changes with each file on which the result of a case depends.
func (d digests) describeInputs(c testCase) string {
	runsOtherTests := c.target != "" || c.subject == "mutants"
	switch {
	case runsOtherTests:
		return fmt.Sprint(d.program, d.tests)
	case d.readsDocs[c.dir]:
		return d.program + d.tests[c.dir] + d.docs
	}
	return d.program + d.tests[c.dir]
}

func (s *suite) findResults() string { return filepath.Join(s.cache, "results", s.digests.program) }

// findResult returns the file that keeps the result of a case.
func (s *suite) findResult(c testCase) string {
	key := sample.Hash(c.dir, c.name(), s.findSeed(c), s.overrides, s.digests.describeInputs(c))
	return filepath.Join(s.findResults(), fmt.Sprintf("%s-%016x.json", c.subject, key))
}

// checkEdited reports whether a file on which the case depends was changed during this run.
func (s *suite) checkEdited(c testCase) bool {
	if _, wasEdited := s.edited.Load(c.dir); wasEdited {
		return true
	}
	now, err := readDigests(os.DirFS(s.root))
	if err == nil && now.describeInputs(c) == s.digests.describeInputs(c) {
		return false
	}
	s.edited.Store(c.dir, true)
	fmt.Fprintf(s.out, "Files were changed during the run, so no further results of %s are kept.\n", cmp.Or(c.dir, "make targets"))
	return true
}

func (s *suite) keepResult(r result) {
	if s.tier != testAll || s.checkEdited(r.testCase) {
		return
	}
	text, err := json.Marshal(r)
	if err = errors.Join(err, os.MkdirAll(s.findResults(), 0o755), os.WriteFile(s.findResult(r.testCase), text, 0o644)); err != nil {
		fmt.Fprintf(s.out, "The result of %s is not kept: %v\n", r.name(), err)
	}
}

// splitKept returns the results that earlier runs have left, and the cases that are still to run. A failure
// stays one, unless ONLY names the case: going on is no second try.
func (s *suite) splitKept(cases []testCase) (kept []result, open []testCase) {
	for _, c := range cases {
		r := result{testCase: c, isKept: true}
		text, _ := os.ReadFile(s.findResult(c)) // then it is no JSON, like a file that was cut off
		err := json.Unmarshal(text, &r)
		testedNothing := r.Outcome == skipped || r.Outcome == noSetUp
		if err != nil || testedNothing || slices.Contains(s.names, c.name()) {
			open = append(open, c)
		} else {
			kept = append(kept, r)
		}
	}
	return kept, open
}

// removeOld removes what has not been used for some time from a folder of the cache.
func removeOld(folder string, age time.Duration) {
	entries, _ := os.ReadDir(folder) // it may not exist yet
	for _, e := range entries {
		if info, err := e.Info(); err == nil && time.Since(info.ModTime()) > age {
			_ = os.RemoveAll(filepath.Join(folder, e.Name())) // the next run tries again
		}
	}
}
