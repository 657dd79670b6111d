package site

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/playbooks"
)

// LoadPlaybook reads and checks a playbook, which is a file or comes with the program.
// It returns the playbook and its path.
func (s *Site) LoadPlaybook(ref string) (*hcl.Playbook, string, error) {
	pb, path, ds, err := s.ReadPlaybook(ref)
	if err == nil {
		s.View.Findings(ds, pb.Sources())
	}
	return pb, path, err
}

// ReadPlaybook is LoadPlaybook without printing the warnings, which it returns.
func (s *Site) ReadPlaybook(ref string) (*hcl.Playbook, string, engine.Diagnostics, error) {
	path, read, err := s.FindPlaybook(ref)
	if err != nil {
		return nil, "", nil, err
	}
	pb, ds := hcl.Load(path, hcl.Options{Types: s.Types(), ToolVersion: Version(), ReadFile: read, Shipped: s.shipped})
	sources := map[string][]byte{}
	if pb != nil {
		sources = pb.Sources()
	} else if src, err := s.readShipped(path); err == nil {
		sources[path] = src
	}
	if err := exit.CheckFindings(ds, sources); err != nil {
		return nil, path, nil, err
	}
	return pb, path, ds, nil
}

// ShippedDir is the folder in the paths of playbooks that come with the program.
const ShippedDir = "playbooks/"

// FindPlaybook returns the path of the playbook that ref names, and the function that
// reads its files; nil means that they are read from disk.
func (s *Site) FindPlaybook(ref string) (path string, read func(string) ([]byte, error), err error) {
	if s.Sent != nil {
		if _, err := s.Sent(ref); err == nil {
			return ref, s.readShipped, nil
		}
	} else if info, err := os.Stat(ref); err == nil && !info.IsDir() {
		return ref, nil, nil
	}
	name := strings.TrimSuffix(strings.TrimPrefix(filepath.ToSlash(ref), ShippedDir), ".hcl") + ".hcl"
	if slices.Contains(ShippedPlaybooks(), name) {
		return ShippedDir + name, s.readShipped, nil
	}
	if _, err := ReadFile(ref); !errors.Is(err, fs.ErrNotExist) {
		return "", nil, err
	}
	hint := "To list the shipped playbooks: " + advice.Inline("explain", "playbooks")
	return "", nil, exit.Usagef(hint, "There is no file %s, and no playbook of that name comes with the program.%s", ref, suggestPlaybook(strings.TrimSuffix(name, ".hcl"), ListShippedNames()))
}

// suggestPlaybook names the playbook that is spelled like name, or those whose names have it, or are a part of it.
func suggestPlaybook(name string, names []string) string {
	if name == "restore" || name == "recover" {
		return " " + DescribeRestores()
	}
	if near := diag.DidYouMean(name, names); near != "" || len(name) < 4 {
		return near
	}
	related := slices.DeleteFunc(names, func(n string) bool { return !strings.Contains(n, name) && !strings.HasPrefix(name, n) })
	if len(related) == 0 {
		return ""
	}
	return " Did you mean " + strings.Join(related, " or ") + "?"
}

// readShipped reads a file that comes with the program, or else from disk: variable files
// are on disk even if the playbook is not. The files of a fleet's job come before both.
func (s *Site) readShipped(path string) ([]byte, error) {
	if s.Sent != nil {
		if src, err := s.Sent(path); err == nil {
			return src, nil
		}
	}
	if name, ok := strings.CutPrefix(filepath.ToSlash(path), ShippedDir); ok {
		if src, err := fs.ReadFile(s.shipped, name); err == nil {
			return src, nil
		}
	}
	return ReadFile(path)
}

// ShippedPlaybooks returns the file names of the playbooks that come with the program.
func ShippedPlaybooks() []string {
	names, err := fs.Glob(playbooks.FS, "*.hcl")
	if err != nil {
		panic(err) // only a malformed pattern is an error
	}
	return names
}

// OwnSources returns the files of a playbook of the site, without those that come with the program
// and without values of variables.
func OwnSources(pb *hcl.Playbook, varsFiles []string) map[string][]byte {
	sources := pb.Sources()
	maps.DeleteFunc(sources, func(name string, _ []byte) bool {
		return strings.HasPrefix(name, hcl.Shipped+"/") || slices.Contains(varsFiles, name)
	})
	return sources
}

// UnitName is the name of a playbook in the names of units.
func UnitName(ref string) string { return strings.TrimSuffix(filepath.Base(ref), ".hcl") }

// FitsUnit matches the names of playbooks that units can have.
var FitsUnit = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9._-]{0,99}$`)

// DescribeRestores lists the ways to get data back, the least destructive first.
func DescribeRestores() string {
	return "Choose by what has happened:" +
		"\nThe cluster is down or broken: " + advice.Inline("repair") +
		"\nKeys were deleted: " + advice.Run("restore-keys", "prefix=PREFIX") +
		"\nAll data is to be replaced by a backup: " + advice.Run("restore-v3", "snapshot=latest")
}
