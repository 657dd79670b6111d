package programtest

import (
	"os"
	"slices"
	"strconv"
	"testing"
	"time"
)

// Day returns the number of the day whose samples are taken: today's, unless ETCDPLAY_DAY names another.
// A test that fails prints it.
func Day(t testing.TB) int {
	day, err := strconv.Atoi(os.Getenv("ETCDPLAY_DAY"))
	if err != nil {
		day = int(time.Now().Unix() / 86400)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("to take the same sample again, set ETCDPLAY_DAY=%d", day)
		}
	})
	return day
}

// TakesAll reports whether whole matrices are run instead of samples: ETCDPLAY_MATRIX=all.
func TakesAll() bool { return os.Getenv("ETCDPLAY_MATRIX") == "all" }

// Sample returns n of the cases, and the next n on the next day; all of them if TakesAll.
func Sample[T any](t testing.TB, n int, cases []T) []T {
	if TakesAll() || n >= len(cases) {
		return cases
	}
	first := Day(t) * n % len(cases)
	return slices.Concat(cases[first:], cases[:first])[:n]
}
