package conntest

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// testNotes checks the run notes of a host that keeps them. Other notes on the host stay as they are.
func testNotes(t *testing.T, f Fixture) {
	host, ok := f.Host.(interface {
		ExchangeNotes(context.Context, map[string]string) ([]string, error)
	})
	if !ok {
		t.Logf("%T keeps no run notes, which are optional", f.Host)
		return
	}
	a := rand.Text()
	b := a + ".taken"
	exchange := func(changes map[string]string, want ...string) {
		t.Helper()
		lines, err := host.ExchangeNotes(t.Context(), changes)
		must(t, err)
		got := lists.Filter(lines, func(line string) bool { return strings.HasPrefix(line, a) })
		if !slices.Equal(got, want) {
			t.Errorf("after %q: got %q, want %q", changes, got, want)
		}
	}
	text := a + ` {"user": "a'b \\n $HOME %s *"}  `
	exchange(nil)
	exchange(map[string]string{a: text, b: b}, text, b)
	exchange(nil, text, b)
	exchange(map[string]string{a: a, b: ""}, a)
	for name, line := range map[string]string{"x/y": a, "-f": a, "": a, a: "two\nlines", b: strings.Repeat("x", 1<<20)} {
		if _, err := host.ExchangeNotes(t.Context(), map[string]string{name: line}); err == nil {
			t.Errorf("the note %q with the line %.20q was accepted", name, line)
		}
	}
	exchange(map[string]string{a: "", b: ""})
}
