package killtest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// TestKillBootstrap kills the making of a cluster at points of the run. Each
// time the resumed run has to end with one cluster of all three, and with
// configurations that make no second one. After an abort, a new run makes that cluster, or refuses
// hosts on which etcd was started. A cluster that had formed stays.
func TestKillBootstrap(t *testing.T) {
	t.Parallel()
	onEndings(t, killBootstrap)
}

func killBootstrap(t *testing.T, aborts bool) {
	dir := t.TempDir()
	s := &scenario{t: t, exe: programtest.Program(t, "faultinject"), state: filepath.Join(dir, "state")}
	var err error
	s.box, err = sandbox.Up(s.context(), sandbox.Options{Dir: filepath.Join(dir, "box"), Spares: 3, Exe: s.exe})
	rig.CheckSetUp(t, err)
	t.Cleanup(func() {
		if err := s.box.Down(context.Background(), false); err != nil {
			t.Error(err)
		}
	})
	run := []string{"run", "--yes", "bootstrap"}
	points := filepath.Join(dir, "points")
	if code, out := s.etcdplay([]string{"ETCDPLAY_KILL_COUNT=" + points}, run...); code != 0 {
		t.Fatalf("undisturbed run: exit code %d\n%s", code, out)
	}
	want := s.formed()
	raw, err := os.ReadFile(points)
	if err != nil {
		t.Fatal(err)
	}
	names := strings.Split(strings.TrimSpace(string(raw)), "\n")
	chosen := sample.Points(t, 2, len(names))
	t.Logf("%d points, of which %d now: %v", len(names), len(chosen), chosen)
	for _, n := range chosen {
		s.empty()
		before := s.runs()
		code, out := s.etcdplay([]string{"ETCDPLAY_KILL_AT=" + strconv.Itoa(n)}, run...)
		// What runs side by side may pass fewer points than the undisturbed run did.
		if code != -int(syscall.SIGKILL) && code != 0 {
			t.Errorf("point %d (%s): exit code %d, want to be killed\n%s", n, names[n-1], code, out)
		}
		history := []string{out}
		if aborts {
			history = append(history, s.abortNewRun(before))
			code, out = s.etcdplay(nil, run...)
			hasReached := func(task string) bool { return strings.Contains(strings.Join(names[:n], " "), task) }
			if strings.Contains(out, "requires empty hosts") && hasReached("task.launch") && !hasReached("task.at_boot") {
				t.Logf("point %d (%s): the abort has left data\n%s\n%s", n, names[n-1], history[1], out)
				continue
			}
			if code != 0 && !strings.Contains(out, "requires empty hosts") || !strings.HasSuffix(s.formed(), "\n1 clusters, 1 hashes\n") {
				t.Fatalf("point %d (%s): exit code %d, want one cluster\n%s", n, names[n-1], code, strings.Join(append(history, out), "\n----\n"))
			}
			s.reboot(n)
			continue
		}
		for try := 0; code != 0; try++ {
			if try == 4 {
				t.Fatalf("point %d (%s): not at an end after %d resumes:\n%s", n, names[n-1], try, strings.Join(history, "\n----\n"))
			}
			again := []string{"resume", "--yes"}
			if len(s.runs()) == len(before) || strings.Contains(out, "was never started:") {
				again = run
			}
			code, out = s.etcdplay(nil, again...)
			history = append(history, out)
		}
		if got := s.formed(); got != want {
			t.Errorf("point %d (%s): the end is\n%s\nwant, as undisturbed,\n%s\n%s", n, names[n-1], got, want, strings.Join(history, "\n----\n"))
		}
		s.reboot(n)
	}
}

var tokenOfRun = regexp.MustCompile(`\d{8}T\d{6}Z-[0-9a-f]{4}`)

// formed is what has to be equal at the end of every run: each host's own view of
// its cluster, its configuration, its unit, and what was moved aside. Cluster and
// member IDs differ from run to run; that they are one cluster does not.
func (s *scenario) formed() string {
	s.t.Helper()
	ctx := s.context()
	var b strings.Builder
	clusters := map[uint64]bool{}
	hashes := map[uint32]bool{}
	for _, h := range s.box.Hosts() {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{h.ClientURL()}, DialTimeout: 5 * time.Second, Logger: zap.NewNop()})
		if err != nil {
			s.t.Fatal(err)
		}
		list, err := client.MemberList(ctx, clientv3.WithSerializable())
		if err != nil {
			s.t.Fatalf("%s: %v", h.Name, err)
		}
		hash, err := client.HashKV(ctx, h.ClientURL(), 0)
		if err != nil {
			s.t.Fatalf("%s: %v", h.Name, err)
		}
		_ = client.Close() // all has been read
		clusters[list.Header.ClusterId], hashes[hash.Hash] = true, true
		var names []string
		for _, x := range list.Members {
			names = append(names, fmt.Sprintf("%s %v learner=%v", x.Name, x.PeerURLs, x.IsLearner))
		}
		slices.Sort(names)
		host, err := s.box.Host(ctx, h.Name)
		if err != nil {
			s.t.Fatal(err)
		}
		unit, err := host.Unit(ctx, sandbox.Unit)
		if err != nil {
			s.t.Fatal(err)
		}
		aside, err := filepath.Glob(filepath.Join(s.box.Dir, "hosts", h.Name, "var/lib/etcd.*"))
		if err != nil {
			s.t.Fatal(err)
		}
		fmt.Fprintf(&b, "%s: %s\n%s %v\n%s%d aside\n", h.Name, strings.Join(names, ", "), unit.ActiveState, unit.NeedDaemonReload,
			tokenOfRun.ReplaceAllString(s.dropin(h.Name), "RUN"), len(aside))
	}
	fmt.Fprintf(&b, "%d clusters, %d hashes\n", len(clusters), len(hashes))
	return b.String()
}

// empty makes the hosts what they were before there was a cluster.
func (s *scenario) empty() {
	s.t.Helper()
	for _, h := range s.box.Hosts() {
		if err := s.box.StopHost(s.context(), h.Name); err != nil {
			s.t.Fatal(err)
		}
	}
	for _, h := range s.box.Hosts() {
		root := filepath.Join(s.box.Dir, "hosts", h.Name)
		left, err := filepath.Glob(filepath.Join(root, "var/lib/etcd*"))
		if err != nil {
			s.t.Fatal(err)
		}
		for _, path := range append(left, filepath.Join(root, filepath.Dir(programtest.DropIn))) {
			if err := os.RemoveAll(path); err != nil {
				s.t.Fatal(err)
			}
		}
		if err := s.box.StartHost(s.context(), h.Name); err != nil {
			s.t.Fatal(err)
		}
	}
}
