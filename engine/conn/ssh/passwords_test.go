package ssh_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// countingSudo writes "(" into a log for each prompt, and ")" for each answer. The file "hold" delays the answer.
const countingSudo = `#!/bin/sh
[ "$1" != -n ] || { echo 'sudo: a password is required' >&2; exit 1; }
prompt=$4
shift 5
printf '(' >>LOG
printf 'sudo: unable to resolve host\n%s' "$prompt" >&2
read -r word
while [ -e DIR/hold ]; do : >DIR/held; sleep 0.02; done
sleep 0.1
printf ')' >>LOG
[ "$word" != "$(cat DIR/password)" ] || exec "$@"
printf %s "$prompt" >&2
`

// sudoSite is servers whose sudo has one log, as with a central directory.
type sudoSite struct {
	t       *testing.T
	log     string
	servers []*server
	answers *ssh.SudoAnswers
}

// newSudoSite starts a server for each password.
func newSudoSite(t *testing.T, passwords ...string) *sudoSite {
	t.Parallel()
	if os.Geteuid() != 0 {
		skipNotRoot(t)
	}
	site := &sudoSite{t: t, log: filepath.Join(t.TempDir(), "log"), answers: new(ssh.SudoAnswers)}
	writeFile(t, site.log, "")
	for _, password := range passwords {
		s := startServer(t)
		writeFile(t, filepath.Join(s.dir, "password"), password)
		writeFile(t, replaceSudo(t, s), strings.NewReplacer("LOG", site.log, "DIR", s.dir).Replace(countingSudo))
		site.servers = append(site.servers, s)
	}
	return site
}

func withPassword(c ssh.Config, answers *ssh.SudoAnswers, password string) ssh.Config {
	c.Become = "sudo"
	c.SudoAnswers = answers
	c.BecomePassword = func(context.Context) ([]byte, error) { return []byte(password), nil }
	return c
}

// connect makes a new connection to each of these servers at once, and returns how many were refused.
func (s *sudoSite) connect(password string, servers ...int) int {
	errs := lists.MapParallel(servers, func(i int) error {
		return open(s.t, withPassword(s.servers[i].config(), s.answers, password)).Connect(s.t.Context())
	})
	for _, err := range errs {
		isExplained := errors.Is(err, conn.ErrRefused) && strings.Contains(err.Error(), "wrong password")
		if err != nil && !isExplained {
			s.t.Errorf("got %v, want a wrong password", err)
		}
	}
	return lists.Count(errs, func(err error) bool { return err != nil })
}

// expectPrompts holds that sudo has asked so often since the last call, and never on two hosts at once.
func (s *sudoSite) expectPrompts(n int) {
	s.t.Helper()
	if got := readFile(s.t, s.log); got != strings.Repeat("()", n) {
		s.t.Errorf("got the prompts %q, want %d in a row", got, n)
	}
	writeFile(s.t, s.log, "")
}

// interrupt calls fault while the first server's sudo has the password and has not answered.
func (s *sudoSite) interrupt(fault func()) {
	hold, held := filepath.Join(s.servers[0].dir, "hold"), filepath.Join(s.servers[0].dir, "held")
	writeFile(s.t, hold, "")
	go func() {
		defer os.Remove(hold)
		for !exists(held) && s.t.Context().Err() == nil {
			time.Sleep(10 * time.Millisecond)
		}
		fault()
	}()
}

func TestPasswordRefusedTwice(t *testing.T) {
	s := newSudoSite(t, "right", "right", "right")
	if got := s.connect("typo", 0, 0, 1, 1, 2, 2); got != 6 {
		t.Errorf("got %d refusals, want 6", got)
	}
	s.expectPrompts(2)
	if got := s.connect("right", 0, 1, 2); got != 0 {
		t.Errorf("another password: got %d refusals", got)
	}
}

func TestPasswordRefusedBySome(t *testing.T) {
	s := newSudoSite(t, "other", "right", "other", "right")
	for _, step := range []struct {
		servers           []int
		refusals, prompts int
	}{{[]int{0, 0, 0}, 3, 1}, {[]int{1}, 0, 1}, {[]int{2, 2, 2}, 3, 1}, {[]int{0, 2, 3}, 2, 1}} {
		if got := s.connect("right", step.servers...); got != step.refusals {
			t.Errorf("servers %v: got %d refusals, want %d", step.servers, got, step.refusals)
		}
		s.expectPrompts(step.prompts)
	}
}

func TestPasswordChanged(t *testing.T) {
	s := newSudoSite(t, "old")
	s.connect("old", 0)
	writeFile(t, filepath.Join(s.servers[0].dir, "password"), "new")
	time.Sleep(ssh.AcceptanceLasts)
	s.connect("old", 0, 0, 0)
	s.expectPrompts(2)
}

func TestPasswordForTwoNames(t *testing.T) {
	s := newSudoSite(t, "right")
	known := s.servers[0].knownHosts
	writeFile(t, known, readFile(t, known)+strings.ReplaceAll(readFile(t, known), "127.0.0.1", "localhost"))
	for _, transport := range []string{"native", "openssh"} {
		c := withPassword(s.servers[0].config(), new(ssh.SudoAnswers), "typo")
		c.Transport = transport
		for _, c.Address = range []string{"127.0.0.1", "localhost"} {
			expectRefusal(t, c, "wrong password")
		}
		s.expectPrompts(1)
	}
}

func TestPasswordOfImpatientCaller(t *testing.T) {
	s := newSudoSite(t, "right")
	ctx, cancel := context.WithCancel(t.Context())
	s.interrupt(cancel)
	if err := open(t, withPassword(s.servers[0].config(), s.answers, "typo")).Connect(ctx); err == nil {
		t.Error("a wrong password was accepted")
	}
	s.connect("typo", 0)
	s.expectPrompts(1)
}

// TestPasswordUnanswered loses the connection before sudo's answer. That counts as a failure until a host accepts the password.
func TestPasswordUnanswered(t *testing.T) {
	s := newSudoSite(t, "right", "right")
	p, c := startProxied(t, s.servers[0])
	c = withPassword(c, s.answers, "right")
	s.interrupt(p.cut)
	expectRefusal(t, c, "did not answer the password")
	s.connect("right", 1)
	if err := open(t, c).Connect(t.Context()); err != nil {
		t.Errorf("after another host has accepted the password: %v", err)
	}
}

func TestPasswordBesideSilentHost(t *testing.T) {
	for password, want := range map[string]int{"right": 3, "typo": 2} {
		t.Run(password, func(t *testing.T) {
			s := newSudoSite(t, "right", "right", "right")
			s.interrupt(func() {
				s.connect(password, 1)
				limit := map[string]time.Duration{"right": time.Minute, "typo": 2 * time.Second}[password]
				ctx, cancel := context.WithTimeout(t.Context(), limit)
				defer cancel()
				_ = open(t, withPassword(s.servers[2].config(), s.answers, password)).Connect(ctx) // the prompts show the result
			})
			s.connect(password, 0)
			if got := strings.Count(readFile(t, s.log), "("); got != want {
				t.Errorf("got %d prompts, want %d", got, want)
			}
		})
	}
}

func TestPasswordSharedWithoutDisk(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs memfd_create")
	}
	if err := new(ssh.SudoAnswers).ShareWith(exec.Command("true"), "/dev/null/state"); err != nil {
		t.Error(err)
	}
}

func TestPasswordMissing(t *testing.T) {
	s := newSudoSite(t, "right")
	c := withPassword(s.servers[0].config(), s.answers, "")
	c.BecomePassword = func(context.Context) ([]byte, error) { return nil, fmt.Errorf("%w: not set", conn.ErrRefused) }
	expectRefusal(t, c, "not set")
	s.expectPrompts(0)
}

// TestPasswordInProcesses starts itself for each server, as a fleet run starts etcdplay for each cluster.
func TestPasswordInProcesses(t *testing.T) {
	if port, err := strconv.Atoi(os.Getenv("SERVER_PORT")); err == nil {
		s := &server{port: port, user: "root", identity: "id", knownHosts: "known_hosts"}
		const name = "ETCDPLAY_SUDO_ANSWERS"
		expectRefusal(t, withPassword(s.config(), ssh.InheritSudoAnswers(map[string]string{name: os.Getenv(name)}), "typo"), "wrong password")
		return
	}
	s := newSudoSite(t, "right", "right", "right", "right")
	s.connect("typo", 0)
	dir := t.TempDir()
	errs := lists.MapParallel(s.servers, func(server *server) error {
		cmd := exec.Command("/proc/self/exe", "-test.run=^TestPasswordInProcesses$")
		cmd.Dir = server.dir
		cmd.Env = append(os.Environ(), fmt.Sprint("SERVER_PORT=", server.port))
		if err := s.answers.ShareWith(cmd, dir); err != nil {
			return err
		}
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
	if err := errors.Join(errs...); err != nil {
		t.Error(err)
	}
	s.connect("typo", 1, 2, 3)
	s.expectPrompts(2)
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("got the files %v and the error %v, want none", left, err)
	}
}
