package killtest

import (
	"path/filepath"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	clientsnapshot "go.etcd.io/etcd/client/v3/snapshot"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/released"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// TestResumeReleased kills runs of the latest release at some of their points, and has
// this program bring them to the same end.
func TestResumeReleased(t *testing.T) {
	t.Parallel()
	resume := func(begin func(*testing.T) *scenario) func(*testing.T, string) {
		return func(t *testing.T, exe string) {
			s := begin(t)
			s.older = exe
			s.killAtPoints()
		}
	}
	for playbook, test := range map[string]func(t *testing.T, exe string){
		"replace": resume(replaceScenario), "scale": resume(scaleScenario),
		"restore": func(t *testing.T, exe string) { killRestoring(t, 100, 2, 3, restoreBegunBy(exe)) },
	} {
		t.Run(playbook, func(t *testing.T) {
			conntest.SkipSlow(t, "kills and resumes for minutes")
			t.Parallel()
			test(t, released.Program(t))
		})
	}
}

// restoreBegunBy has restore-v3 begun by another program.
func restoreBegunBy(exe string) func(*restoring, string) {
	return func(r *restoring, dir string) {
		snapshot := filepath.Join(dir, "backup.db")
		cfg := clientv3.Config{Endpoints: []string{r.s.clientURL("demo-etcd-1")}, Logger: zap.NewNop()}
		if _, err := clientsnapshot.SaveWithVersion(r.s.context(), zap.NewNop(), cfg, snapshot); err != nil {
			r.s.t.Fatal(err)
		}
		r.args, r.confirm = []string{"restore-v3", "--var", "snapshot=" + snapshot}, "lose 2 revisions"
		r.s.older = exe
	}
}
