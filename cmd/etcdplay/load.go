package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/playbooks"
	"github.com/etcdplay/etcdplay/tasks"
)

// loadPlaybook reads and checks a playbook, which is a file or comes with the program.
// It returns the playbook and its path.
func (a *app) loadPlaybook(ref string) (*hcl.Playbook, string, error) {
	pb, path, ds, err := a.readPlaybook(ref)
	if err == nil {
		a.printFindings(ds, pb.Sources())
	}
	return pb, path, err
}

// readPlaybook is loadPlaybook without printing the warnings, which it returns.
func (a *app) readPlaybook(ref string) (*hcl.Playbook, string, engine.Diagnostics, error) {
	path, read, err := a.findPlaybook(ref)
	if err != nil {
		return nil, "", nil, err
	}
	pb, ds := hcl.Load(path, hcl.Options{Types: tasks.Types(), ToolVersion: programVersion(), ReadFile: read, Shipped: a.shippedFS})
	sources := map[string][]byte{}
	if pb != nil {
		sources = pb.Sources()
	} else if src, err := a.readShipped(path); err == nil {
		sources[path] = src
	}
	if err := checkFindings(ds, sources); err != nil {
		return nil, path, nil, err
	}
	return pb, path, ds, nil
}

// shippedDir is the folder in the paths of playbooks that come with the program.
const shippedDir = "playbooks/"

// findPlaybook returns the path of the playbook that ref names, and the function that
// reads its files; nil means that they are read from disk.
func (a *app) findPlaybook(ref string) (path string, read func(string) ([]byte, error), err error) {
	if a.sent != nil {
		if _, err := a.sent(ref); err == nil {
			return ref, a.readShipped, nil
		}
	} else if info, err := os.Stat(ref); err == nil && !info.IsDir() {
		return ref, nil, nil
	}
	name := strings.TrimSuffix(strings.TrimPrefix(filepath.ToSlash(ref), shippedDir), ".hcl") + ".hcl"
	if slices.Contains(shippedPlaybooks(), name) {
		return shippedDir + name, a.readShipped, nil
	}
	if _, err := readInput(ref); !errors.Is(err, fs.ErrNotExist) {
		return "", nil, err
	}
	var names []string
	for _, n := range shippedPlaybooks() {
		names = append(names, strings.TrimSuffix(n, ".hcl"))
	}
	hint := "These come with the program: " + strings.Join(names, ", ") + "."
	return "", nil, usageErrorf(hint, "There is no file %s, and no playbook of that name comes with the program.%s", ref, diag.DidYouMean(strings.TrimSuffix(name, ".hcl"), names))
}

// readShipped reads a file that comes with the program, or else from disk: variable files
// are on disk even if the playbook is not. The files of a fleet's job come before both.
func (a *app) readShipped(path string) ([]byte, error) {
	if a.sent != nil {
		if src, err := a.sent(path); err == nil {
			return src, nil
		}
	}
	if name, ok := strings.CutPrefix(filepath.ToSlash(path), shippedDir); ok {
		if src, err := fs.ReadFile(a.shippedFS, name); err == nil {
			return src, nil
		}
	}
	return readInput(path)
}

// shippedPlaybooks returns the file names of the playbooks that come with the program.
func shippedPlaybooks() []string {
	names, err := fs.Glob(playbooks.FS, "*.hcl")
	if err != nil {
		panic(err) // only a malformed pattern is an error
	}
	return names
}

func completePlaybooks(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	var names []string
	for _, name := range shippedPlaybooks() {
		names = append(names, strings.TrimSuffix(name, ".hcl"))
	}
	return names, cobra.ShellCompDirectiveDefault
}

// missingFileError is a file that the operator named and that does not exist.
type missingFileError struct{ path string }

func (e *missingFileError) Error() string { return "there is no file " + e.path }

func (e *missingFileError) Unwrap() []error { return []error{runs.ErrInput, fs.ErrNotExist} }

// readInput reads a file that the operator named. It refuses folders and pipes, since a
// command could hang on a pipe.
func readInput(path string) ([]byte, error) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, &missingFileError{path}
	case err != nil:
		return nil, engine.Tag(err, runs.ErrInput)
	case info.IsDir():
		return nil, engine.Tag(fmt.Errorf("%s is a folder, not a file", path), runs.ErrInput)
	case !info.Mode().IsRegular():
		return nil, engine.Tag(fmt.Errorf("%s is not a regular file", path), runs.ErrInput)
	}
	src, err := os.ReadFile(path)
	if err != nil {
		return nil, engine.Tag(err, runs.ErrInput)
	}
	return src, nil
}
