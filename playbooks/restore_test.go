package playbooks_test

import (
	"maps"
	"slices"
	"testing"
)

// TestRestoreCanBeReadInOrder holds that no fragments of restore-v3 use each other's names in a circle.
func TestRestoreCanBeReadInOrder(t *testing.T) {
	const main = "restore-v3"
	books := shippedByName(t)
	files := []string{main}
	homes := map[string]string{}
	for i := 0; i < len(files); i++ {
		for _, include := range books[files[i]].listIncludes() {
			files = append(files, "fragments/"+include.Labels[0])
		}
		for _, name := range books[files[i]].listNames() {
			homes[name] = files[i]
		}
	}
	needs := map[string][]string{}
	for _, file := range files {
		for name := range books[file].findFirstUses() {
			home := homes[name]
			if home == "" || home == file || home == main {
				continue
			}
			needs[file] = append(needs[file], home)
		}
	}
	isUnread := func(file string) bool { return needs[file] != nil }
	for range files {
		maps.DeleteFunc(needs, func(_ string, needed []string) bool { return !slices.ContainsFunc(needed, isUnread) })
	}
	if len(needs) > 0 {
		t.Errorf("some of these files use each other's names in a circle: %v", slices.Sorted(maps.Keys(needs)))
	}
}
