package file

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"testing"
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
