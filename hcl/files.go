package hcl

import (
	"errors"
	"io/fs"
	"path"
	"path/filepath"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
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
		if errors.Is(err, fs.ErrNotExist) && strings.HasPrefix(name, "templates/") { // as in readBeside
			if text, has, missing := own(Shipped + "/" + name); has && missing == nil {
				src, err, s.sources[Shipped+"/"+name], s.borrowed[file] = text, nil, text, true
			}
		}
		if err == nil {
			s.sources[file] = src
		}
		return src, err
	})
}

// readBeside reads a file below a folder. If it is not there, it reads the shipped one of that name, so that
// the copy of a single shipped playbook works. It returns the folder that has the file.
func (s *loader) readBeside(folder, name string) (string, []byte, error) {
	src, err := s.read(filepath.Join(folder, filepath.FromSlash(name)))
	if errors.Is(err, fs.ErrNotExist) && s.shipped != nil {
		if src, err := fs.ReadFile(s.shipped, name); err == nil {
			return Shipped, src, nil
		}
	}
	return folder, src, err
}

func unreadableFile(path string, err error) engine.Diagnostic {
	if errors.Is(err, input.ErrTooLarge) {
		return diag.Bare(diag.FileTooBig, "File too large", "%s: %s.", path, withoutPath(err))
	}
	return diag.Bare(diag.FileUnreadable, "File cannot be read", "%s: %s.", path, withoutPath(err))
}

// withoutPath returns the text of an error without the path, which the finding names.
func withoutPath(err error) string {
	if pe, ok := errors.AsType[*fs.PathError](err); ok {
		return pe.Err.Error()
	}
	return err.Error()
}

func readFile(path string) ([]byte, error) { return input.Read(input.Source, path) }
