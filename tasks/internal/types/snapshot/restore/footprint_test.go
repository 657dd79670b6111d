package restore

import (
	"slices"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

// TestRestoreNeedsSafeParent holds that the rule safe-folder, which judges the directories above a footprint,
// covers /data. It must not cover /data/etcd, which belongs to etcd's user.
func TestRestoreNeedsSafeParent(t *testing.T) {
	l := engine.Look{Cluster: engine.Cluster{DataDir: "/data/etcd"}}
	for dir, want := range map[string][]string{
		"/data/etcd.restored":        {"/data", "/data/etcd.restored"},
		"/data/etcd/member.restored": {"/data/etcd"},
	} {
		got := footprintOfRestore(t.Context(), l, restoreArgs{DataDir: dir}, restoreState{}).Folders
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", dir, got, want)
		}
	}
}
