package shellword

import (
	"os/exec"
	"testing"
)

func TestShellReadsWordBack(t *testing.T) {
	for _, word := range []string{"", "a b", "it's", "''", "$HOME `id` \\ \" *", "a\nb\n", "\xff"} {
		got, err := exec.Command("sh", "-c", "set -- "+Quote(word)+`; printf %s "$#:$1"`).Output()
		if want := "1:" + word; string(got) != want || err != nil {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
}
