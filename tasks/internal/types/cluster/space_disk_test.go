package cluster

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/world"
)

// TestCheckDisk: a copy that does not fit on the disk is refused. What cannot be looked at is
// no reason to refuse.
func TestCheckDisk(t *testing.T) {
	h, err := local.Dial("localhost")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "member/snap"), 0o700); err != nil {
		t.Fatal(err)
	}
	at := func(context.Context, string) (conn.Reader, error) { return h, nil }
	unreachable := func(context.Context, string) (conn.Reader, error) { return nil, conn.ErrUnreachable }
	for _, x := range []struct {
		name    string
		look    engine.Look
		inUse   int64
		refused bool
	}{
		{"small", engine.Look{Cluster: engine.Cluster{DataDir: dir}, At: at}, 1 << 10, false},
		{"larger than the disk", engine.Look{Cluster: engine.Cluster{DataDir: dir}, At: at}, 1 << 60, true},
		{"data elsewhere", engine.Look{Cluster: engine.Cluster{DataDir: dir + "/other"}, At: at}, 1 << 60, false},
		{"host unreachable", engine.Look{Cluster: engine.Cluster{DataDir: dir}, At: unreachable}, 1 << 60, false},
	} {
		var refusal *world.Refusal
		err := checkDisk(t.Context(), x.look, world.Member{Host: "a", InUse: x.inUse})
		if errors.As(err, &refusal) != x.refused || !x.refused && err != nil {
			t.Errorf("%s: got %v", x.name, err)
		}
	}
}
