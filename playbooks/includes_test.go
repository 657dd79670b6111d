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
	books := map[string]book{}
	for _, b := range shipped(t) {
		books[b.name] = b
	}
	mayChange := map[string]bool{}
	for _, ty := range tasks.Types() {
		mayChange[ty.Name] = ty.Effect == engine.Change || ty.Effect == engine.Destroy || ty.Role == engine.Calls
	}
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
		lines := strings.Split(string(books[name].src), "\n")
		each(books[name].body, func(block *hclsyntax.Block) {
			if block.Type != "include" || len(listChanges(block)) == 0 {
				return
			}
			changing++
			if above := lines[block.TypeRange.Start.Line-2]; !strings.HasPrefix(strings.TrimSpace(above), "# ") {
				t.Errorf("%s: say in a comment above the include what these tasks change: %s", block.DefRange(), strings.Join(listChanges(block), ", "))
			}
		})
	}
	if changing == 0 {
		t.Error("got no include that changes something")
	}
}
