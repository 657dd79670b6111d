package hcl

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// readFragments gives a file the fragments that it includes, and those theirs.
func (s *loader) readFragments(f *syntax.File) (found engine.Diagnostics) {
	for _, b := range f.Includes() {
		found = append(found, s.readFragment(f, b)...)
	}
	return found
}

// readFragment reads fragments/NAME.hcl beside the playbook, or else the shipped file of that name.
func (s *loader) readFragment(f *syntax.File, include *hclsyntax.Block) engine.Diagnostics {
	name := include.Labels[0]
	finding := func(summary, format string, args ...any) engine.Diagnostics {
		return engine.Diagnostics{diag.New(diag.BadFragment, summary, include.LabelRanges[0], diag.Place{In: "include " + diag.Quote(name)}, format, args...)}
	}
	if !fs.ValidPath(name) || strings.HasSuffix(name, ".hcl") {
		return finding("Invalid name of a fragment", "Write the name of a file in the fragments directory next to the playbook, without that directory and without .hcl.")
	}
	file := "fragments/" + name + ".hcl"
	folder := f.Folder()
	beside := filepath.Join(folder, file)
	path := beside
	src, err := s.read(path)
	wantsShipped := isShipped(path) || errors.Is(err, fs.ErrNotExist)
	if wantsShipped && s.shipped != nil {
		folder, path = Shipped, Shipped+"/"+file
		src, err = fs.ReadFile(s.shipped, file)
		s.wantsShippedFragments[f.Name] = !isShipped(f.Name)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return finding("Unknown fragment", "There is no file %s, and etcdplay has no fragment of that name.%s", beside, diag.DidYouMean(name, s.listFragments()))
	case err != nil:
		return finding("Fragment cannot be read", "%s: %s.", path, withoutPath(err))
	case slices.ContainsFunc(f.Main().WithFragments(), func(other *syntax.File) bool { return other.Name == path }):
		return finding("Fragment included twice", "%s is a part of %s already, and each name can be declared only once. To repeat tasks, call a playbook.", path, f.Main().Name)
	}
	fragment, found := s.parseFile(path, src)
	if found.HasErrors() {
		return found
	}
	f.SetFragment(include, fragment, folder)
	return s.readFragments(fragment)
}

// listFragments returns the names of the shipped fragments.
func (s *loader) listFragments() (names []string) {
	if s.shipped == nil {
		return nil
	}
	_ = fs.WalkDir(s.shipped, "fragments", func(path string, _ fs.DirEntry, _ error) error { // it only serves a hint
		if name, ok := strings.CutSuffix(path, ".hcl"); ok {
			names = append(names, strings.TrimPrefix(name, "fragments/"))
		}
		return nil
	})
	return names
}
