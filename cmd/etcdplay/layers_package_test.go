package main

import (
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// namesLimit matches a package comment that says what is none of the package's business.
var namesLimit = regexp.MustCompile(`must not|not know|knows? (nothing|no|neither)\b|nothing (of|about)`)

// checkPackage holds the comment of a package, with the files of all systems and build tags.
func checkPackage(t *testing.T, path string) {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join("..", "..", path, "*.go")) // the pattern is valid
	set, comment, isLibrary := token.NewFileSet(), "", false
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(set, name, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		comment += strings.ReplaceAll(f.Doc.Text(), "\n", " ")
		isLibrary = isLibrary || f.Name.Name != "main"
	}
	if isLibrary && !namesLimit.MatchString(comment) {
		t.Errorf("the comment of package %s does not say what it must not know", path)
	}
}
