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

func newMarked(t *testing.T) *marked { return newMarkedOn(t, sandbox.Options{Members: 1}) }

func newMarkedOn(t *testing.T, o sandbox.Options) *marked {
	s := &marked{scenario: newScenarioOn(t, o), mark: rand.Text(), temp: t.TempDir()}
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

func (s *marked) abort() string {
	s.t.Helper()
	return s.play(0, "abort", "--yes", s.killed)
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

// mayStay matches the present and old data of members, and the snapshots that a plan announces.
var mayStay = regexp.MustCompile(`/var/lib/etcd(-moved|/default|\.(before|removed)-[^/]+|_backup/[^/]+)?/member(\.moved-[^/]+)?/(wal|snap)/[^/]+$|/var/lib/etcd_backup/[^/]+\.db$`)

// expectOnlyMemberData looks at the hosts.
func (s *marked) expectOnlyMemberData(after string) {
	s.t.Helper()
	files := s.findMark(filepath.Join(s.box.Dir, "hosts"))
	if others := slices.DeleteFunc(slices.Clone(files), mayStay.MatchString); len(others) > 0 || len(files) == 0 {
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
