package history

import (
	"testing"
	"time"
)

// Surveys do not end in the order in which they began.
func TestExposureIsNeverNegative(t *testing.T) {
	var s stopwatch
	at := func(second int) time.Time { return time.Date(2026, 11, 22, 9, 55, second, 0, time.UTC) }
	s.set(true, at(10))
	s.set(false, at(7))
	s.set(true, at(8))
	s.set(false, at(12))
	if got := s.End(at(20)); got != 2*time.Second {
		t.Errorf("got %s, want 2s", got)
	}
}
