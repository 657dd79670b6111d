package main

import (
	"io/fs"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/released"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/syntax"
	"github.com/etcdplay/etcdplay/playbooks"
)

// unfitCopies are the playbooks of the latest release whose copies do not load with today's fragments. The changelog
// has to name each of them.
var unfitCopies = []string{"bootstrap.hcl", "enable-tls.hcl", "restore-v3.hcl"}

// countingPlaybooks are those of the latest release that count a loss with functions that are gone, and the playbook that
// calls them. Their interrupted runs can only be closed, as the changelog says.
var countingPlaybooks = []string{"restore-v3.hcl", "recover-quorum-v3.hcl", "change-address.hcl"}

// loadReleased returns a playbook of the latest release. One of countingPlaybooks has errors, but all its names.
func loadReleased(t *testing.T, old fs.FS, file string) *hcl.Playbook {
	t.Helper()
	if !slices.Contains(countingPlaybooks, file) {
		return loadShipped(t, old, file)
	}
	p, _ := hcl.Load(file, hcl.Options{Types: generatedTypes, ReadFile: func(name string) ([]byte, error) { return fs.ReadFile(old, name) }})
	if len(p.Tasks) == 0 || len(p.ListPromisedNames()) == 0 {
		t.Fatalf("%s shows no tasks or no names", file)
	}
	return p
}

// TestCopiesOfRelease loads each playbook of the latest release as the only file of a site. A copy either keeps all its
// steps, or is refused with advice. See "Fragments and copies" in docs/developers/architecture.md.
func TestCopiesOfRelease(t *testing.T) {
	t.Parallel()
	old := released.Files(t, "playbooks")
	for _, file := range listPlaybooks(t, old) {
		then := loadReleased(t, old, file)
		if _, errs := loadCopy(file, then.File.Source, old); (len(errs) > 0) != slices.Contains(countingPlaybooks, file) {
			t.Errorf("an interrupted run of a copy of %s, with the fragments that it has stored: got the errors %v", file, errs)
		}
		now, errs := loadCopy(file, then.File.Source, playbooks.FS)
		remedy := "show --resolved " + strings.TrimSuffix(file, ".hcl") + "`"
		switch isUnfit := slices.Contains(unfitCopies, file); {
		case isUnfit != (len(errs) > 0):
			t.Errorf("a copy of %s is in unfitCopies: %t; got the errors %v", file, isUnfit, errs)
		case !isUnfit:
			checkNothingIsLost(t, then, now)
		case !strings.Contains(errs[0].Detail, remedy):
			t.Errorf("a copy of %s: got %q, want %q", file, errs[0].Detail, remedy)
		}
	}
}

// TestResolvedCopiesOfRelease holds that the copies which the manual advises do not depend on today's fragments.
func TestResolvedCopiesOfRelease(t *testing.T) {
	t.Parallel()
	old := released.Files(t, "playbooks")
	for _, file := range listPlaybooks(t, old) {
		if slices.Contains(countingPlaybooks, file) { // it has errors, and so cannot be resolved
			continue
		}
		then := loadShipped(t, old, file)
		text, _, _ := then.Resolve() // a text with mistakes does not load
		if now, errs := loadCopy(file, text, playbooks.FS); len(errs) > 0 {
			t.Errorf("a resolved copy of %s: %v", file, errs)
		} else {
			checkNothingIsLost(t, then, now)
		}
	}
}

// loadCopy returns a playbook that has no other file beside it, and its errors.
func loadCopy(file string, text []byte, shipped fs.FS) (*hcl.Playbook, engine.Diagnostics) {
	own := fstest.MapFS{file: {Data: text}}
	p, found := hcl.Load(file, hcl.Options{Types: generatedTypes, ReadFile: own.ReadFile, Shipped: shipped})
	return p, slices.DeleteFunc(found, func(d engine.Diagnostic) bool { return d.Severity != engine.Error })
}

// checkNothingIsLost requires the variables, outputs and tasks of the release, the tasks in the same order.
func checkNothingIsLost(t *testing.T, then, now *hcl.Playbook) {
	t.Helper()
	name := then.File.Name
	for _, v := range then.Playbook.Variables {
		if now.Variable(v.Name) == nil {
			t.Errorf("a copy of %s loses the variable %s", name, v.Name)
		}
	}
	for _, o := range then.Playbook.Playbook.Outputs {
		if !slices.ContainsFunc(now.Playbook.Playbook.Outputs, func(other *syntax.Output) bool { return other.Name == o.Name }) {
			t.Errorf("a copy of %s loses the output %s", name, o.Name)
		}
	}
	rest := now.Tasks
	for _, task := range then.Tasks {
		at := slices.Index(rest, now.Task(task.Name))
		if at < 0 {
			t.Errorf("a copy of %s loses the task %s, or runs it earlier", name, task.Name)
			continue
		}
		rest = rest[at+1:]
	}
}
