// Package killtest kills etcdplay with SIGKILL at points of its runs. Resume has to
// bring the cluster to the same end as a run that is not disturbed. It knows the
// shipped playbooks and what they leave on hosts, and nothing of how a run is
// recorded. Begin reading with TestKillReplace.
//
// The program counts the points itself: it is built with the tag faultinject (see
// engine/runs). The seed decides the points: see sample.Points.
package killtest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

func TestMain(m *testing.M) { os.Exit(programtest.Run(m)) }

// scenario is one sandbox and the playbook that is run in it again and again.
type scenario struct {
	t       *testing.T
	exe     string // the program, built with faultinject
	older   string // the program that begins the runs, if it is another one
	usual   int    // points to take if nothing else is said; zero means usualPoints
	only    string // if not "", all points are taken whose names begin with this, and no others
	aborts  bool   // a killed run is aborted and begun anew, and not resumed
	forgets bool   // the killed runs and their resumes keep no reading, unlike the undisturbed run
	box     *sandbox.Sandbox
	state   string
	args    []string                   // of `etcdplay run`
	target  string                     // the host that the new member runs on
	idle    string                     // the host whose etcd prepare stops; "" if none
	size    int                        // members at the end
	prepare func(s *scenario)          // brings the cluster to where the playbook begins
	undo    func(s *scenario)          // nil, or takes back what the playbook did
	more    func(s *scenario) []string // nil, or what else has to be equal at each end
	want    []string                   // nil, or what more has to return
	least   int                        // how many points it has at least; zero means 40
	client  *clientv3.Client
	during  func() string // what is going on, for failures
}

func TestKillReplace(t *testing.T) {
	t.Parallel()
	s := replaceScenario(t)
	s.killAtPoints()
}

func TestKillScale(t *testing.T) {
	t.Parallel()
	s := scaleScenario(t)
	s.killAtPoints()
}

// replaceScenario runs replace-member, for a member that is wrecked each time.
func replaceScenario(t *testing.T) *scenario {
	t.Helper()
	s := newScenario(t)
	s.args = []string{"replace-member", "--var", "failed=demo-etcd-2"}
	s.target, s.size = "demo-etcd-2", 3
	original := s.dropin("demo-etcd-2")
	s.prepare = func(s *scenario) {
		if err := s.box.Wreck(s.context(), "demo-etcd-2"); err != nil {
			s.t.Fatal(err)
		}
		s.writeDropin("demo-etcd-2", original)
	}
	return s
}

// scaleScenario runs scale, whose new member is taken out again each time.
func scaleScenario(t *testing.T) *scenario {
	t.Helper()
	s := newScenario(t)
	s.args = []string{"scale", "--var", "new=demo-etcd-4"}
	s.target, s.size = "demo-etcd-4", 4
	s.prepare = func(*scenario) {}
	s.undo = takeBack
	return s
}

// killAtPoints runs the playbook once undisturbed, then once for each chosen point.
func (s *scenario) killAtPoints() {
	s.prepare(s)
	begun := time.Now()
	points := filepath.Join(s.t.TempDir(), "points")
	if code, out := s.etcdplay([]string{"ETCDPLAY_KILL_COUNT=" + points}, append([]string{"run", "--yes"}, s.args...)...); code != 0 {
		s.t.Fatalf("undisturbed run: exit code %d\n%s", code, out)
	}
	want := s.end(begun)
	if s.want != nil && !slices.Equal(want.More, s.want) {
		s.t.Fatalf("undisturbed run: the end is\n%s\nwant\n%s", strings.Join(want.More, "\n"), strings.Join(s.want, "\n"))
	}
	s.back()
	raw, err := os.ReadFile(points)
	if err != nil {
		s.t.Fatal(err)
	}
	names := strings.Split(strings.TrimSpace(string(raw)), "\n")
	if least := cmp.Or(s.least, 40); len(names) < least {
		s.t.Fatalf("%d points, want at least %d: %v", len(names), least, names)
	}
	chosen := sample.Points(s.t, cmp.Or(s.usual, usualPoints), len(names))
	if s.only != "" {
		chosen = nil
		for i, name := range names {
			if strings.HasPrefix(name, s.only) {
				chosen = append(chosen, i+1)
			}
		}
		if chosen == nil {
			s.t.Fatalf("no point begins with %q: %v", s.only, names)
		}
	}
	s.t.Logf("%d points, of which %d now: %v", len(names), len(chosen), chosen)
	for _, n := range chosen {
		s.kill(n, names[n-1], want)
	}
}

// usualPoints is how many points of a playbook a sample takes.
const usualPoints = 4

// kill runs the playbook, killed at the point, and resumes it to its end.
func (s *scenario) kill(n int, name string, want ending) {
	s.t.Helper()
	s.prepare(s)
	begun := time.Now()
	before := s.runs()
	at := []string{"ETCDPLAY_KILL_AT=" + strconv.Itoa(n)}
	code, out := s.etcdplay(s.withForgetting(at), append([]string{"run", "--yes"}, s.args...)...)
	if code != -int(syscall.SIGKILL) {
		s.t.Errorf("point %d (%s): exit code %d, want to be killed\n%s", n, name, code, out)
	}
	if len(s.runs()) > len(before) {
		s.checkPromise(name)
	}
	history := []string{out}
	if s.aborts {
		history = append(history, s.abortNewRun(before))
		before = s.runs()
	}
	for try := 0; code != 0; try++ {
		if try == 4 {
			s.t.Fatalf("point %d (%s): not at an end after %d resumes:\n%s", n, name, try, strings.Join(history, "\n----\n"))
		}
		command := []string{"resume", "--yes"}
		if len(s.runs()) == len(before) || strings.Contains(out, "was never started:") {
			command = append([]string{"run", "--yes"}, s.args...)
		}
		env := []string(nil)
		if try == 0 {
			env = drawSecondKill(s.t, n)
		}
		code, out = s.etcdplay(s.withForgetting(env), command...)
		history = append(history, out)
	}
	s.during = func() string {
		return fmt.Sprintf("point %d (%s)\n%s", n, name, strings.Join(history, "\n----\n"))
	}
	if got := s.end(begun); !reflect.DeepEqual(got, want) {
		s.t.Errorf("point %d (%s): the end is\n%s\nwant, as undisturbed,\n%s\n%s", n, name, got, want, strings.Join(history, "\n----\n"))
	}
	s.reboot(n)
	s.back()
}

// reboot holds that every member returns after the run that was killed at a point, if that is in
// the sample.
func (s *scenario) reboot(point int) {
	s.t.Helper()
	if s.t.Failed() || !programtest.Reboots(fmt.Sprint(s.t.Name(), point)) {
		return
	}
	if err := programtest.Reboot(s.box); err != nil {
		s.t.Errorf("point %d: %v", point, err)
	}
}

// ending is what has to be equal after every run, however it was disturbed.
type ending struct {
	Members   []string          // name, URLs and vote
	HashEqual bool              // HashKV of all members at one revision
	Keys      int64             // of the data that was there before
	Dropin    string            // of the new member
	Units     map[string]string // active state by host
	Needs     map[string]bool   // NeedDaemonReload by host
	Aside     int               // data directories moved aside on the target in this run
	Leftovers []string          // files of ours that should not be there
	Changes   map[string]int    // of membership, as etcd applied them, by kind
	More      []string          // what only this playbook leaves
}

func (e ending) String() string {
	out, err := json.MarshalIndent(e, "  ", "  ")
	if err != nil {
		return err.Error()
	}
	return "  " + string(out)
}

// end looks at cluster and hosts, once they are at rest.
func (s *scenario) end(begun time.Time) ending {
	s.t.Helper()
	e := ending{Units: map[string]string{}, Needs: map[string]bool{}, Changes: map[string]int{}}
	ctx := s.context()
	list, err := s.client.MemberList(ctx)
	if err != nil {
		s.t.Fatal(err)
	}
	var endpoints []string
	for _, x := range list.Members {
		e.Members = append(e.Members, fmt.Sprintf("%s %v %v learner=%v", x.Name, x.PeerURLs, x.ClientURLs, x.IsLearner))
		endpoints = append(endpoints, x.ClientURLs...)
	}
	slices.Sort(e.Members)
	e.HashEqual = s.hashesEqual(endpoints)
	keys, err := s.client.Get(ctx, "kept/", clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		s.t.Fatal(err)
	}
	e.Keys = keys.Count
	for _, h := range s.box.Hosts() {
		s.look(ctx, h.Name, begun, &e)
	}
	if s.more != nil {
		e.More = s.more(s)
		slices.Sort(e.More)
	}
	return e
}

// look adds what one host shows.
func (s *scenario) look(ctx context.Context, name string, begun time.Time, e *ending) {
	s.t.Helper()
	host, err := s.box.Host(ctx, name)
	if err != nil {
		s.t.Fatal(err)
	}
	unit, err := host.Unit(ctx, s.box.Unit())
	if err != nil {
		s.t.Fatal(err)
	}
	e.Units[name], e.Needs[name] = unit.ActiveState, unit.NeedDaemonReload
	root := filepath.Join(s.box.Dir, "hosts", name)
	if name == s.target {
		e.Dropin = s.dropin(name)
		e.Aside = s.newer(filepath.Join(root, "var/lib/etcd.replaced-*"), begun)
		if n := s.newer(filepath.Join(root, "var/lib/etcd.failed-*"), begun); n > 0 {
			e.Leftovers = append(e.Leftovers, fmt.Sprintf("%d data directories of failed attempts", n))
		}
	}
	for _, pattern := range []string{"etc/systemd/system/*.tmp*", "etc/systemd/system/*.d/.*", "etc/systemd/system/.*probe*", "run/systemd/system/*.d/*force*"} {
		found, err := filepath.Glob(filepath.Join(root, pattern))
		if err != nil {
			s.t.Fatal(err)
		}
		e.Leftovers = append(e.Leftovers, found...)
	}
	if name != "demo-etcd-1" {
		return
	}
	entries, err := host.Journal(ctx, conn.JournalQuery{Unit: s.box.Unit(), Since: begun})
	if err != nil {
		s.t.Fatal(err)
	}
	for _, entry := range entries {
		var line struct {
			Message string `json:"msg"`
		}
		if json.Unmarshal([]byte(entry.Message), &line) != nil {
			continue
		}
		switch line.Message { // what every member says when it applies a change
		case "added member", "removed member", "promote member":
			e.Changes[line.Message]++
		}
	}
}

func (s *scenario) dropin(name string) string {
	s.t.Helper()
	text, err := os.ReadFile(filepath.Join(s.box.Dir, "hosts", name, programtest.DropIn))
	if err != nil {
		s.t.Fatal(err)
	}
	return string(text)
}

func (s *scenario) writeDropin(name, text string) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.box.Dir, "hosts", name, programtest.DropIn), []byte(text), 0o644); err != nil {
		s.t.Fatal(err)
	}
	host, err := s.box.Host(s.context(), name)
	if err != nil {
		s.t.Fatal(err)
	}
	if err := host.Units().Reload(s.context()); err != nil {
		s.t.Fatal(err)
	}
}

// newer counts what fits the pattern and was renamed since begun: a rename
// changes the time of the inode.
func (s *scenario) newer(pattern string, begun time.Time) int {
	s.t.Helper()
	found, err := filepath.Glob(pattern)
	if err != nil {
		s.t.Fatal(err)
	}
	n := 0
	for _, path := range found {
		info, err := os.Lstat(path)
		if err != nil {
			s.t.Fatal(err)
		}
		changed := info.Sys().(*syscall.Stat_t).Ctim
		if !time.Unix(changed.Sec, changed.Nsec).Before(begun) {
			n++
		}
	}
	return n
}

func (s *scenario) hashesEqual(endpoints []string) bool {
	s.t.Helper()
	ctx := s.context()
	now, err := s.client.Get(ctx, "any")
	if err != nil {
		s.t.Fatal(err)
	}
	var first uint32
	for i, ep := range endpoints {
		h, err := s.client.HashKV(ctx, ep, now.Header.Revision)
		if err != nil {
			s.t.Fatalf("HashKV of %s: %v\n%s", ep, err, s.during())
		}
		if i == 0 {
			first = h.Hash
		}
		if h.Hash != first {
			return false
		}
	}
	return len(endpoints) == s.size
}

func newScenario(t *testing.T) *scenario {
	return newScenarioOn(t, sandbox.Options{Members: 3, Spares: 1})
}

// newScenarioOn makes the scenario in a new sandbox like this.
func newScenarioOn(t *testing.T, o sandbox.Options) *scenario {
	conntest.SkipSlow(t, "kills and resumes for minutes")
	dir := t.TempDir()
	s := &scenario{t: t, during: func() string { return "undisturbed run" }, exe: programtest.Program(t, "faultinject"), state: filepath.Join(dir, "state")}
	o.Dir, o.Exe = filepath.Join(dir, "box"), s.exe
	box, err := sandbox.Up(s.context(), o)
	rig.CheckSetUp(t, err)
	t.Cleanup(func() {
		if err := box.Down(context.Background(), false); err != nil {
			t.Error(err)
		}
	})
	s.box = box
	untouched := []string{s.clientURL("demo-etcd-1")} // the members that no playbook here touches
	if len(box.Hosts()) >= 3 {
		untouched = append(untouched, s.clientURL("demo-etcd-3"))
	}
	s.client, err = clientv3.New(clientv3.Config{Endpoints: untouched, DialTimeout: 10 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.client.Close() })
	s.writeData()
	return s
}

// writeData writes the keys that every run has to keep.
func (s *scenario) writeData() {
	s.t.Helper()
	for i := range 100 {
		if _, err := s.client.Put(s.context(), fmt.Sprintf("kept/%03d", i), "value"); err != nil {
			s.t.Fatal(err)
		}
	}
}

func (s *scenario) clientURL(host string) string {
	for _, h := range s.box.Hosts() {
		if h.Name == host {
			return h.ClientURL()
		}
	}
	s.t.Fatalf("no host %s", host)
	return ""
}

// etcdplay runs the program and returns its exit code, negative for a signal,
// and all it printed.
func (s *scenario) etcdplay(env []string, args ...string) (int, string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), rig.Scale(5*time.Minute))
	defer cancel()
	command := exec.CommandContext(ctx, s.exe, append(args, "--no-color")...)
	if args[0] == "run" {
		command.Path = cmp.Or(s.older, s.exe)
		command.Args = append(command.Args, "-i", s.box.Inventory())
	}
	command.Env = append(append(os.Environ(), "XDG_STATE_HOME="+s.state), env...)
	var out bytes.Buffer
	command.Stdout, command.Stderr = &out, &out
	err := command.Run()
	if ctx.Err() != nil {
		s.t.Fatalf("etcdplay %v does not end:\n%s", args, out.String())
	}
	if err == nil {
		return 0, out.String()
	}
	if status, ok := command.ProcessState.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return -int(status.Signal()), out.String()
	}
	return command.ProcessState.ExitCode(), out.String()
}

// runs lists the journals there are.
func (s *scenario) runs() []string {
	found, err := filepath.Glob(filepath.Join(s.state, "etcdplay", "runs", "*", "journal"))
	if err != nil {
		s.t.Fatal(err)
	}
	return found
}

func (s *scenario) back() {
	if s.undo != nil {
		s.undo(s)
	}
}

// takeBack makes the new member's host a spare again.
func takeBack(s *scenario) {
	s.t.Helper()
	if s.leader() == s.target { // after a reboot; its removal would start an election beside the next run
		s.lead("demo-etcd-1")
	}
	ctx := s.context()
	list, err := s.client.MemberList(ctx)
	if err != nil {
		s.t.Fatal(err)
	}
	for _, x := range list.Members {
		if x.Name != s.target {
			continue
		}
		_, err := s.client.MemberRemove(ctx, x.ID)
		for errors.Is(err, rpctypes.ErrUnhealthy) { // until the members were connected for 5 s after a reboot
			time.Sleep(200 * time.Millisecond)
			_, err = s.client.MemberRemove(ctx, x.ID)
		}
		if err != nil {
			s.t.Fatal(err)
		}
	}
	host, err := s.box.Host(ctx, s.target)
	if err != nil {
		s.t.Fatal(err)
	}
	if err := host.Units().Stop(ctx, sandbox.Unit); err != nil {
		s.t.Fatal(err)
	}
	for _, path := range []string{sandbox.DataDir, programtest.DropIn} {
		if err := host.Remove(ctx, path, true); err != nil {
			s.t.Fatal(err)
		}
	}
	if err := host.Units().Reload(ctx); err != nil {
		s.t.Fatal(err)
	}
}

// context bounds one look or act of the test itself.
func (s *scenario) context() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), rig.Scale(time.Minute))
	s.t.Cleanup(cancel)
	return ctx
}
