package file

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestSlowLink(t *testing.T) {
	for name, c := range map[string]struct {
		link linkState
		want bool
	}{
		"not measured":            {linkState{}, false},
		"2 GB at 200 Mbit/s":      {linkState{Rate: 25e6, SecondsOne: 80, SecondsAll: 240}, true},
		"50 MB at 200 Mbit/s":     {linkState{Rate: 25e6, SecondsOne: 2, SecondsAll: 6}, false},
		"2 GB at 1 Gbit/s":        {linkState{Rate: 110e6, SecondsOne: 18, SecondsAll: 54}, false},
		"a limit for each stream": {linkState{Rate: 30e6, SecondsOne: 200, SecondsAll: 204}, false},
	} {
		if got := c.link.isSlow(); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestMeasureRate(t *testing.T) {
	for name, c := range map[string]struct {
		rate, enough float64
		mostSent     int
	}{
		"200 Mbit/s, a small file": {25e6, 9e6, 6 << 20},
		"200 Mbit/s, a large file": {25e6, fastLink, 22 << 20},
		"8 Mbit/s":                 {1e6, 9e6, 2 << 20},
	} {
		sent := 0
		got, err := measureRate(func(bytes int) (time.Duration, error) {
			sent += bytes
			return 100*time.Millisecond + time.Duration(float64(bytes)/c.rate*float64(time.Second)), nil
		}, c.enough)
		if err != nil || got < 0.99*c.rate || got > 1.01*c.rate || sent > c.mostSent {
			t.Errorf("%s: got %.0f bytes a second and %v, after sending %d bytes", name, got, err, sent)
		}
	}
}

func TestEstimateSent(t *testing.T) {
	const size = 4 * leastBytes
	halfRandom := make([]byte, size)
	_, _ = rand.Read(halfRandom[:size/2]) // it never fails
	path := filepath.Join(t.TempDir(), "db")
	if err := os.WriteFile(path, halfRandom, 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := estimateSent(path); err != nil || got < 0.45*size || got > 0.55*size {
		t.Errorf("got %.0f bytes and %v, want about half of %d", got, err, size)
	}
}
