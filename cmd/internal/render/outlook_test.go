package render

import (
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/planfile"
)

// A run may be faster than its estimate, also where the plan cannot know a size.
func TestEstimateIsNoBound(t *testing.T) {
	got := Duration(planfile.Forecast{Takes: 14400 * time.Millisecond, Unsure: true})
	if want := "very roughly 14.4s"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
