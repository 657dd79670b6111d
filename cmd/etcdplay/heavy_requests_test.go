package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const heavyOwner = "tasks/internal/cluster/heavy/"

// withOwnEtcd lists the code that talks only to an etcd which it has started itself, and which has no other clients.
var withOwnEtcd = []string{
	"cmd/etcdplay/internal/command/rehearsecmd/reproduce_sandbox.go",
	"cmd/etcdplay/internal/command/sandboxcmd/demo_keys.go",
	"cmd/internal/dev/", "cmd/internal/scenario/", // tests, benchmarks, and the sandboxes of scenarios
	"tasks/internal/testkit/snaptest/",
	"tasks/internal/types/snapshot/verify/trial_etcd_host.go",
}

var (
	// heavyMethod matches the calls of etcd's client and of its generated stubs.
	heavyMethod = regexp.MustCompile(`^(HashKV|Hash|Snapshot|SnapshotWithVersion)$`)
	// heavyName matches what a request needs that is sent without these methods.
	heavyName = regexp.MustCompile(`^((HashKV|Hash|Snapshot)Request|Maintenance_(HashKV|Hash|Snapshot)_FullMethodName)$`)
	// heavyText matches the paths of gRPC and of its HTTP gateway, and the members' own way to a hash.
	heavyText = regexp.MustCompile(`(?i)maintenance/(hash|snapshot)|members/hashkv`)
)

// findHeavyRequests returns the places in a file that send a hash or a snapshot request.
func findHeavyRequests(file *ast.File) (places []token.Pos) {
	ast.Inspect(file, func(n ast.Node) bool {
		isHeavy := false
		switch n := n.(type) {
		case *ast.CallExpr:
			isHeavy = callsHeavyMethod(file, n)
		case *ast.CompositeLit:
			name, isQualified := n.Type.(*ast.SelectorExpr)
			isHeavy = isQualified && heavyName.MatchString(name.Sel.Name)
		case *ast.SelectorExpr:
			isHeavy = strings.HasPrefix(n.Sel.Name, "Maintenance_") && heavyName.MatchString(n.Sel.Name)
		case *ast.BasicLit:
			isHeavy = heavyText.MatchString(n.Value)
		}
		if isHeavy {
			places = append(places, n.Pos())
		}
		return true
	})
	return places
}

// callsHeavyMethod tells a request from other calls with its name: it takes a context, and is a method, or else a
// function of one of etcd's packages for snapshots.
func callsHeavyMethod(file *ast.File, call *ast.CallExpr) bool {
	called, isQualified := call.Fun.(*ast.SelectorExpr)
	if !isQualified || len(call.Args) == 0 {
		return false
	}
	for _, imported := range file.Imports {
		importPath := strings.Trim(imported.Path.Value, `"`)
		name := path.Base(importPath)
		if imported.Name != nil {
			name = imported.Name.Name
		}
		if types.ExprString(called.X) == name {
			return importPath == "go.etcd.io/etcd/client/v3/snapshot"
		}
	}
	return heavyMethod.MatchString(called.Sel.Name)
}

// TestHeavyRequestsHaveOneOwner reads all task types and commands. A hash or a snapshot that is sent past package heavy
// can expire the leases of a cluster, or fill its quota.
func TestHeavyRequestsHaveOneOwner(t *testing.T) {
	const root = "../.."
	files, senders := token.NewFileSet(), map[string]bool{}
	err := filepath.WalkDir(root, func(found string, entry fs.DirEntry, err error) error {
		name, _ := filepath.Rel(root, found) // it is below root
		isSkipped := entry.Name() == "testdata" || (strings.HasPrefix(entry.Name(), ".") && name != ".")
		switch {
		case err != nil:
			return err
		case entry.IsDir() && isSkipped:
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(files, found, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		allowed := append([]string{heavyOwner}, withOwnEtcd...)
		i := slices.IndexFunc(allowed, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
		for _, place := range findHeavyRequests(file) {
			if i < 0 {
				t.Errorf("%s sends a hash or a snapshot request; use %s", files.Position(place), heavyOwner)
				continue
			}
			senders[allowed[i]] = true
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(senders) != len(withOwnEtcd)+1 {
		t.Errorf("only %v send such requests; remove the others from withOwnEtcd", senders)
	}
}

func TestHeavyRequestsAreRecognized(t *testing.T) {
	for _, statement := range []string{
		`c.Maintain().HashKV(ctx, url, 0)`,
		`client.Snapshot(ctx)`,
		`client.SnapshotWithVersion(ctx)`,
		`pb.NewMaintenanceClient(cc).Hash(ctx, nil)`,
		`send(&pb.SnapshotRequest{})`,
		`cc.Invoke(ctx, pb.Maintenance_HashKV_FullMethodName, q, a)`,
		`post(url + "/v3/maintenance/hashkv")`,
		`stream("/etcdserverpb.Maintenance/Snapshot")`,
		`snapshot.Save(ctx, log, config, path)`,
	} {
		text := `package p; import "go.etcd.io/etcd/client/v3/snapshot"; func f() { ` + statement + ` }`
		file, err := parser.ParseFile(token.NewFileSet(), "", text, 0)
		if err != nil || len(findHeavyRequests(file)) == 0 {
			t.Errorf("%s is not recognized: %v", statement, err)
		}
	}
}
