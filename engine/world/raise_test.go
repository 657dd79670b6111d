package world

import (
	"testing"
	"time"
)

func TestRaiseAbove(t *testing.T) {
	now := time.Date(2026, 12, 24, 0, 0, 0, 0, time.UTC)
	for highest, want := range map[int64]int64{
		40:               17980704000000,
		17980703990007:   17980704000000,   // raised a second ago
		17980704000000:   17982000000000,   // by a clock that is ahead
		2612230000000007: 2612240000000000, // by an earlier release
	} {
		if got := RaiseAbove(highest, now); got != want {
			t.Errorf("above %d: got %d, want %d", highest, got, want)
		}
	}
}

func TestCountSkipped(t *testing.T) {
	twoRestores := []Skip{{1005, 2000}, {10, 1000}, {10, 1000}}
	for kept, want := range map[int64]int64{7: 1985, 10: 1985, 500: 1495, 1002: 995, 2000: 0, 2003: 0} {
		if got := CountSkipped(twoRestores, kept); got != want {
			t.Errorf("above %d: got %d, want %d", kept, got, want)
		}
	}
}
