package snapshot

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot/restore"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot/save"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot/verify"
)

func TestMain(m *testing.M) { snaptest.Main(m, Verbs()) }

func TestLaws(t *testing.T) {
	path := snaptest.Taken(t)
	t.Run("status", func(t *testing.T) {
		for name, h := range map[string]conn.Host{"host": snaptest.Here(t), "controller": nil} {
			t.Run(name, func(t *testing.T) {
				enginetest.Run(t, verify.Status(), enginetest.Case{
					Host: h, Args: map[string]cty.Value{"path": cty.StringVal(path), "server_version": cty.StringVal("3.7")},
					Fingerprint: func(t testing.TB) string { return enginetest.Tree(t, filepath.Dir(path)) },
				})
			})
		}
	})
	t.Run("save", func(t *testing.T) {
		s := snaptest.Start(t, t.TempDir(), nil)
		s.Fill(t, 10)
		for name, h := range map[string]conn.Host{"host": snaptest.Here(t), "controller": nil} {
			t.Run(name, func(t *testing.T) {
				dir := t.TempDir()
				enginetest.Run(t, save.Type(), enginetest.Case{
					Host: h, Args: map[string]cty.Value{"endpoint": cty.StringVal(s.Client), "path": cty.StringVal(filepath.Join(dir, "backup.db"))},
					Dial:        snaptest.Dialer,
					Fingerprint: func(t testing.TB) string { return enginetest.Tree(t, dir) },
				})
			})
		}
	})
	t.Run("trial", func(t *testing.T) {
		for name, h := range map[string]conn.Host{"host": snaptest.Here(t), "controller": nil} {
			t.Run(name, func(t *testing.T) {
				copied := snaptest.CopyOf(t, path)
				enginetest.Run(t, verify.Trial(), enginetest.Case{
					Host: h, Args: map[string]cty.Value{"path": cty.StringVal(copied)}, Timeout: time.Minute,
					Fingerprint: func(t testing.TB) string { return enginetest.Tree(t, filepath.Dir(copied)) },
				})
			})
		}
	})
	t.Run("restore", func(t *testing.T) {
		dir := t.TempDir()
		args := snaptest.RestoreArguments(path, filepath.Join(dir, "etcd"))
		args["revision_bump"], args["mark_compacted"] = cty.NumberIntVal(1000), cty.True
		enginetest.Run(t, restore.Type(), enginetest.Case{
			Host: snaptest.Here(t), Cluster: engine.Cluster{Token: "old-token", DataDir: filepath.Join(dir, "etcd")}, Args: args,
			Fingerprint: func(t testing.TB) string { return enginetest.Tree(t, dir) },
		})
	})
}
