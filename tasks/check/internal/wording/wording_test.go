package wording

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"testing"
)

// TestEverythingIsWorded finds problems, cures, costs and other results of a diagnosis that this package never mentions.
func TestEverythingIsWorded(t *testing.T) {
	used := map[string]bool{"NoDataFault": true, "NotDiverged": true} // these need no words
	inspectFiles(t, "*.go", func(n ast.Node) {
		if s, ok := n.(*ast.SelectorExpr); ok && fmt.Sprint(s.X) == "diagnose" {
			used[s.Sel.Name] = true
		}
	})
	require := func(name *ast.Ident) {
		if name.IsExported() && !used[name.Name] {
			t.Errorf("diagnose.%s has no wording", name)
		}
	}
	inspectFiles(t, "../diagnose/problems.go", func(n ast.Node) {
		if s, ok := n.(*ast.TypeSpec); ok && s.Name.Name != "Problem" {
			require(s.Name)
		}
	})
	for _, file := range []string{"cure", "remedy", "obstacle", "data_fault", "divergence", "judge_differences"} {
		inspectFiles(t, "../diagnose/"+file+".go", func(n ast.Node) {
			if s, ok := n.(*ast.ValueSpec); ok {
				require(s.Names[0])
			}
		})
	}
}

func inspectFiles(t *testing.T, pattern string, visit func(ast.Node)) {
	files, err := filepath.Glob(pattern)
	if len(files) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	for _, file := range files {
		tree, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(tree) {
			visit(n)
		}
	}
}
