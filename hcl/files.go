package hcl

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// setReaders sets how playbooks and templates are read: those that come with the program
// from Options.Shipped, all others with Options.ReadFile or from the file system.
func (s *loader) setReaders() {
	others, template := s.read, eval.ReadBelow
	if others == nil {
		others = readFile
	} else {
		template = func(dir, name string) ([]byte, error) { return others(filepath.Join(dir, filepath.FromSlash(name))) }
	}
	own := func(name string) ([]byte, bool, error) {
		rest, ok := strings.CutPrefix(filepath.ToSlash(name), Shipped+"/")
		if !ok || s.shipped == nil {
			return nil, false, nil
		}
		src, err := fs.ReadFile(s.shipped, path.Clean(rest))
		return src, true, err
	}
	s.read = func(name string) ([]byte, error) {
		if src, ok, err := own(name); ok {
			return src, err
		}
		return others(name)
	}
	s.templates = eval.NewTemplates(func(dir, name string) ([]byte, error) {
		file := filepath.Join(dir, filepath.FromSlash(name))
		if strings.HasPrefix(name, Shipped+"/") {
			file = name
		}
		src, ok, err := own(file)
		if !ok {
			src, err = template(dir, name)
		}
		if err == nil {
			s.sources[file] = src
		}
		return src, err
	})
}

func unreadableFile(path string, err error) engine.Diagnostic {
	return diag.Bare(diag.FileUnreadable, "File cannot be read", "%s: %s.", path, withoutPath(err))
}

// withoutPath returns the text of an error without the path, which the finding names.
func withoutPath(err error) string {
	if pe, ok := errors.AsType[*fs.PathError](err); ok {
		return pe.Err.Error()
	}
	return err.Error()
}

// readFile reads a regular file; others could block or have no end. It reads at most one
// byte more than syntax.MaxSize, so that the parser reports a file that is too large.
func readFile(path string) ([]byte, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, err
	case info.IsDir():
		return nil, errors.New("this is a directory, not a file")
	case !info.Mode().IsRegular():
		return nil, errors.New("this is not a regular file")
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close() // only read, so an error loses no data
	return io.ReadAll(io.LimitReader(f, syntax.MaxSize+1))
}
