package killtest

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/secret"
)

// TestKillWithOrdinaryPassword interrupts replace-member while etcd's password also occurs in names, paths or messages.
func TestKillWithOrdinaryPassword(t *testing.T) {
	t.Parallel()
	s := newScenarioOn(t, sandbox.Options{Members: 3, Auth: true})
	point := s.findReplacePoint("P4 task.configure")
	finish := func(password, command string) {
		out, id := s.killReplacing(password, point)
		out += s.expectEnd(nil, 0, command, "--yes", id)
		for line := range strings.Lines(out) {
			if strings.Contains(line, secret.Masked) && !isLineOfDiff(line) {
				t.Errorf("%s with the password %q prints %s", command, password, line)
			}
		}
	}
	for _, password := range []string{"etcd", "member", "2379", "true", "root", "resume"} {
		finish(password, "resume")
	}
	finish("etcd", "abort")
	s.expectMemberCount(2)
	if _, out := s.etcdplay(nil, "check", "-i", s.box.Inventory()); !strings.Contains(out, "etcdplay run scale") {
		t.Errorf("check does not advise scale:\n%s", out)
	}
}

func isLineOfDiff(line string) bool {
	line = strings.TrimSpace(line)
	return strings.HasPrefix(line, "+") || strings.HasPrefix(line, "-")
}

func (s *scenario) replaceWrecked(env string, want int) string {
	s.t.Helper()
	s.check(nil, s.box.Wreck(s.context(), "demo-etcd-2"))
	return s.expectEnd([]string{env}, want, "run", "replace-member", "--yes", "--var", "failed=demo-etcd-2")
}

// findReplacePoint runs replace-member, and returns the number of one of its points.
func (s *scenario) findReplacePoint(name string) int {
	s.t.Helper()
	file := filepath.Join(s.t.TempDir(), "points")
	original := s.dropin("demo-etcd-2")
	s.prepare = func(s *scenario) { s.writeDropin("demo-etcd-2", original) } // so each run has the same points
	s.replaceWrecked("ETCDPLAY_KILL_COUNT="+file, 0)
	points, err := os.ReadFile(file)
	s.check(nil, err)
	i := slices.Index(strings.Split(string(points), "\n"), name)
	if i < 0 {
		s.t.Fatalf("%q is not among the points:\n%s", name, points)
	}
	return i + 1
}

// killReplacing kills replace-member at a point, and returns its output and the ID of its run.
func (s *scenario) killReplacing(password string, point int) (out, id string) {
	s.t.Helper()
	s.during = func() string { return "with the password " + password }
	s.check(nil, os.WriteFile(s.box.PasswordFile(), []byte(password), 0o600))
	s.fresh()
	s.prepare(s)
	out = s.replaceWrecked("ETCDPLAY_KILL_AT="+strconv.Itoa(point), -int(syscall.SIGKILL))
	return out, filepath.Base(filepath.Dir(s.runs()[0]))
}

func (s *scenario) expectMemberCount(want int) {
	s.t.Helper()
	list, err := s.client.MemberList(s.context())
	s.check(nil, err)
	if len(list.Members) != want {
		s.t.Errorf("got the members %v, want %d", list.Members, want)
	}
}
