// Package apidiff compares the exported Go API with that of one release. cmd/internal/apitest runs it. It is a
// module of its own, so that the program does not depend on its libraries.
package apidiff

import (
	"archive/zip"
	"flag"
	"go/token"
	"go/types"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

const module = "github.com/etcdplay/etcdplay"

var api = flag.String("api", "", "file that apidiff -m -w has written in the source of a release")

func TestCompatible(t *testing.T) {
	loaded, err := packages.Load(&packages.Config{Dir: "../..", Mode: packages.NeedName | packages.NeedTypes}, "./...")
	if err != nil || packages.PrintErrors(loaded) > 0 {
		t.Fatal("the source does not compile: ", err)
	}
	released, now := readReleased(t), map[string]*types.Package{}
	for _, p := range loaded {
		now[p.PkgPath] = p.Types
	}
	for _, old := range released {
		if now[old.Path()] == nil {
			t.Fatalf("%s: removed", old.Path())
		}
		restoreMovedTypes(old, now[old.Path()])
	}
	for _, old := range released {
		for _, c := range apidiff.Changes(old, now[old.Path()]).Changes {
			if !c.Compatible {
				t.Errorf("%s: %s", strings.TrimPrefix(old.Path(), module+"/"), c.Message)
			}
		}
	}
}

// restoreMovedTypes gives each type that has moved to an internal package, and has left an alias, its old
// package and name. Otherwise apidiff takes it for another type, and does not compare its fields and methods.
func restoreMovedTypes(old, now *types.Package) {
	for _, name := range old.Scope().Names() {
		was, _ := old.Scope().Lookup(name).(*types.TypeName)
		is, _ := now.Scope().Lookup(name).(*types.TypeName)
		if was == nil || was.IsAlias() || is == nil {
			continue
		}
		if moved, ok := types.Unalias(is.Type()).(*types.Named); ok && isInternal(moved.Obj().Pkg().Path()) {
			*moved.Obj() = *types.NewTypeName(is.Pos(), now, name, moved)
		}
	}
}

func isInternal(path string) bool { return strings.Contains(path+"/", "/internal/") }

// readReleased returns the packages of the release that others can import.
func readReleased(t *testing.T) (all []*types.Package) {
	archive, err := zip.OpenReader(*api)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	for _, entry := range archive.File {
		path, isPackage := strings.CutSuffix(entry.Name, ".x")
		if !isPackage || isInternal(path) {
			continue
		}
		data, err := entry.Open()
		if err != nil {
			t.Fatal(err)
		}
		p, err := gcexportdata.Read(data, token.NewFileSet(), map[string]*types.Package{}, path)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	if len(all) < 10 {
		t.Fatalf("the release has %d packages, want at least 10", len(all))
	}
	return all
}
