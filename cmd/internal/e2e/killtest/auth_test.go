package killtest

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// TestKillEnableAuth begins with an inventory that has no login. After a resume authentication is on, and
// after an abort it is off, unless the run had finished that phase.
func TestKillEnableAuth(t *testing.T) {
	t.Parallel()
	onReleases(t, releases, killEnableAuth)
}

func killEnableAuth(t *testing.T, etcd string, aborts bool) {
	s := newScenarioOn(t, sandbox.Options{Members: 3, Auth: true, Etcd: etcd}) // which makes a password, and leaves authentication off
	text, err := os.ReadFile(s.box.Inventory())
	if err == nil {
		err = os.WriteFile(s.box.Inventory(), regexp.MustCompile(`(?s)  auth \{.*?\}\n`).ReplaceAll(text, nil), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	const confirm, passwords = "--confirm=clients can log in", "passwords=app=example"
	password := "password_file=" + s.box.PasswordFile()
	run := []string{"run", "enable-auth", "--yes", confirm, "--var", password, "--var", "users=app=kept/", "--var", passwords}
	must := func(env []string, want int, args ...string) string {
		t.Helper()
		code, out := s.etcdplay(env, args...)
		if code != want {
			t.Fatalf("%s: %v ends with %d, want %d:\n%s", s.during(), args, code, want, out)
		}
		return out
	}
	points := filepath.Join(t.TempDir(), "points")
	must([]string{"ETCDPLAY_KILL_COUNT=" + points}, 0, run...)
	s.takeAuthBack(true)
	if text, err = os.ReadFile(points); err != nil {
		t.Fatal(err)
	}
	names := strings.Split(strings.TrimSpace(string(text)), "\n")
	lastChange := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(name, "P7 task.passwords") })
	verb := map[bool]string{false: "resume", true: "abort"}[aborts]
	for _, n := range sample.Points(t, 2, len(names)) {
		s.during = func() string { return verb + " after point " + strconv.Itoa(n) + " (" + names[n-1] + ")" }
		before := len(s.runs())
		must([]string{"ETCDPLAY_KILL_AT=" + strconv.Itoa(n)}, -int(syscall.SIGKILL), run...)
		if len(s.runs()) == before {
			continue
		}
		args := []string{verb, "--yes", confirm, "--var", passwords}
		if verb == "abort" {
			args = []string{verb, "--yes", "--var", passwords, filepath.Base(filepath.Dir(s.runs()[before]))}
		}
		if code, out := s.etcdplay(nil, args...); code != 0 && strings.Contains(out, "was never started:") {
			continue
		} else if code != 0 && n <= lastChange {
			t.Fatalf("%s: exit code %d\n%s", s.during(), code, out)
		}
		s.reboot(n)
		s.takeAuthBack(verb == "resume" || n > lastChange && s.readAs("", "") != nil)
	}
}

// takeAuthBack holds whether authentication is on, turns it off, and deletes the users.
func (s *scenario) takeAuthBack(on bool) {
	s.t.Helper()
	if err := s.readAs("", ""); on && !errors.Is(err, rpctypes.ErrUserEmpty) || !on && err != nil {
		s.t.Fatalf("%s: a client without a user gets %v; authentication should be on: %t", s.during(), err, on)
	}
	if err := s.readAs("app", "example"); err != nil {
		s.t.Fatalf("%s: the application gets %v", s.during(), err)
	}
	config, err := programtest.ClientConfig(s.box, s.client.Endpoints())
	if err != nil {
		s.t.Fatal(err)
	}
	root, err := clientv3.New(config)
	if err != nil {
		s.t.Fatalf("%s: root gets %v", s.during(), err)
	}
	defer root.Close()
	if _, err := root.AuthDisable(s.context()); err != nil {
		s.t.Fatal(err)
	}
	for _, name := range []string{"root", "app"} { // an aborted run may not have made them
		_, _ = root.UserDelete(s.context(), name)
		_, _ = root.RoleDelete(s.context(), name)
	}
}

func (s *scenario) readAs(user, password string) error {
	c, err := clientv3.New(clientv3.Config{Endpoints: s.client.Endpoints(), Username: user, Password: password, Context: s.context()})
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.Get(s.context(), "kept/", clientv3.WithPrefix(), clientv3.WithCountOnly())
	return err
}
