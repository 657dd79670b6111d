package tasks

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/runs"
)

func TestSpecs(t *testing.T) {
	for _, typ := range Types() {
		enginetest.CheckSpec(t, typ)
	}
}

// TestNoCodeNamesTypes fails for code that treats a task type in a special way because of its name. A
// site's type could not get that treatment. What the code needs to know belongs in engine.Spec.
func TestNoCodeNamesTypes(t *testing.T) {
	// These files compare the name of a type with something else, or have the reason in a comment.
	allowed := map[string]string{
		"engine/planfile/commands.go":                           "exec",                                                                   // a stored format
		"cmd/etcdplay/internal/command/sandboxcmd/fault/run.go": "systemd_unit etcd_member_remove etcd_member_promote certificate_switch", // reads the output of shipped playbooks
		"cmd/etcdplay/internal/command/sandboxcmd/fault/tls.go": "systemd_unit certificate_handshakes",                                    // the same
		"tasks/check/internal/gather/runs.go":                   "etcd2_",                                                                 // reads run journals, which have only the names
		"hcl/inventory/read.go":                                 "playbook",                                                               // the type of an HCL block, as in the next four
		"hcl/syntax/decode.go":                                  "playbook",
		"hcl/syntax/fragment.go":                                "playbook",
		"hcl/syntax/header.go":                                  "playbook",
		"hcl/syntax/resolve.go":                                 "playbook",
	}
	types := Types()
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		name := strings.TrimPrefix(filepath.ToSlash(path), "../")
		switch {
		case err != nil:
			return err
		case d.IsDir() && (d.Name() == "testdata" || name != ".." && strings.HasPrefix(d.Name(), ".")):
			return filepath.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, found := range namedTypes(file, types) {
			if !slices.Contains(strings.Fields(allowed[name]), found) {
				t.Errorf("%s names the task type %q", name, found)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestNamedTypes(t *testing.T) {
	for code, want := range map[string]int{
		`_ = e.Type == "move"`:                          1,
		`_ = s.taskType() != "assert"`:                  1,
		`_ = pb.Runs("confirm")`:                        1,
		`switch t.Type.Name { case "exec", "file": }`:   2,
		`_ = strings.HasPrefix(t.Name, "etcd_backup_")`: 1,
		`_ = map[string]int{"etcd_health": 1}`:          1,
		`_ = types["stat"]`:                             1,
		`_ = op == "move"`:                              0,
		`_ = engine.Spec{Name: "etcd_health"}`:          0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func f() {"+code+"}", 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := namedTypes(file, Types()); len(got) != want {
			t.Errorf("%s: got %q, want %d names", code, got, want)
		}
	}
}

// namedTypes returns the texts in a file that name types which the file does not define. A name with an
// underscore counts wherever it is, and so does its prefix. A plain word, such as "file", counts where it
// is compared with a type or looked up.
func namedTypes(file *ast.File, types []*engine.Type) (found []string) {
	add := func(e ast.Expr, withUnderscore bool) {
		lit, ok := e.(*ast.BasicLit)
		if !ok || lit.Kind != token.STRING {
			return
		}
		text, _ := strconv.Unquote(lit.Value) // it was parsed
		isNamed := func(t *engine.Type) bool {
			return t.Name == text || strings.HasSuffix(text, "_") && strings.HasPrefix(t.Name, text)
		}
		if strings.Contains(text, "_") == withUnderscore && slices.ContainsFunc(types, isNamed) {
			found = append(found, text)
		}
	}
	addWord := func(subject ast.Expr, words ...ast.Expr) {
		for _, word := range words {
			if isAboutTypes(subject) {
				add(word, false)
			}
		}
	}
	var names []ast.Expr // what fields called Name are set to
	constants := map[string]ast.Expr{}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BasicLit:
			add(n, true)
		case *ast.BinaryExpr:
			addWord(n.X, n.Y)
			addWord(n.Y, n.X)
		case *ast.IndexExpr:
			addWord(n.X, n.Index)
		case *ast.CallExpr:
			addWord(n.Fun, n.Args...)
		case *ast.SwitchStmt:
			for _, clause := range n.Body.List {
				addWord(n.Tag, clause.(*ast.CaseClause).List...)
			}
		case *ast.ValueSpec:
			if len(n.Values) == 1 {
				constants[n.Names[0].Name] = n.Values[0]
				addWord(n.Names[0], n.Values[0])
			}
		case *ast.KeyValueExpr:
			if key, ok := n.Key.(*ast.Ident); ok && key.Name == "Name" {
				names = append(names, n.Value)
			}
		}
		return true
	})
	for _, name := range names {
		if constant, ok := name.(*ast.Ident); ok {
			name = constants[constant.Name]
		}
		if lit, ok := name.(*ast.BasicLit); ok {
			found = slices.DeleteFunc(found, func(text string) bool { return strconv.Quote(text) == lit.Value })
		}
	}
	return found
}

// isAboutTypes reports whether an expression has a name such as Type, taskType, types or Runs.
func isAboutTypes(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name == "Runs" || strings.Contains(strings.ToLower(e.Name), "type")
	case *ast.SelectorExpr:
		return isAboutTypes(e.Sel) || e.Sel.Name == "Name" && isAboutTypes(e.X)
	case *ast.CallExpr:
		return isAboutTypes(e.Fun)
	}
	return false
}

// TestUsualTimes prints what the tasks of earlier runs took, for Spec.Usual. ETCDPLAY_MEASURED is a folder
// with copies of their state folders.
//
// The shipped figures are from the playbooks of TestLabUpgrade and TestLabScaleAndReplace, on the lab's
// hosts and two processors that had other work. Each is the lower quartile of the tasks of a type that
// changed something or that only read, rounded up. What a GiB takes is from make bench-lab. A type
// that these runs do not have got the figure of the type that does the most similar work.
func TestUsualTimes(t *testing.T) {
	dir := os.Getenv("ETCDPLAY_MEASURED")
	if dir == "" {
		return
	}
	states, err := filepath.Glob(filepath.Join(dir, "*", "etcdplay"))
	if err != nil {
		t.Fatal(err)
	}
	took := map[string][]runs.TaskTime{}
	for _, state := range states {
		for _, x := range runs.TaskTimes(state) {
			name := x.Type + " " + x.State
			if !x.Changed {
				name += " (no change)"
			}
			took[name] = append(took[name], x)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(took)) {
		times := took[name]
		slices.SortFunc(times, func(a, b runs.TaskTime) int { return cmp.Compare(a.Elapsed, b.Elapsed) })
		t.Logf("%-46s %7.3f s, the lower quartile of %d", name, times[len(times)/4].Elapsed.Seconds(), len(times))
	}
}
