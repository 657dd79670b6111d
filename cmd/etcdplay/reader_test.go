package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// ownFiles are the beginnings of the paths of the sources that may open files themselves. None of them
// loads a text that a person has supplied.
var ownFiles = []string{
	"engine/input/",
	// Tools and tests of this repository.
	"cmd/dist/", "cmd/internal/dev/", "cmd/internal/e2e/", "cmd/internal/program/", "cmd/internal/scenario/", "cmd/internal/programtest/", "engine/conn/conntest/", "engine/enginetest/", "engine/internal/disktest/", "tasks/internal/testkit/",
	// The state folder and sandboxes.
	"engine/journal/", "engine/internal/history/", "engine/internal/lease/", "engine/conn/sandbox/", "tasks/internal/data/backup/fetch_dir.go",
	"tasks/internal/types/backup/tidy.go", "tasks/internal/data/backup/tidy.go", "tasks/internal/data/fetchdir/", "tasks/internal/host/privateetcd/",
	"cmd/etcdplay/internal/timers/", "tasks/internal/types/keys/", "tasks/internal/format/keyset/", "tasks/internal/data/recorder/",
	"cmd/etcdplay/internal/command/sandboxcmd/fault/", "cmd/etcdplay/internal/command/sandboxcmd/", "cmd/etcdplay/internal/command/rehearsecmd/reproduce_replay.go", "cmd/etcdplay/internal/twin/repair.go",
	// Files of hosts and of the kernel, and folders that are locked.
	"engine/conn/internal/", "engine/onhost/", "tasks/internal/host/datatrial/", "tasks/internal/types/defrag/locks_host.go", "tasks/internal/host/etcdbinary/", "tasks/internal/types/systemd/reboot.go", "tasks/internal/data/v2data/replay_host.go",
	"engine/conn/localhost.go", "engine/conn/local/attributes.go", "tasks/internal/host/startfile/localhost.go",
	"cmd/internal/rehearsal/capacity.go", "cmd/etcdplay/internal/site/edit_file.go",
	// Data of any size, which is streamed or copied as it is: snapshots, programs, uploads, bug reports.
	"tasks/internal/types/snapshot/", "tasks/internal/data/snapfile/", "tasks/internal/host/yield/", "tasks/internal/types/salvage/", "tasks/internal/data/salvage/", "tasks/internal/data/keysource/", "tasks/internal/format/rebuild/", "tasks/internal/data/backup/pack.go", "tasks/internal/types/file/link.go", "tasks/internal/types/backup/store_apply.go", "tasks/internal/format/store/directory.go",
	"tasks/internal/format/dbrows/", "tasks/internal/format/renewal/", "tasks/internal/data/memberdata/", "tasks/internal/format/dbcheck/", "tasks/internal/format/snaprecord/", "tasks/internal/data/backup/fetch_parts.go",
	"tasks/internal/format/fetch/archive.go", "tasks/internal/types/file/download.go", "tasks/internal/types/file/upload.go", "tasks/internal/types/program/install.go", "tasks/internal/types/program/source.go",
	"cmd/etcdplay/internal/command/schedulecmd/schedule_trial.go", "tasks/internal/cluster/heavy/digest.go",
	"cmd/etcdplay/internal/bugreport/extract.go", "cmd/etcdplay/internal/command/testcmd/mirror.go",
}

// opensFiles are the functions that read a file by its name.
var opensFiles = []string{
	"os.ReadFile", "os.Open", "os.OpenInRoot", "ioutil.ReadFile", "tls.LoadX509KeyPair", "knownhosts.New", "txtar.ParseFile",
	"template.ParseFiles", "hclsimple.DecodeFile", "credentials.NewFileAWSCredentials",
}

// TestOneReader finds code that reads a file past package input.
func TestOneReader(t *testing.T) {
	root, files := filepath.Join("..", ".."), token.NewFileSet()
	err := filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		name := strings.TrimPrefix(filepath.ToSlash(path), "../../")
		switch {
		case err != nil:
			return err
		case e.IsDir() && path != root && (e.Name() == "testdata" || e.Name()[0] == '.'):
			return filepath.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"),
			slices.ContainsFunc(ownFiles, func(own string) bool { return strings.HasPrefix(name, own) }):
			return nil
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for n := range ast.Preorder(file) {
			if readsFile(n) {
				t.Errorf("%s:%d: use input.Read, or add the source to ownFiles if no person supplies the file", name, files.Position(n.Pos()).Line)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func readsFile(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.SelectorExpr:
		pkg, ok := n.X.(*ast.Ident)
		return ok && slices.Contains(opensFiles, pkg.Name+"."+n.Sel.Name)
	case *ast.CallExpr:
		switch types.ExprString(n.Fun) {
		case "os.OpenFile":
			return strings.Contains(types.ExprString(n.Args[1]), "O_RDONLY")
		case "io.ReadAll":
			return strings.Contains(types.ExprString(n.Args[0]), "Stdin")
		}
	}
	return false
}
