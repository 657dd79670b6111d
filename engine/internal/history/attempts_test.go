package history

import (
	"slices"
	"testing"
)

func TestChangesShareALine(t *testing.T) {
	f := &State{Done: map[string]DoneLine{}}
	for _, round := range [][2]string{
		{`task.send["a"]`, "a"},
		{`task.one["a"]`, "a"},
		{`task.send["b"]`, "b"},
		{`task.each["x"]`, "a"},
		{`task.each["y"]`, "a"},
	} {
		f.Order = append(f.Order, round[0])
		f.Done[round[0]] = DoneLine{Task: round[0], Host: round[1], Type: "t", Changed: true}
	}
	want := []string{`task.send (t) on a, b`, `task.one["a"] (t) on a`, `task.each["x"] (t) on a`, `task.each["y"] (t) on a`}
	if got := f.DescribeChanges(nil); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
