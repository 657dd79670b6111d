package history

import (
	"slices"
	"testing"
)

func TestMatchIDs(t *testing.T) {
	ids := []string{"20270102T030405Z-bdd6", "20270101T030405Z-bdd6", "20261231T030405Z-01a6"}
	for given, want := range map[string][]string{
		"": ids, ids[1]: ids[1:2], "20270102": ids[:1], "01a6": ids[2:], "bdd6": ids[:2], "1a6": nil, "0304": nil,
	} {
		if got := MatchIDs(ids, given); !slices.Equal(got, want) {
			t.Errorf("%q: got %v, want %v", given, got, want)
		}
	}
}
