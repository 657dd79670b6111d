package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/program"
)

// readDigest returns a text that changes with the Go version and with each file that the program may be built from.
// It names the directory of the built programs, so Go reuses a test's result only for the same program.
func readDigest(root fs.FS) (digest string, err error) {
	err = fs.WalkDir(root, ".", func(file string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		isIgnored := e.Name() == "testdata" || slices.Contains([]string{".git", ".cache", ".ci", "bin", "dist", "cmd/internal/dev/suite"}, file)
		switch {
		case isIgnored && e.IsDir():
			return fs.SkipDir
		case isIgnored, !e.Type().IsRegular(), strings.HasSuffix(file, ".md"), strings.HasSuffix(file, "_test.go"):
			return nil
		}
		text, err := fs.ReadFile(root, file)
		digest = fmt.Sprintf("%016x", sample.Hash(digest, runtime.Version(), file, sha256.Sum256(text)))
		return err
	})
	return digest, err
}

// buildProgram makes etcdplay where programtest.Program looks for it, unless it is there. kind is plain, or a
// build tag.
func (s *suite) buildProgram(kind string) error {
	file := filepath.Join(s.programs, kind, "etcdplay")
	if _, err := os.Stat(file); err == nil {
		return os.Chtimes(s.programs, time.Now(), time.Now())
	}
	fmt.Fprintf(s.out, "Building etcdplay (%s). The first build takes minutes.\n", kind)
	target := program.Target{LDFlags: "-s -w", Flags: []string{"-buildvcs=false"}}
	if kind != "plain" {
		target.Tags = []string{kind}
	}
	beside := fmt.Sprint(file, ".", os.Getpid())
	if err := program.Build(s.root, beside, target); err != nil {
		return err
	}
	if now, err := readDigest(os.DirFS(s.root)); err != nil || now != s.digest {
		return errors.Join(errors.New("the program was edited while it was built; begin again"), err, os.Remove(beside))
	}
	return os.Rename(beside, file)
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
