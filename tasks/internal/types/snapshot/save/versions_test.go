package save

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/direct"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot/restore"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot/verify"
)

// testRestore verifies a saved snapshot with a test restore, and returns the record of that.
func testRestore(t *testing.T, args map[string]cty.Value) snaprecord.Trial {
	t.Helper()
	if _, err := snaptest.ApplyTask(t, verify.Trial(), snaptest.Hands(t, engine.Cluster{}), args); err != nil {
		t.Fatal(err)
	}
	_, tried, err := snaprecord.Read(args["path"].AsString())
	if tried == nil {
		t.Fatalf("the test restore has left no record: %v", err)
	}
	return *tried
}

func hashKV(t *testing.T, c *clientv3.Client) (hash uint32, revision int64) {
	t.Helper()
	h, err := c.HashKV(snaptest.Within(t, time.Minute), c.Endpoints()[0], 0)
	if err != nil {
		t.Fatal(err)
	}
	return h.Hash, h.Header.Revision
}

// awaitStorageVersion waits until a new etcd has stored the version that etcdutl prints, which may take some seconds.
func awaitStorageVersion(t *testing.T, c *clientv3.Client, version string) {
	t.Helper()
	if releases.IsBefore(version, "3.6") {
		return
	}
	for ctx := snaptest.Within(t, time.Minute); ; time.Sleep(50 * time.Millisecond) {
		status, err := c.Status(ctx, c.Endpoints()[0])
		if err != nil {
			t.Fatal(err)
		}
		if status.StorageVersion == version+".0" {
			return
		}
	}
}

// TestVersions saves, checks, tries and restores a snapshot of each version of
// etcd, and has that version's own programs judge what came of it.
func TestVersions(t *testing.T) {
	for _, version := range []string{"3.4", "3.5", "3.6", "3.7"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			bin := snaptest.Genuine(t, version)
			dir := t.TempDir()
			c := snaptest.RunEtcd(t, filepath.Join(bin, "etcd"), filepath.Join(dir, "old"))
			for i := range 20 {
				if _, err := c.Put(snaptest.Within(t, time.Minute), fmt.Sprint("key/", i), "value"); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := c.Delete(snaptest.Within(t, time.Minute), "key/7"); err != nil {
				t.Fatal(err)
			}
			awaitStorageVersion(t, c, version)
			hash, revision := hashKV(t, c)

			path := filepath.Join(dir, "backup.db")
			q := saveRequest{Source: direct.Source{Endpoint: c.Endpoints()[0]}, Path: path, Run: "run"}
			var seen int64
			r, err := saveSnapshot(snaptest.Within(t, time.Minute), "", q, snaptest.Dialer, func(done, _ int64) { seen = done }, readPages)
			if err != nil {
				t.Fatal(err)
			}
			if r.Revision != revision || r.TotalKeys != 19 || seen != r.Size {
				t.Errorf("saved revision %d with %d keys, and told of %d bytes; want %d, 19, %d", r.Revision, r.TotalKeys, seen, revision, r.Size)
			}
			agreesWithEtcd(t, bin, path, r.Contents)

			got := testRestore(t, map[string]cty.Value{"path": cty.StringVal(path), "etcd": cty.StringVal(filepath.Join(bin, "etcd"))})
			if want := fmt.Sprintf("%x", hash); got.HashKV != want || got.Etcd[:3] != version {
				t.Errorf("tried: HashKV %s of etcd %s; want %s of %s", got.HashKV, got.Etcd, want, version)
			}

			for _, bump := range []int64{0, 1000} {
				next := filepath.Join(dir, fmt.Sprint("new", bump))
				_, err := snaptest.ApplyTask(t, restore.Type(), snaptest.Hands(t, engine.Cluster{DataDir: next}), map[string]cty.Value{
					"snapshot": cty.StringVal(path), "data_dir": cty.StringVal(next), "name": cty.StringVal("m1"), "server_version": cty.StringVal(version),
					"peer_urls": snaptest.Texts(snaptest.LoopbackPeer), "initial_cluster": cty.StringVal("m1=" + snaptest.LoopbackPeer),
					"initial_cluster_token": cty.StringVal(fmt.Sprint("token", bump)), "revision_bump": cty.NumberIntVal(bump), "mark_compacted": cty.BoolVal(bump > 0),
				})
				if err != nil {
					t.Fatal(err)
				}
				m, _, err := provenance.ReadMarker(t.Context(), snaptest.Here(t), next)
				if err != nil {
					t.Fatal(err)
				}
				c := snaptest.RunEtcd(t, filepath.Join(bin, "etcd"), next)
				newHash, newRevision := hashKV(t, c)
				if newRevision != revision+bump || m.Revision != newRevision || bump == 0 && newHash != hash {
					t.Errorf("bump %d: HashKV %x at revision %d (the marker says %d); want %x at %d", bump, newHash, newRevision, m.Revision, hash, revision+bump)
				}
				all, err := c.Get(snaptest.Within(t, time.Minute), "key/", clientv3.WithPrefix())
				if err != nil || all.Count != 19 {
					t.Errorf("bump %d: %v keys, %v; want 19", bump, all, err)
				}
				if m.ClusterID != fmt.Sprintf("%x", all.Header.ClusterId) || m.MemberID != fmt.Sprintf("%x", all.Header.MemberId) {
					t.Errorf("the marker says cluster %s, member %s; got %x, %x", m.ClusterID, m.MemberID, all.Header.ClusterId, all.Header.MemberId)
				}
				_, err = c.Get(snaptest.Within(t, time.Minute), "key/1", clientv3.WithRev(5))
				if compacted := errors.Is(err, rpctypes.ErrCompacted); compacted != (bump > 0) {
					t.Errorf("bump %d: a revision before it: %v", bump, err)
				}
			}
		})
	}
}

// agreesWithEtcd compares what we say of a snapshot with what that version's own
// program says. Before 3.6 it counts revisions as keys.
func agreesWithEtcd(t *testing.T, bin, path string, c dbcheck.Contents) {
	t.Helper()
	program := filepath.Join(bin, "etcdutl")
	if _, err := os.Stat(program); err != nil {
		program = filepath.Join(bin, "etcdctl")
	}
	cmd := exec.Command(program, "snapshot", "status", path, "-w", "json")
	cmd.Env = append(os.Environ(), "ETCDCTL_API=3")
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	var st struct {
		Hash     uint32 `json:"hash"`
		Revision int64  `json:"revision"`
		Version  string `json:"version"`
	}
	if err := json.Unmarshal(out, &st); err != nil {
		t.Fatal(err)
	}
	if fmt.Sprintf("%x", st.Hash) != c.Hash || st.Revision != c.Revision || st.Version != c.Version {
		t.Errorf("we say hash %s, revision %d, version %q; etcd says %x, %d, %q", c.Hash, c.Revision, c.Version, st.Hash, st.Revision, st.Version)
	}
}
