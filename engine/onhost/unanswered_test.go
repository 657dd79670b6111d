package onhost

import (
	"strings"
	"testing"
)

// TestUnanswered: only a panic or a fault says something about the file that was read.
func TestUnanswered(t *testing.T) {
	for _, c := range []struct {
		exit               int
		stderr, code, text string
	}{
		{2, "panic: assertion failed\n\ngoroutine 1", Crashed, "panic: assertion failed"},
		{2, "unexpected fault address 0x7f\nfatal error: fault", Crashed, "fault address"},
		{126, "sh: 13: exec: /proc/self/fd/9: Permission denied", "", "noexec"},
		{2, "head: error writing 'standard output': No space left on device", "", "No space left"},
		{2, "fatal error: runtime: out of memory", "", "out of memory"},
		{137, "", "", "exited with code 137"},
	} {
		if e := unanswered("verb", c.exit, []byte(c.stderr)); e.Code != c.code || !strings.Contains(e.Text, c.text) {
			t.Errorf("%q: got %+v, want code %q and %q", c.stderr, e, c.code, c.text)
		}
	}
}
