package main

import (
	"bytes"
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
	program   string          // without tests and Markdown
	code      string          // without Markdown
	docs      string          // Markdown alone
	readsDocs map[string]bool // by folder of a package
}

// readDigests reads all files but those that make writes.
func readDigests(root fs.FS) (digests, error) {
	d := digests{readsDocs: map[string]bool{}}
	program, code, docs := sha256.New(), sha256.New(), sha256.New()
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
		line := fmt.Sprintf("%s %s %x\n", runtime.Version(), file, sha256.Sum256(text))
		pkg, _, isData := strings.Cut("/"+file, "/testdata/")
		switch {
		case strings.HasSuffix(file, ".md"):
			fmt.Fprint(docs, line)
			return err
		case strings.HasSuffix(file, "_test.go"):
			pkg = path.Dir("/" + file)
		case !isData:
			fmt.Fprint(program, line)
		}
		if fmt.Fprint(code, line); bytes.Contains(text, []byte(`.md"`)) || bytes.Contains(text, []byte("../docs")) {
			d.readsDocs[strings.TrimPrefix(pkg, "/")] = true
		}
		return err
	})
	d.program, d.code, d.docs = fmt.Sprintf("%.6x", program.Sum(nil)), fmt.Sprintf("%.6x", code.Sum(nil)), fmt.Sprintf("%.6x", docs.Sum(nil))
	return d, err
}

func (s *suite) findResults() string { return filepath.Join(s.cache, "results", s.digests.code) }

// findResult returns the file of a case. The seed is no part of its name, so results stay when
// the tested files are committed.
func (s *suite) findResult(c testCase) string {
	key := []any{c.dir, c.name(), s.overrides}
	if s.digests.readsDocs[c.dir] {
		key = append(key, s.digests.docs)
	}
	return filepath.Join(s.findResults(), fmt.Sprintf("%s-%016x.json", c.subject, sample.Hash(key...)))
}

// checkEdited reports whether the files are no longer those of the digests.
func (s *suite) checkEdited() bool {
	now, err := readDigests(os.DirFS(s.root))
	if (err != nil || now.code != s.digests.code) && !s.isEdited.Swap(true) {
		fmt.Fprintln(s.out, "Files were changed during the run. No further results are kept.")
	}
	return s.isEdited.Load()
}

func (s *suite) keepResult(r result) {
	if s.tier != testAll || s.checkEdited() {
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
		hasOtherSeed := s.givenSeed != "" && r.Seed != s.givenSeed && r.Outcome != failed
		if err != nil || r.Outcome == skipped || hasOtherSeed || slices.Contains(s.names, c.name()) {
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
