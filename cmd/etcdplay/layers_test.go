package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/lists"
)

const modulePath = "github.com/etcdplay/etcdplay/"

// orders is the design of docs/developers/architecture.md. Within each order, no group imports a later one. A package
// belongs to the group with the longest path that contains it, so a new package needs no new rule.
var orders = [][]string{
	{"engine", "playbooks", "hcl", "tasks", "cmd"},
	{"engine", "engine/internal", "engine/runs", "engine/planfile"},
	below("engine/internal", "outcome evaluate observe managed history lease next planner redact event watch hooks runnote staging"),
	below("tasks", "internal check keyspace etcdunit export"),
	below("tasks/internal", "step format host cluster data types testkit"),
	below("tasks/check/internal", "recovery flaws facts probe gather diagnose wording"),
	slices.Concat(
		[]string{"cmd", "cmd/etcdplay/internal"},
		below("cmd/etcdplay", "internal/operation play internal/console internal/command cli"),
	),
}

// whollyOrdered are the directories in which each package needs a place in an order. An import could pass through one
// that has none.
var whollyOrdered = []string{"engine/internal", "tasks/internal", "tasks/check/internal"}

// promises are the imports that an order would allow, and that must not exist.
var promises = []struct {
	promise       string
	from, imports []string
	except        []string // parts of from, or of imports
}{
	{promise: "the task types do not know the language", from: []string{"tasks"}, imports: []string{"hcl", "playbooks", hclLibrary}},
	{promise: "the engine does not know HCL", from: []string{"engine"}, imports: []string{hclLibrary}},
	{promise: "the engine does not know etcd", from: []string{"engine"}, imports: []string{etcdLibrary}, except: []string{"engine/conn/sandbox"}},
	{promise: "the language reaches no host or cluster", from: []string{"hcl"}, imports: []string{"engine/conn", "engine/runs", etcdLibrary}},
	{promise: "the engine gets its hosts from its caller", from: below("engine", "internal runs planfile"), imports: connections},
	{
		promise: "the planner gets no host that it can change, and writes no run journal",
		from:    []string{"engine/internal/planner"},
		imports: below("engine", "internal/lease journal"),
	},
	{
		promise: "what a run does next depends on no host, and writes no run journal",
		from:    []string{"engine/internal/next"},
		imports: below("engine", "conn internal/observe internal/lease journal"),
	},
	{
		promise: "the safety rules are arithmetic on plain values",
		from:    []string{"engine/world"},
		imports: []string{"engine", "golang.org", "net/http", "os"},
		except:  below("engine", "advice lists prose releases"),
	},
	{
		promise: "a check judges only what it has read before",
		from:    below("tasks/check/internal", "recovery diagnose wording"),
		imports: append(below("tasks/check/internal", "probe gather"), "engine/conn", "engine/onhost", etcdLibrary),
	},
	{promise: "no library imports task types", from: below("tasks", "check keyspace etcdunit export"), imports: []string{"tasks/internal/types"}},
	{
		promise: "the libraries of the commands print nothing, so that a site can embed them",
		from: slices.Concat(
			below("cmd/etcdplay", "play internal/operation internal/site internal/exit internal/report"),
			below("cmd/etcdplay/internal/command/clustercmd", "repair discovery"),
		),
		imports: []string{"github.com/spf13/cobra", "cmd/etcdplay/internal/console"},
	},
}

const (
	hclLibrary  = "github.com/hashicorp/hcl"
	etcdLibrary = "go.etcd.io"
)

// isTestTool reports whether a package exists only for tests or for development.
func isTestTool(pkg string) bool {
	isOurs := findGroup(orders[0], pkg) >= 0
	return isOurs && (strings.HasSuffix(pkg, "test") || findGroup(testToolGroups, pkg) >= 0)
}

var testToolGroups = []string{"cmd/internal/dev", "cmd/internal/e2e", "cmd/internal/programtest", "tasks/internal/testkit"}

var connections = below("engine/conn", "local ssh sandbox")

// below returns the paths in a directory that have these names, which are separated by spaces.
func below(dir, names string) []string {
	return lists.Map(strings.Fields(names), func(name string) string { return dir + "/" + name })
}

// findGroup returns the index of the longest path that contains the package; -1 if none does.
func findGroup(groups []string, pkg string) int {
	found := -1
	for i, group := range groups {
		if strings.HasPrefix(pkg+"/", group+"/") && (found < 0 || len(group) > len(groups[found])) {
			found = i
		}
	}
	return found
}

// whyForbidden returns "" if the package may have the import.
func whyForbidden(pkg, imported string) string {
	if pkg == "cmd/etcdplay" { // main is above all groups, although its path contains them
		if findGroup(orders[0], imported) >= 0 && imported != "cmd/etcdplay/cli" {
			return "main only calls cli"
		}
		return ""
	}
	for _, order := range orders {
		if from, to := findGroup(order, pkg), findGroup(order, imported); from >= 0 && to > from {
			return order[from] + " comes before " + order[to]
		}
	}
	if isTestTool(imported) && !isTestTool(pkg) {
		return "the product has no test tools"
	}
	for _, p := range promises {
		isExceptedPart := findGroup(p.except, pkg) >= 0 && findGroup(p.imports, pkg) < 0
		isExcepted := isExceptedPart || findGroup(p.except, imported) >= 0
		if findGroup(p.from, pkg) >= 0 && findGroup(p.imports, imported) >= 0 && !isExcepted {
			return p.promise
		}
	}
	return ""
}

func hasGroup(pkg string) bool {
	groups := slices.Concat(orders...)
	found := findGroup(groups, pkg)
	if dir := findGroup(whollyOrdered, pkg); dir >= 0 && !isTestTool(pkg) {
		return strings.HasPrefix(groups[found], whollyOrdered[dir]+"/")
	}
	return found >= 0
}

// TestLayers compares the imports of every package with the orders and promises, and holds its comment.
func TestLayers(t *testing.T) {
	cmd := exec.Command("go", "list", "-f", `{{.ImportPath}} {{join .Imports " "}}`, "./...")
	cmd.Dir = filepath.Join("..", "..")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	for line := range strings.Lines(strings.ReplaceAll(string(out), modulePath, "")) {
		words := strings.Fields(line)
		pkg := words[0]
		all = append(all, pkg)
		checkPackage(t, pkg)
		if !hasGroup(pkg) {
			t.Errorf("package %s belongs to no group", pkg)
		}
		for _, imported := range words[1:] {
			if why := whyForbidden(pkg, imported); why != "" {
				t.Errorf("%s must not import %s: %s", pkg, imported, why)
			}
		}
	}
	named := slices.Concat(orders...)
	for _, p := range promises {
		isOurs := func(path string) bool { return findGroup(orders[0], path) >= 0 }
		named = slices.Concat(named, p.from, p.except, lists.Filter(p.imports, isOurs))
	}
	for _, group := range named {
		if !slices.ContainsFunc(all, func(pkg string) bool { return findGroup([]string{group}, pkg) == 0 }) {
			t.Errorf("the group %s has no package", group)
		}
	}
}

func TestForbiddenImports(t *testing.T) {
	for _, c := range []struct{ pkg, imported, want string }{
		{"tasks/internal/host/new", "tasks/internal/format/rawformat", ""},
		{"tasks/internal/host/new", "tasks/internal/data/sources", "tasks/internal/host comes before tasks/internal/data"},
		{"tasks/internal/data/provenance", "tasks/internal/types/systemd", "tasks/internal/data comes before tasks/internal/types"},
		{"tasks/check/internal/gather", "tasks/internal/types/configure", "no library imports task types"},
		{"tasks/internal/types/file", "tasks/export/backup", "tasks/internal comes before tasks/export"},
		{"tasks/internal/types/backup", "engine/enginetest", "the product has no test tools"},
		{"engine/conn/sandbox", "go.etcd.io/etcd/client/v3", ""},
		{"engine/conn/sandbox", "github.com/hashicorp/hcl/v2", "the engine does not know HCL"},
		{"engine/world", "engine/pki", "the safety rules are arithmetic on plain values"},
		{"tasks/check/internal/diagnose", "engine/onhost", "a check judges only what it has read before"},
		{"hcl/eval", "tasks/internal/types/cluster", "hcl comes before tasks"},
		{"engine/internal/planner", "engine/conn/ssh", "the engine gets its hosts from its caller"},
		{"cmd/internal/render", "cmd/etcdplay/internal/site", "cmd comes before cmd/etcdplay/internal"},
	} {
		if got := whyForbidden(c.pkg, c.imported); got != c.want {
			t.Errorf("%s imports %s: got %q, want %q", c.pkg, c.imported, got, c.want)
		}
	}
	if !hasGroup("tasks/internal/host/new") || hasGroup("tasks/internal/new") || hasGroup("engine/internal/new") {
		t.Error("want a group for a new package in a group, and none for one beside the groups")
	}
}

// atEachStart are packages that cost each command time, although few or none need them. What needs
// etcd's server belongs into files with the build tag !companion: see cmd/companion.
var atEachStart = []string{
	"expvar", "net/http/pprof", "testing",
	"github.com/prometheus/client_golang/", "github.com/prometheus/procfs",
	"github.com/russross/blackfriday/", "github.com/spf13/cobra/doc",
	"go.etcd.io/bbolt", "go.etcd.io/etcd/etcdutl/", "go.etcd.io/etcd/server/", "go.etcd.io/raft/",
	"go.temporal.io/", "go.opentelemetry.io/", "github.com/grpc-ecosystem/grpc-gateway/v2/runtime",
}

// TestStart looks at what a released program initialises before any command begins.
func TestStart(t *testing.T) {
	// The companion program itself is made by the build, so it is missing here: -e.
	out, err := exec.Command("go", "list", "-e", "-deps", "-tags", "companion", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	linked := strings.Fields(string(out))
	if !slices.Contains(linked, "go.etcd.io/etcd/client/v3") {
		t.Errorf("the list of packages is incomplete: %d", len(linked))
	}
	for _, path := range linked {
		if slices.ContainsFunc(atEachStart, func(p string) bool { return path == strings.TrimSuffix(p, "/") || strings.HasPrefix(path, p) }) {
			t.Errorf("%s is linked into the program", path)
		}
	}
	compiled := exec.Command("git", "grep", "-nE", `^(var.*|\t[A-Za-z]+ +)= regexp\.MustCompile`, "--", "cmd/etcdplay", "cmd/internal/fleet", "cmd/internal/hosts", "cmd/internal/rehearsal", "cmd/internal/render", "engine", "hcl", "tasks", ":!*_test.go", ":!*_host.go")
	compiled.Dir = filepath.Join("..", "..")
	if out, _ := compiled.Output(); len(out) > 0 { // it fails if there is none
		t.Errorf("compiled at each start; use engine/lazyregexp:\n%s", out)
	}
}

// TestUnfinished finds notes about unfinished work.
func TestUnfinished(t *testing.T) {
	cmd := exec.Command("git", "grep", "-nI", "-e", "TOD[O]", "-e", "FIXM[E]", "--", ".", ":!*.sum")
	cmd.Dir = filepath.Join("..", "..")
	out, err := cmd.Output()
	if exit, ok := err.(*exec.ExitError); ok && exit.ExitCode() == 1 {
		return
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Errorf("unfinished:\n%s", out)
}

// TestLibraryLeavesProcessAlone holds what package play promises: the code below it prints nothing,
// catches no signal, and changes neither the working folder nor the environment.
func TestLibraryLeavesProcessAlone(t *testing.T) {
	const calls = `os\.(Std(out|err)|Chdir|Setenv|Exit)|fmt\.Print|signal\.|debug\.Set|"log"`
	out, err := exec.Command("git", "grep", "--untracked", "-nE", calls, "--", "play", "internal/operation", "internal/command/clustercmd/repair", "internal/command/clustercmd/steps", "internal/command/clustercmd/drift", "internal/site", "internal/exit", "internal/report", ":!*_test.go").Output()
	if exit, ok := err.(*exec.ExitError); !ok || exit.ExitCode() != 1 {
		t.Errorf("%v\n%s", err, out)
	}
}
