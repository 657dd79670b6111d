package restore

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// TestTooNew gives versions of snapshots and servers.
func TestTooNew(t *testing.T) {
	for _, c := range []struct {
		snapshot, server string
		fits             bool
	}{
		{"3.7.0", "3.6", false},
		{"3.7.0", "3.6.16", false},
		{"4.0.0", "3.9", false},
		{"3.6.0", "3.6", true},
		{"3.6.0", "3.7.3", true},
		{"", "3.4.23", true},
		{"3.7.0", "", true},
	} {
		if err := snapfile.CheckServerFits(c.snapshot, c.server); (err == nil) != c.fits {
			t.Errorf("%q on %q: %v", c.snapshot, c.server, err)
		}
	}
	path := snaptest.Taken(t)
	dir := filepath.Join(t.TempDir(), "etcd")
	a := restoreArgs{Snapshot: path, DataDir: dir, Name: "m1", PeerURLs: []string{snaptest.Peer}, InitialCluster: "m1=" + snaptest.Peer, Token: "new"}
	q := restoreRequest{Marker: a.expectedMarker(engine.Look{RunID: "run"}, stateOf(t, path)), Staging: dir, ServerVersion: "3.6"}
	if _, err := restoreOnHost(t.Context(), "", q); err == nil || !strings.Contains(err.Error(), "the snapshot is from etcd 3.7") {
		t.Errorf("restored for a server that is too old: %v", err)
	}
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a refused restore leaves %s", dir)
	}
}

// stateOf is what an observation of the snapshot finds.
func stateOf(t *testing.T, path string) restoreState {
	t.Helper()
	i, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	sum, err := readTrailingSum(t.Context(), snaptest.Here(t), path, i.Size())
	if err != nil {
		t.Fatal(err)
	}
	return restoreState{Snapshot: seenFile(i.Size()), Sum: sum}
}

func seenFile(size int64) pathstate.State {
	return pathstate.State{Looked: true, Exists: true, Size: size}
}
