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
