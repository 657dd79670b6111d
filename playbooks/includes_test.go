package playbooks_test

import (
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks"
)

// TestIncludesSayWhatTheyChange holds that a reader of the guide's playbooks sees every change without opening a fragment.
func TestIncludesSayWhatTheyChange(t *testing.T) {
	books := shippedByName(t)
	mayChange := findChangingTypes()
	var listChanges func(include *hclsyntax.Block) []string
	listChanges = func(include *hclsyntax.Block) (names []string) {
		each(books["fragments/"+include.Labels[0]].body, func(block *hclsyntax.Block) {
			switch {
			case block.Type == "include":
				names = append(names, listChanges(block)...)
			case block.Type == "task" && mayChange[block.Labels[0]]:
				names = append(names, block.Labels[1])
			}
		})
		return names
	}
	changing := 0
	for _, name := range []string{"scale", "join-member", "replace-member", "restore-v3", "force-new-cluster-v2", "join-member-v2"} {
		each(books[name].body, func(block *hclsyntax.Block) {
			if block.Type != "include" || len(listChanges(block)) == 0 {
				return
			}
			changing++
			if books[name].commentAbove(block) == "" {
				t.Errorf("%s: say in a comment above the include what these tasks change: %s", block.DefRange(), strings.Join(listChanges(block), ", "))
			}
		})
	}
	if changing == 0 {
		t.Error("got no include that changes something")
	}
}

// findChangingTypes says for the name of each task type whether its tasks may change something.
func findChangingTypes() map[string]bool {
	mayChange := map[string]bool{}
	for _, ty := range tasks.Types() {
		mayChange[ty.Name] = ty.Effect == engine.Change || ty.Effect == engine.Destroy || ty.Role == engine.Calls
	}
	return mayChange
}

// TestNothingIsUnused finds the fragments that no playbook includes, and the locals that no playbook reads. The loader
// does not warn of a local in a fragment, because another playbook may need it.
func TestNothingIsUnused(t *testing.T) {
	books := shippedByName(t)
	isUsed := map[string]bool{} // by the name of a file, and by that name with a local
	for name := range books {
		if strings.HasPrefix(name, "fragments/") {
			continue
		}
		files := listFiles(books, name)
		var read []string
		for _, file := range files {
			each(books[file].body, func(x *hclsyntax.ScopeTraversalExpr) {
				read = append(read, reference.FindString(books[file].text(x)))
			})
		}
		for _, file := range files {
			isUsed[file] = true
			for _, used := range read {
				isUsed[file+" "+used] = true
			}
		}
	}
	for file, b := range books {
		if !isUsed[file] {
			t.Errorf("no playbook includes %s", file)
		}
		for _, name := range b.listNames() {
			if strings.HasPrefix(name, "local.") && !isUsed[file+" "+name] {
				t.Errorf("%s: nothing reads %s", file, name)
			}
		}
	}
}

// TestExtensionsGetTheSameSteps holds that no shipped playbook behaves differently for being extended.
func TestExtensionsGetTheSameSteps(t *testing.T) {
	for _, b := range shipped(t) {
		each(b.body, func(x *hclsyntax.ScopeTraversalExpr) {
			if text := b.text(x); text == "run.extended" || text == "run.is_extension" {
				t.Errorf("%s: an extension gets the same steps as its base, so do not read %s", x.Range(), text)
			}
		})
	}
}

// listFiles returns the name of a file, and those of the fragments that it includes at any depth.
func listFiles(books map[string]book, name string) []string {
	files := []string{name}
	for _, include := range books[name].listIncludes() {
		files = append(files, listFiles(books, "fragments/"+include.Labels[0])...)
	}
	return files
}
