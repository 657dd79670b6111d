package conntest

import (
	"os"
	"testing"
)

// WantsSlow reports whether ETCDPLAY_SLOW=1 asks for the slow tests, which a plain go test leaves out.
func WantsSlow() bool { return os.Getenv("ETCDPLAY_SLOW") == "1" }

// SkipSlow skips the test unless WantsSlow. why says what makes the test slow, such as "starts etcd".
func SkipSlow(t testing.TB, why string) {
	t.Helper()
	if !WantsSlow() {
		t.Skip(why + "; ETCDPLAY_SLOW=1 runs this test")
	}
}
