package killtest

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// marked is a scenario whose cluster has a value that may be nowhere else in plain text. Its two backup destinations
// are encrypted.
type marked struct {
	*scenario
	mark    string
	temp    string // TMPDIR
	second  string // the directory of the second destination
	keyFile string
	killed  string // the ID of the last run that was killed
}

const markedKey = "secret/marked"

func newMarked(t *testing.T) *marked {
	s := &marked{scenario: newScenarioOn(t, sandbox.Options{Members: 1}), mark: rand.Text(), temp: t.TempDir()}
	dir := t.TempDir()
	s.second, s.keyFile = dir+"/second", dir+"/key"
	key, err := age.GenerateX25519Identity() //lint:ignore SA1019 the keys that users have
	s.check(nil, err)
	s.check(nil, os.WriteFile(s.keyFile, []byte(key.String()), 0o600))
	inventory, err := os.ReadFile(s.box.Inventory())
	s.check(nil, err)
	for _, name := range []string{"first", "second"} {
		inventory = fmt.Appendf(inventory, "backup %q {\ndirectory = %q\nrecipients = [%q]\nidentity_files = [%q]\n}\n", name, dir+"/"+name, key.Recipient(), s.keyFile)
	}
	s.check(nil, os.WriteFile(s.box.Inventory(), inventory, 0o600))
	s.check(s.client.Put(s.context(), markedKey, s.mark))
	watchSockets(t, s.box, s.mark, filepath.Dir(s.state), s.temp)
	return s
}

// env has the command stop or die at the first point that matches, if there is one.
func (s *marked) env(how, point string) []string {
	env := []string{"TMPDIR=" + s.temp, "ETCDPLAY_INVENTORY=" + s.box.Inventory()}
	if point != "" {
		env = append(env, "ETCDPLAY_"+how+"_AT=1", "ETCDPLAY_KILL_MATCH="+point)
	}
	return env
}

// play runs a command, after which this machine must not have the mark.
func (s *marked) play(want int, args ...string) string {
	s.t.Helper()
	out := s.expectEnd(s.env("", ""), want, args...)
	s.expectNoMark(fmt.Sprint(args), s.state, s.temp)
	return out
}

// kill kills a command at a point. Any next command has to remove what that has left.
func (s *marked) kill(point string, args ...string) {
	s.t.Helper()
	before := s.runs()
	s.expectEnd(s.env("KILL", point), -int(syscall.SIGKILL), args...)
	for _, journal := range lists.Without(s.runs(), before...) {
		s.killed = filepath.Base(filepath.Dir(journal))
	}
	s.play(0, "runs")
}

func (s *marked) abort() {
	s.t.Helper()
	s.play(0, "abort", "--yes", s.killed)
}

// interrupt presses Ctrl-C at a point.
func (s *marked) interrupt(point string, args ...string) {
	s.t.Helper()
	command := exec.CommandContext(s.context(), s.exe, args...)
	command.Env = slices.Concat(os.Environ(), []string{"XDG_STATE_HOME=" + s.state}, s.env("STOP", point))
	var out bytes.Buffer
	command.Stdout, command.Stderr = &out, &out
	s.check(nil, command.Start())
	for state := ""; state != "T" && state != "Z"; time.Sleep(10 * time.Millisecond) {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", command.Process.Pid))
		s.check(nil, err)
		state = strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))[0]
	}
	s.check(nil, command.Process.Signal(os.Interrupt))
	s.check(nil, command.Process.Signal(syscall.SIGCONT))
	if err := command.Wait(); err == nil || !strings.Contains(strings.ToLower(out.String()), "interrupted") {
		s.t.Fatalf("%v: got %v, want it interrupted at %s:\n%s", args, err, point, &out)
	}
	s.expectNoMark(fmt.Sprint("Ctrl-C in ", args), s.state, s.temp)
}

// findMark returns the files below dir that have the mark, also compressed.
func (s *marked) findMark(dir string) (files []string) {
	unpacker, err := zstd.NewReader(nil)
	s.check(nil, err)
	defer unpacker.Close()
	_ = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error { // files of running members come and go
		if err != nil || !e.Type().IsRegular() {
			return nil
		}
		content, _ := os.ReadFile(path)
		unpacked, _ := unpacker.DecodeAll(content, nil)
		if bytes.Contains(content, []byte(s.mark)) || bytes.Contains(unpacked, []byte(s.mark)) {
			files = append(files, path)
		}
		return nil
	})
	return files
}

func (s *marked) expectNoMark(after string, dirs ...string) {
	s.t.Helper()
	for _, dir := range dirs {
		if files := s.findMark(dir); len(files) > 0 {
			s.t.Errorf("after %s, the marked value is in %v", after, files)
		}
	}
}

var memberData = regexp.MustCompile(`/var/lib/etcd(\.(before|undone)-[^/]+)?/member/`)

// expectOnlyMemberData looks at the hosts.
func (s *marked) expectOnlyMemberData(after string) {
	s.t.Helper()
	files := s.findMark(filepath.Join(s.box.Dir, "hosts"))
	if others := slices.DeleteFunc(slices.Clone(files), memberData.MatchString); len(others) > 0 || len(files) == 0 {
		s.t.Errorf("after %s, the marked value is in %v, want it in members' data and nowhere else", after, files)
	}
}

func (s *marked) expectValue() {
	s.t.Helper()
	if out := s.play(0, "keys", "ls", markedKey, "--values"); !strings.Contains(out, s.mark) {
		s.t.Errorf("the cluster lacks the marked value:\n%s", out)
	}
}

func (s *marked) expectBackups(verified, unverified int) {
	s.t.Helper()
	out := s.play(0, "backups", "--json")
	if strings.Count(out, `"tried":true`) != verified || strings.Count(out, `"tried":false`) != unverified {
		s.t.Errorf("want %d verified and %d unverified copies:\n%s", verified, unverified, out)
	}
}

// hide renames a file or a directory until the returned function is called, and puts an empty file in its place.
func (s *marked) hide(path string) (restore func()) {
	s.check(nil, os.Rename(path, path+".hidden"))
	s.check(nil, os.WriteFile(path, nil, 0o600))
	return func() {
		s.check(nil, os.Remove(path))
		s.check(nil, os.Rename(path+".hidden", path))
	}
}

func TestPlainDataOfBackup(t *testing.T) {
	t.Parallel()
	s := newMarked(t)
	backup := []string{"run", "backup", "--yes"}
	s.play(0, "plan", "backup")
	s.play(0, backup...)

	// A resume needs no private key to store what a destination has refused.
	showKey, showSecond := s.hide(s.keyFile), s.hide(s.second)
	s.play(1, backup...)
	showSecond()
	s.play(0, "resume", "--yes")
	s.expectBackups(4, 0)

	// Without the key, a snapshot that was not tested is stored as unverified.
	s.interrupt(`^P4 task\.save`, backup...)
	if out := s.play(0, "resume", "--yes"); !strings.Contains(out, "Take a new backup") {
		t.Errorf("got no advice for the unverified backup:\n%s", out)
	}
	s.expectBackups(4, 2)
	showKey()

	for i, point := range []string{`^P4 task\.save`, `^P7 task\.save`, `^P4 task\.trial`, `^P3 task\.store`} {
		s.kill(point, backup...)
		s.play(0, "resume", "--yes")
		s.expectBackups(6+2*i, 2)
	}

	// The only copy outlasts its run, and a later backup replaces it.
	s.kill(`^P1 task\.store`, backup...)
	s.abort()
	copies, _ := filepath.Glob(filepath.Join(s.state, "etcdplay", "backup", "demo", "*", "*.packed"))
	if len(copies) != 2 {
		t.Errorf("got the encrypted copies %v, want one for each destination", copies)
	}
	s.play(0, backup...)
	if left, _ := filepath.Glob(filepath.Join(s.state, "etcdplay", "[bf]*", "*")); len(left) > 0 {
		t.Errorf("after a successful backup, %v are left", left)
	}
}

func TestPlainDataOfKeys(t *testing.T) {
	t.Parallel()
	s := newMarked(t)
	s.play(0, "run", "backup", "--yes")
	s.play(0, "keys", "diff", "secret/", "--from", "latest")
	for _, from := range []string{"latest", "deletions"} {
		job := []string{"restore-keys", "--var", "prefix=secret/", "--var", "from=" + from}
		run := slices.Concat([]string{"run", "--yes"}, job)
		saved := filepath.Join(t.TempDir(), "plan.json")
		s.check(s.client.Delete(s.context(), markedKey))
		s.play(0, slices.Concat([]string{"plan", "-o", saved}, job)...)
		s.play(2, slices.Concat([]string{"run"}, job)...)
		s.play(0, "run", saved, "--yes")
		s.expectValue()

		s.check(s.client.Delete(s.context(), markedKey))
		s.kill(`^P3 task\.write`, run...)
		s.abort()
		s.kill(`^P1 task\.write`, run...)
		now, err := s.client.Put(s.context(), "later", "")
		s.check(nil, err)
		s.check(s.client.Compact(s.context(), now.Header.Revision)) // so only the run has the value
		showKey := s.hide(s.keyFile)
		if out := s.play(1, "resume", "--yes"); !strings.Contains(out, "identity_files") {
			t.Errorf("a resume without the key does not name it:\n%s", out)
		}
		showKey()
		s.play(0, "resume", "--yes")
		s.expectValue()
	}
}

func TestPlainDataOfRestore(t *testing.T) {
	t.Parallel()
	s := newMarked(t)
	s.play(0, "run", "backup", "--yes")
	name := regexp.MustCompile(`\d{8}T\d{6}Z-[0-9a-f]+`).FindString(s.play(0, "backups"))
	job := []string{"restore-v3", "--var", "snapshot=" + name, "--var", "even_if_healthy=true"}
	confirm := []string{"--yes", "--confirm", "replace the living cluster"}
	run, resume := slices.Concat([]string{"run"}, job, confirm), slices.Concat([]string{"resume"}, confirm)

	saved := filepath.Join(t.TempDir(), "plan.json")
	s.play(0, slices.Concat([]string{"plan", "-o", saved}, job)...)
	s.play(2, slices.Concat([]string{"run", "--yes"}, job)...)
	s.expectOnlyMemberData("a declined restore")

	// An abort needs no backup, not even to settle the copy that was under way.
	s.kill(`^P4 task\.send`, run...)
	showKey := s.hide(s.keyFile)
	s.abort()
	showKey()
	s.expectOnlyMemberData("an aborted restore")

	// A resume fetches the backup again until the hosts have its data, and not afterwards.
	s.interrupt(`^P1 task\.send`, slices.Concat([]string{"run", saved}, confirm)...)
	s.kill(`^P3 task\.restore`, resume...)
	s.kill(`^P7 task\.halt`, resume...)
	defer s.hide(s.keyFile)()
	if out := s.play(0, resume...); strings.Contains(out, "needed again") {
		t.Errorf("the backup was fetched although the hosts have its data:\n%s", out)
	}
	s.expectValue()
	s.expectOnlyMemberData("a restore")
}

func TestPlainDataOfSalvage(t *testing.T) {
	t.Parallel()
	s := newMarked(t)
	host, err := s.box.Host(s.context(), "demo-etcd-1")
	s.check(nil, err)
	s.check(nil, host.Units().Stop(s.context(), sandbox.Unit))
	s.check(nil, host.Remove(s.context(), sandbox.DataDir+"/member/snap/db", false))
	s.check(nil, os.WriteFile(filepath.Join(s.box.HostRoot("demo-etcd-1"), sandbox.DataDir, "member/snap/db"), make([]byte, 32<<10), 0o600))
	s.play(7, "check")

	saved := filepath.Join(t.TempDir(), "plan.json")
	confirm := []string{"--yes", "--confirm", "use the salvaged data"}
	s.play(0, "plan", "restore-v3", "--var", "salvage=demo-etcd-1", "-o", saved)
	s.kill(`^P3 task\.send`, slices.Concat([]string{"run", saved}, confirm)...)
	s.play(0, slices.Concat([]string{"resume"}, confirm)...)
	s.expectValue()
	s.expectOnlyMemberData("a salvage")
}

// TestPlainDataOfRehearsal has a real cluster without authentication, whose rehearsal must not be as open.
func TestPlainDataOfRehearsal(t *testing.T) {
	t.Parallel()
	s := newMarked(t)
	s.play(0, "run", "backup", "--yes")
	s.play(0, "rehearse", "snapshot-v3", "--snapshot", "latest")
	s.play(0, "rehearse", "restore-v3", "--var", "snapshot=latest", "--var", "even_if_healthy=true")
	if out := s.play(2, "rehearse", "enable-auth", "--snapshot", "latest"); !strings.Contains(out, "without a snapshot") {
		t.Errorf("got no refusal of an open sandbox:\n%s", out)
	}
}
