package control

import (
	"slices"
	"testing"
)

func TestOnlyWholeLinesAreShown(t *testing.T) {
	var shown []string
	progress := followOutput(func(output []byte) { shown = append(shown, string(output)) })
	for _, soFar := range [][2]string{{"a\nhun", ""}, {"a\nhunt", ""}, {"a\nhunt", "b\n"}, {"a\nhunter2\n", "b\n"}} {
		progress([]byte(soFar[0]), []byte(soFar[1]))
	}
	if want := []string{"a\n", "b\n", "a\nhunter2\n"}; !slices.Equal(shown, want) {
		t.Errorf("got %q, want %q", shown, want)
	}
}
