package main

import (
	"strings"
	"testing"
)

// TestText: what was not measured says so, and does not stop the document.
func TestText(t *testing.T) {
	d := document{Go: figures{"Growth/runs=10": {"ns/op": 1e6}, "Growth/runs=100": {"ns/op": 11e6}, "FanOut/10": {"x-bare": 1.204}}}
	d.Lab.Replace = []contender{
		{Name: "etcdplay", Title: "etcdplay", Seconds: []float64{3, 1, 2}},
		{Name: "bare", Title: "bare", Seconds: []float64{1}, Failed: []string{"no\ndisk"}},
	}
	d.Lab.Failed = map[string]string{"upgrade": "no cluster"}
	text := d.text(setup{})
	for _, want := range []string{
		"| etcdplay | 2.00 s | 1.00 s | 3.00 s | 2.00 × |",
		"**Failed** rounds of bare: 1, the first with: no disk",
		"**Not measured completely**: no cluster",
		"| 1.20 × |",
		"| 100 runs | 11.0 ms | 11.00 × |",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("there is no %q in:\n%s", want, text)
		}
	}
	if only := d.text(setup{Parts: "growth"}); strings.Contains(only, "limit") || !strings.Contains(only, "100 runs") {
		t.Errorf("of one part:\n%s", only)
	}
}
