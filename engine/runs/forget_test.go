//go:build faultinject

package runs

import (
	"io"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

// TestForgetting holds the switch on which the kill tests with a forgetting Kept rely.
func TestForgetting(t *testing.T) {
	t.Setenv("ETCDPLAY_FORGET", "1")
	var k engine.Kept
	defer k.Close()
	for name, want := range map[string]bool{"etcd clients": true, "/state/fetched/run.lock": true, "observations": false, "memo memo.SHA256": false} {
		if _, isKept := k.Get(name, func() io.Closer { return io.NopCloser(nil) }); isKept != want {
			t.Errorf("%s: is kept: got %t, want %t", name, isKept, want)
		}
	}
}
