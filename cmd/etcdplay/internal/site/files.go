package site

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// missingFileError is a file that the operator named and that does not exist.
type missingFileError struct{ path string }

func (e *missingFileError) Error() string { return "there is no file " + e.path }

func (e *missingFileError) Unwrap() []error { return []error{runs.ErrInput, fs.ErrNotExist} }

// ReadFile reads a playbook, an inventory or another source file that the operator named.
func ReadFile(path string) ([]byte, error) { return ReadInput(input.Source, path) }

// ReadInput is input.Read with errors that wrap runs.ErrInput.
func ReadInput(kind input.Kind, path string) ([]byte, error) {
	text, err := input.Read(kind, path)
	switch {
	case err == nil:
		return text, nil
	case errors.Is(err, fs.ErrNotExist):
		return nil, &missingFileError{path}
	case errors.Is(err, input.ErrFolder):
		err = fmt.Errorf("%s is a directory, not a file", path)
	case errors.Is(err, input.ErrNotRegular):
		err = fmt.Errorf("%s is not a regular file", path)
	case errors.Is(err, input.ErrTooLarge):
		err = fmt.Errorf("cannot %w", err)
	}
	return nil, engine.Tag(err, runs.ErrInput)
}

// ReadFileOrStdin is ReadFile for an argument that may be "-".
func ReadFileOrStdin(path string, stdin io.Reader) ([]byte, error) {
	if path != "-" {
		return ReadFile(path)
	}
	text, err := input.ReadFrom(input.Source, "stdin", stdin)
	if err != nil {
		return nil, engine.Tag(fmt.Errorf("cannot %w", err), runs.ErrInput)
	}
	return text, nil
}

// Reader returns the content of a file. If there is none, the error wraps fs.ErrNotExist.
type Reader func(path string) ([]byte, error)

// ReaderOf returns the reader of files that are in memory, by their paths.
func ReaderOf(files map[string][]byte) Reader {
	return func(path string) ([]byte, error) {
		if text, ok := files[path]; ok {
			return text, nil
		}
		return nil, &missingFileError{path}
	}
}

// MakeAbsolute makes the paths independent of the working folder. Empty ones stay empty.
func MakeAbsolute(paths ...*string) error {
	for _, p := range paths {
		if *p == "" {
			continue
		}
		abs, err := filepath.Abs(*p)
		if err != nil {
			return err
		}
		*p = abs
	}
	return nil
}

// ReplaceFile writes a file that others see only whole. An existing one keeps its mode. What is
// no regular file, such as /dev/stdout, is written to.
func ReplaceFile(path string, content []byte) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	info, err := os.Stat(path)
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return err
	case err == nil && !info.Mode().IsRegular():
		return os.WriteFile(path, content, 0)
	}
	return replaceFile(path, content, func(f *os.File) error {
		if info == nil {
			return nil
		}
		return f.Chmod(info.Mode().Perm())
	})
}

// replaceFile writes a new file beside path, and renames it. prepare sets its mode before it has content.
func replaceFile(path string, content []byte, prepare func(*os.File) error) error {
	return journal.ReplaceFileWith(path, 0o666, func(f *os.File) error {
		if err := prepare(f); err != nil {
			return err
		}
		_, err := f.Write(content)
		return err
	})
}

// Locate returns where a file is that was named in the folder dir.
func Locate(dir, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(dir, path)
}

// SaveFile replaces a file that the operator has named, once write has made all of its content.
func SaveFile(path string, write func(io.Writer) error) error {
	var b bytes.Buffer
	if err := write(&b); err != nil {
		return err
	}
	return engine.Tag(ReplaceFile(path, b.Bytes()), runs.ErrInput)
}
