package programtest

import (
	"slices"
	"strconv"
	"testing"
)

func TestSampleTakesEveryCase(t *testing.T) {
	t.Setenv("ETCDPLAY_MATRIX", "")
	cases := []int{0, 1, 2, 3, 4, 5, 6}
	var taken []int
	for day := 20000; day < 20003; day++ {
		t.Setenv("ETCDPLAY_DAY", strconv.Itoa(day))
		taken = append(taken, Sample(t, 3, cases)...)
	}
	if slices.Sort(taken); len(taken) != 9 || !slices.Equal(slices.Compact(taken), cases) {
		t.Errorf("three days take %v, want nine with all of %v", taken, cases)
	}
	t.Setenv("ETCDPLAY_MATRIX", "all")
	if got := Sample(t, 3, cases); !slices.Equal(got, cases) {
		t.Errorf("got %v, want %v", got, cases)
	}
}
