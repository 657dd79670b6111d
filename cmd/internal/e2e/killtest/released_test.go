package killtest

import (
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	clientsnapshot "go.etcd.io/etcd/client/v3/snapshot"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/released"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// TestResumeReleased kills runs of the latest release at some of their points, and has
// this program bring them to the same end, or close them.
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
		"restore": closeRestore,
	} {
		t.Run(playbook, func(t *testing.T) {
			conntest.SkipSlow(t, "kills and resumes for minutes")
			t.Parallel()
			test(t, released.Program(t))
		})
	}
}

// closeRestore is for a run whose playbook no longer loads. It is killed when all members are down, and have the restored data.
func closeRestore(t *testing.T, exe string) {
	r := newRestoring(t, programtest.Program(t, "faultinject"), restoreBegunBy(exe))
	r.round("undisturbed", 0)
	point := 1 + slices.IndexFunc(r.passed, func(name string) bool { return strings.Contains(name, "task.configure") })
	if err := errors.Join(r.tidy(), r.lose()); err != nil || point == 0 {
		t.Fatalf("got %v, and the points %q", err, r.passed)
	}
	killing := []string{"ETCDPLAY_KILL_AT=" + strconv.Itoa(point)}
	if code, out := r.s.etcdplay(killing, append([]string{"run", "--yes", "--confirm", r.confirm}, r.args...)...); code >= 0 {
		t.Fatalf("the run was not killed:\n%s", out)
	}
	id := filepath.Base(filepath.Dir(slices.Max(r.s.runs())))
	const closing = "close without cleanup"
	if code, out := r.s.etcdplay(nil, "resume", id, "--yes"); code == 0 || !strings.Contains(out, closing) {
		t.Fatalf("resume: got exit code %d, want a refusal that says how to close the run:\n%s", code, out)
	}
	for _, command := range [][]string{{"abort", id, "--yes", "--confirm", closing}, {"repair", "--yes", "-i", r.s.box.Inventory()}} {
		if code, out := r.s.etcdplay(nil, command...); code != 0 {
			t.Fatalf("%s: got exit code %d:\n%s", command[0], code, out)
		}
	}
	got, err := r.client("demo-etcd-3").Get(r.s.context(), "kept/", clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil || got.Count != 100 {
		t.Errorf("got %v and %v, want 100 keys", got, err)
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
