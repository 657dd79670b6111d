package main

import (
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// mostLines is how large a package may be without its tests. A larger one has more than one job.
const mostLines = 6000

// namesLimit matches a package comment that says what is none of the package's business.
var namesLimit = regexp.MustCompile(`must not|not know|knows? (nothing|no|neither)\b|nothing (of|about)`)

// checkPackage holds the size and the comment of a package, with the files of all systems and build tags.
func checkPackage(t *testing.T, path string) {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join("..", "..", path, "*.go")) // the pattern is valid
	set, lines, comment, isLibrary := token.NewFileSet(), 0, "", false
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(set, name, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		lines += set.File(f.Pos()).LineCount()
		comment += strings.ReplaceAll(f.Doc.Text(), "\n", " ")
		isLibrary = isLibrary || f.Name.Name != "main"
	}
	if lines > mostLines {
		t.Errorf("%s has %d lines without its tests, want at most %d", path, lines, mostLines)
	}
	if isLibrary && !namesLimit.MatchString(comment) {
		t.Errorf("the comment of package %s does not say what it must not know", path)
	}
}
