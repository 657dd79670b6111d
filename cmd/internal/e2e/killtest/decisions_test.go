package killtest

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// forget makes engine.Kept forget every reading. Set it for the test's own process to run any kill test like that.
const forget = "ETCDPLAY_FORGET=1"

func (s *scenario) withForgetting(env []string) []string {
	if s.forgets {
		return append(env, forget)
	}
	return env
}

// TestKillForgetting: a run that keeps no reading ends like one that keeps them all, wherever it is killed.
func TestKillForgetting(t *testing.T) {
	t.Parallel()
	scenarios := map[string]func(*testing.T) *scenario{"replace": replaceScenario, "scale": scaleScenario}
	sample.Each(t, "job", []string{"replace", "scale"}, func(t *testing.T, job string) {
		conntest.SkipSlow(t, "kills runs for minutes")
		s := scenarios[job](t)
		s.forgets = true
		s.killAtPoints()
	})
}

// TestKillBeforePostponedComparison: the leader has other data than its followers, and the plan has left the comparison to
// the run. No resume adds a member, whether or not its own plan postpones the comparison again.
func TestKillBeforePostponedComparison(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" || os.Geteuid() != 0 {
		t.Skip("needs root on Linux, to evict the databases from memory")
	}
	s := scaleScenario(t)
	for i := range 310 { // so little data is read on this machine, not on the hosts
		if _, err := s.client.Put(s.context(), fmt.Sprint("large/", i), strings.Repeat("v", 100_000)); err != nil {
			t.Fatal(err)
		}
	}
	s.target = "demo-etcd-2"
	s.applyFault("value-changed")
	if code, out := s.etcdplay(nil, "run", "move-leader", "--var", "to=demo-etcd-2", "--yes"); code != 0 {
		t.Fatalf("move-leader: exit code %d\n%s", code, out)
	}
	noRoom := "TMPDIR=" + filepath.Join(t.TempDir(), "missing")

	s.evictDatabases()
	code, out := s.etcdplay([]string{forget, noRoom, "ETCDPLAY_KILL_AT=1", `ETCDPLAY_KILL_MATCH=^P3 .*task\.add$`}, append([]string{"run", "--yes"}, s.args...)...)
	if code != -int(syscall.SIGKILL) || !strings.Contains(out, "Each member pauses") {
		t.Fatalf("got exit code %d, want a run that announces a pause and is killed\n%s", code, out)
	}
	for _, env := range [][]string{{forget}, {forget, noRoom}} {
		s.evictDatabases()
		code, out := s.etcdplay(env, "resume", "--yes")
		list, err := s.client.MemberList(s.context())
		if err != nil {
			t.Fatal(err)
		}
		isRefused := code != 0 && strings.Contains(strings.Join(strings.Fields(out), " "), "the data of demo-etcd-2 differs")
		if !isRefused || len(list.Members) != 3 || s.hasEverAdded() {
			t.Fatalf("%v: got exit code %d and %d members, want a refusal before the addition\n%s", env, code, len(list.Members), out)
		}
	}
}

// evictDatabases makes the hashes of the running members slow.
func (s *scenario) evictDatabases() {
	s.t.Helper()
	for _, h := range s.box.Hosts() {
		host, err := s.box.Host(s.context(), h.Name)
		if err != nil {
			s.t.Fatal(err)
		}
		unit, err := host.Unit(s.context(), s.box.Unit())
		if err == nil && unit.MainPID > 0 {
			err = rig.PageOut(unit.MainPID)
		}
		if err != nil {
			s.t.Fatal(err)
		}
	}
}

// hasEverAdded reports whether the spare has had data, even if a rescue has moved it aside.
func (s *scenario) hasEverAdded() bool {
	found, err := filepath.Glob(filepath.Join(s.box.HostRoot("demo-etcd-4"), "var/lib/etcd*/member"))
	if err != nil {
		s.t.Fatal(err)
	}
	return len(found) > 0
}
