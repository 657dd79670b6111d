// Package apitest compares the promised Go API, and the names in shipped playbooks, with those of the latest release.
package apitest

import (
	"flag"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/lists"
)

const (
	module = "github.com/etcdplay/etcdplay/"
	// promised has a line for each promised name of the latest release, and for each of its fields and methods.
	promised = "testdata/api.txt"
)

var updatesAPI = flag.Bool("release", false, "write today's signatures of the promised names to "+promised+", for a release")

func TestReleasedAPI(t *testing.T) {
	conntest.SkipSlow(t, "compiles the program")
	text, err := os.ReadFile(promised)
	if err != nil {
		t.Fatal(err)
	}
	released := strings.Split(strings.TrimSpace(string(text)), "\n")
	namesOf := map[string][]string{} // by the directory of the package
	var dirs []string
	for _, line := range released {
		path := strings.Split(strings.Fields(line)[0], ".")
		dirs, namesOf[path[0]] = lists.AppendNew(dirs, path[0]), lists.AppendNew(namesOf[path[0]], path[1])
	}
	var now []string
	for i, p := range compile(t, dirs) {
		for _, name := range namesOf[dirs[i]] {
			now = append(now, describe(dirs[i]+"."+name, p.Scope().Lookup(name))...)
		}
	}
	for _, line := range released {
		if !slices.Contains(now, line) {
			t.Errorf("removed or changed: %s", line)
		}
	}
	if *updatesAPI {
		if err := os.WriteFile(promised, []byte(strings.Join(now, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// compile returns the packages in the order of their directories.
func compile(t *testing.T, dirs []string) []*types.Package {
	paths := lists.Map(dirs, func(dir string) string { return module + dir })
	list := exec.CommandContext(t.Context(), "go", slices.Concat([]string{"list", "-export", "-f", "{{.Export}}"}, paths)...)
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	files := strings.Split(string(out), "\n")
	compiled := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(files[slices.Index(paths, path)])
	})
	return lists.Map(paths, func(path string) *types.Package {
		p, err := compiled.Import(path)
		if err != nil {
			t.Fatal(err)
		}
		return p
	})
}

// describe returns the lines of a name; none if it does not exist. An interface has all its methods in one line, since a
// new method would break a site's implementation.
func describe(name string, o types.Object) (lines []string) {
	if o == nil {
		return nil
	}
	if _, isType := o.(*types.TypeName); !isType {
		return []string{name + " " + spell(o.Type())}
	}
	t := types.Unalias(o.Type())
	fields, isStruct := t.Underlying().(*types.Struct)
	if !isStruct {
		lines = append(lines, name+" type "+spell(t.Underlying()))
	} else {
		lines = append(lines, name+" type struct")
		for field := range fields.Fields() {
			if field.Exported() {
				lines = append(lines, name+"."+field.Name()+" "+spell(field.Type()))
			}
		}
	}
	for method := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if method.Obj().Exported() {
			lines = append(lines, name+"."+method.Obj().Name()+" "+spell(method.Type()))
		}
	}
	return lines
}

var parameterName = regexp.MustCompile(`(\(|, )\w+ `)

// spell leaves out the names of packages and parameters, which may change.
func spell(t types.Type) string {
	return parameterName.ReplaceAllString(types.TypeString(t, func(*types.Package) string { return "" }), "$1")
}
