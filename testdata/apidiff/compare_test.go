// Package apidiff compares the exported Go API with that of one release. cmd/internal/e2e/apitest runs it. It is a
// module of its own, so that the program does not depend on its libraries.
package apidiff

import (
	"archive/zip"
	"flag"
	"go/token"
	"go/types"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

const module = "github.com/etcdplay/etcdplay"

var (
	api   = flag.String("api", "", "file that apidiff -m -w has written in the source of a release")
	added = flag.String("added", "", "file that lists the names that were exported since; without it, any may be")
)

// removed lists the released names that were removed on purpose. The manual has never shown them.
const removed = `
tasks/backup: RemoveFetched: removed
`

func TestCompatible(t *testing.T) {
	loaded, err := packages.Load(&packages.Config{Dir: "../..", Mode: packages.NeedName | packages.NeedFiles | packages.NeedTypes}, "./...")
	if err != nil || packages.PrintErrors(loaded) > 0 {
		t.Fatal("the source does not compile: ", err)
	}
	released, now := readReleased(t), map[string]*types.Package{}
	for _, p := range loaded {
		now[p.PkgPath] = p.Types
	}
	restoreMovedPackages(released, now)
	for _, old := range released {
		if now[old.Path()] == nil {
			t.Fatalf("%s: removed", old.Path())
		}
		restoreMovedTypes(old, now[old.Path()])
	}
	for _, p := range loaded {
		isReleased := slices.ContainsFunc(released, func(old *types.Package) bool { return old.Path() == p.PkgPath })
		canBeImported := p.Name != "main" && len(p.GoFiles) > 0 && !isInternal(p.PkgPath)
		if canBeImported && !isReleased {
			released = append(released, types.NewPackage(p.PkgPath, p.Name)) // so that all its names are additions
		}
	}
	var additions []string
	for _, old := range released {
		for _, c := range append(apidiff.Changes(old, now[old.Path()]).Changes, compareAliases(old, now[old.Path()])...) {
			text := strings.TrimPrefix(old.Path(), module+"/") + ": " + c.Message
			name, isAddition := strings.CutSuffix(text, ": added")
			switch {
			case slices.Contains(strings.Split(removed, "\n"), text):
			case !c.Compatible:
				t.Error(text)
			case isAddition:
				additions = append(additions, name)
			}
		}
	}
	if *added != "" {
		compareAdditions(t, additions)
	}
}

// compareAliases compares the fields and methods behind the released aliases of internal types, which apidiff skips.
func compareAliases(old, now *types.Package) (changes []apidiff.Change) {
	for _, name := range old.Scope().Names() {
		was, is := listInternalMembers(old.Scope().Lookup(name)), listInternalMembers(now.Scope().Lookup(name))
		if was == nil || is == nil {
			continue
		}
		for _, member := range slices.Concat(was, is) {
			switch {
			case !slices.Contains(was, member):
				changes = append(changes, apidiff.Change{Message: name + "." + member + ": added", Compatible: true})
			case !slices.Contains(is, member):
				changes = append(changes, apidiff.Change{Message: name + "." + member + ": removed"})
			}
		}
	}
	return changes
}

// listInternalMembers returns the exported fields and methods; nil unless o is an exported alias of an internal type.
func listInternalMembers(o types.Object) []string {
	alias, _ := o.(*types.TypeName)
	if alias == nil || !alias.Exported() {
		return nil
	}
	named := findInternalType(alias)
	if named == nil {
		return nil
	}
	names := []string{}
	for method := range types.NewMethodSet(types.NewPointer(named)).Methods() {
		names = append(names, method.Obj().Name())
	}
	if fields, ok := named.Underlying().(*types.Struct); ok {
		for field := range fields.Fields() {
			names = append(names, field.Name())
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return !token.IsExported(name) })
}

// compareAdditions holds that each new exported name was a decision.
func compareAdditions(t *testing.T, additions []string) {
	text, err := os.ReadFile(*added)
	if err != nil {
		t.Fatal(err)
	}
	listed := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' || r == '\r' })
	for _, name := range additions {
		if !slices.Contains(listed, name) {
			t.Errorf("%q is newly exported, and so a promise. Make it internal, or add that line to testdata/apidiff/%s", name, *added)
		}
	}
	for _, line := range listed {
		if !strings.HasPrefix(line, "#") && !slices.Contains(additions, line) {
			t.Errorf("%q is not new since the last release. Remove that line from testdata/apidiff/%s", line, *added)
		}
	}
}

// restoreMovedPackages gives the types of each internal package that has moved their old path. Released signatures have
// such types, but no site can write their path. A type that is gone, or has another name, is still a difference.
func restoreMovedPackages(released []*types.Package, now map[string]*types.Package) {
	var gone []*types.Package
	for _, p := range released {
		for _, imported := range p.Imports() {
			if strings.HasPrefix(imported.Path(), module) && isInternal(imported.Path()) && now[imported.Path()] == nil {
				gone = append(gone, imported)
			}
		}
	}
	for _, p := range now {
		i := slices.IndexFunc(gone, func(old *types.Package) bool {
			root, _, _ := strings.Cut(old.Path(), "/internal/")
			return old.Name() == p.Name() && isInternal(p.Path()) && strings.HasPrefix(p.Path(), root+"/")
		})
		if i < 0 {
			continue
		}
		for _, name := range p.Scope().Names() {
			if t, isType := p.Scope().Lookup(name).(*types.TypeName); isType && !t.IsAlias() {
				*t = *types.NewTypeName(t.Pos(), gone[i], name, t.Type())
			}
		}
	}
}

// restoreMovedTypes gives each type that has moved to an internal package, and has left an alias, its old
// package and name. Otherwise apidiff takes it for another type, and does not compare its fields and methods.
// A type that has moved between internal packages gets its old package too; compareAliases compares its members.
func restoreMovedTypes(old, now *types.Package) {
	for _, name := range old.Scope().Names() {
		was, _ := old.Scope().Lookup(name).(*types.TypeName)
		is, _ := now.Scope().Lookup(name).(*types.TypeName)
		if was == nil || is == nil {
			continue
		}
		before, moved := findInternalType(was), findInternalType(is)
		switch {
		case moved == nil:
		case !was.IsAlias():
			*moved.Obj() = *types.NewTypeName(is.Pos(), now, name, moved)
		case before != nil && before.Obj().Pkg().Path() != moved.Obj().Pkg().Path():
			*moved.Obj() = *types.NewTypeName(is.Pos(), before.Obj().Pkg(), moved.Obj().Name(), moved)
		}
	}
}

// findInternalType returns the type of an internal package that a name stands for; nil if there is none.
func findInternalType(name *types.TypeName) *types.Named {
	named, _ := types.Unalias(name.Type()).(*types.Named)
	if named == nil || named.Obj().Pkg() == nil || !isInternal(named.Obj().Pkg().Path()) {
		return nil
	}
	return named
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
