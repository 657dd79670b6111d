package engine

import (
	"strings"
	"testing"
)

func TestChanges(t *testing.T) {
	many := strings.Repeat("A=Zq9\n", 20)
	for _, c := range []struct {
		before, after, left, right string
		rest                       int
	}{
		{many + "B=1\nC=Zq9\n", many + "B=2\nC=Zq9\n", "(lines 1 to 20 stay)\nB=1\n(line 22 stays)\n", "(lines 1 to 20 stay)\nB=2\n(line 22 stays)\n", 21},
		{"B=1\n" + many, "B=1\n" + many + "C=1", "(lines 1 to 21 stay)\n", "(lines 1 to 21 stay)\nC=1", 21},
		{"A=Zq9\n", "A=Zq9\n", "(line 1 stays)\n", "(line 1 stays)\n", 1},
		{"PASSWORD=Zq9\n", "PASSWORD=Zq9 2\n", "PASSWORD=(sensitive)\n", "PASSWORD=(sensitive, new)\n", 0},
		{"", "B=1\n", "", "B=1\n", 0},
	} {
		got, rest := Diff{Before: c.before, After: c.after, Exists: true}.Changes()
		if got.Before != c.left || got.After != c.right || len(rest) != c.rest {
			t.Errorf("got %q, %q and %d lines, want %q, %q and %d", got.Before, got.After, len(rest), c.left, c.right, c.rest)
		}
	}
}
