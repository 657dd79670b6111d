package file_test

import (
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/types/file"
)

// TestRemoveRefusesDataInUse has somebody go back to data that a run has moved aside.
func TestRemoveRefusesDataInUse(t *testing.T) {
	for name, c := range map[string]struct {
		goBack func(t *testing.T, data, old string) error
		want   string
	}{
		"not at all": {func(_ *testing.T, data, _ string) error { return os.MkdirAll(data+"/member", 0o700) }, ""},
		"by a link":  {func(_ *testing.T, data, old string) error { return os.Symlink(old, data) }, "not-in-use"},
		"by a link to member": {func(_ *testing.T, data, old string) error {
			return errors.Join(os.Mkdir(data, 0o700), os.Symlink(old+"/member", data+"/member"))
		}, "not-in-use"},
		"a lock on a file that etcd never locks": {func(t *testing.T, _, old string) error {
			snap, err := os.Create(old + "/member/snap/1.snap")
			t.Cleanup(func() { snap.Close() })
			return errors.Join(err, syscall.Flock(int(snap.Fd()), syscall.LOCK_EX))
		}, ""},
		"by another etcd": {func(t *testing.T, _, old string) error {
			if _, err := os.Stat("/proc/locks"); err != nil {
				t.Skip("needs Linux")
			}
			db, err := os.Open(old + "/member/snap/db")
			t.Cleanup(func() { db.Close() })
			return errors.Join(err, syscall.Flock(int(db.Fd()), syscall.LOCK_EX))
		}, "not-in-use"},
	} {
		t.Run(name, func(t *testing.T) {
			data := t.TempDir() + "/etcd"
			old := data + ".before-20261122T222806Z-cb78"
			write(t, old+"/member/snap/db", "data", 0o600)
			if err := c.goBack(t, data, old); err != nil {
				t.Fatal(err)
			}
			if got := refusal(t, file.Remove(), engine.Cluster{DataDir: data}, arguments{"path": str(old), "recursive": cty.True}); strings.TrimSpace(got) != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
