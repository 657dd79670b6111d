package render

import "testing"

// Colour must change nothing but the colour, so that a diff keeps its tabs.
func TestColourKeepsTheText(t *testing.T) {
	const want = "\x1b[31ma\tb\x1b[m\n\x1b[31mc\x1b[m"
	if got := (Paint{On: true}).red("a\tb\nc"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
