package killtest

import (
	"path/filepath"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	clientsnapshot "go.etcd.io/etcd/client/v3/snapshot"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/cmd/internal/released"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// releasedCommits count as releases. Runs that they began go on with every later program.
var releasedCommits = []string{
	"ca1b7891582c44d3c210e1d34c4e8d51cfe88f16",
	"832931c3a5f5555cf7f5e2dbaeb1add023d27b6f",
	"1cdec81eaca70bb8fcf8a5e50d59a9dea4ad87d8",
	"88beb955eeee02798e7cc2cfe582b7b6eb2298ee",
	"f38a79fed320ca983ba2fc6d06fde4d8cbf3145d",
	"16cd1461618e44ea2df9526f62b8c5d0672e589c",
	"bdfc2540d2d36b80a757bca8ddf6d970b1227506",
}

// Indexes into releasedCommits.
const (
	firstWithBackups   = 2
	firstWithSegments  = 5
	lastThatMasksNames = 6
)

// TestResumeReleased kills runs of a released program at some of their points, and has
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
		for _, commit := range releasedCommits {
			t.Run(playbook+"/release="+commit[:7], func(t *testing.T) {
				conntest.SkipSlow(t, "kills and resumes for minutes")
				t.Parallel()
				test(t, released.Program(t, commit, "faultinject"))
			})
		}
	}
}

// restoreBegunBy has restore-v3 begun by an older program.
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
