package runs

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestLimitProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []int64
		report := limitProgress(func(done, _ int64) { got = append(got, done) })
		for done := int64(1); done <= 250; done++ {
			report(done, 250)
			time.Sleep(progressInterval / 100)
		}
		if want := []int64{1, 101, 201, 250}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
