package killtest

import (
	"encoding/json"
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
	"github.com/etcdplay/etcdplay/cmd/internal/programtest/load"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// TestMoveUnderLoad measures from outside that three members move to three new hosts without a moment in which
// the cluster tolerates less, and without losing a write. A replacement that removes first shows that the
// measurement finds such a moment.
func TestMoveUnderLoad(t *testing.T) {
	t.Parallel()
	sample.Each(t, "etcd", releases, moveUnderLoad)
}

func moveUnderLoad(t *testing.T, release string) {
	m := newMove(t, 3, programtest.Etcd(t, release))
	clients, err := load.Start(m.configs()...)
	if err != nil {
		t.Fatal(err)
	}
	defer clients.Stop()
	clients.MayBeRefused = true
	got := m.measure(m.args...)
	if got.Least != 1 || slices.Max(got.Sizes) != 6 || got.Sizes[len(got.Sizes)-1] != 3 {
		t.Errorf("move-cluster: got %+v, want a tolerance of 1 on the way from 3 over 6 to 3 voters", got)
	}
	report, err := clients.Stop()
	if t.Log(report); err != nil {
		t.Error(err)
	}
	m.arrive()

	replace := []string{"replace-member", "--var", "even_if_healthy=true", "--var"}
	if got := m.measure(append(replace, "failed=demo-etcd-4", "--var", "replacement=demo-etcd-1")...); got.Least != 1 {
		t.Errorf("replace-member onto a spare: got %+v, want a tolerance of 1", got)
	}
	m.listMembers([]string{"demo-etcd-1", "demo-etcd-5", "demo-etcd-6"})
	if got := m.measure(append(replace, "failed=demo-etcd-5")...); got.Least != 0 {
		t.Errorf("replace-member on the same host: got %+v, want a tolerance of 0", got)
	}
}

// TestKillMove moves a cluster back and forth. Each run is killed, and all hosts are rebooted. Then it is resumed,
// or aborted and run anew.
func TestKillMove(t *testing.T) {
	t.Parallel()
	sample.Each(t, "members", []int{1, 3}, func(t *testing.T, size int) {
		onReleases(t, releases, func(t *testing.T, etcd string, aborts bool) { newMove(t, size, etcd).killAtPoints(aborts) })
	})
}

func (m *move) killAtPoints(aborts bool) {
	points := filepath.Join(m.t.TempDir(), "points")
	m.must([]string{"ETCDPLAY_KILL_COUNT=" + points}, append([]string{"run", "--yes"}, m.args...)...)
	m.arrive()
	raw, err := os.ReadFile(points)
	if err != nil {
		m.t.Fatal(err)
	}
	for _, n := range sample.Points(m.t, 2, strings.Count(string(raw), "\n")) {
		m.killAt(n, aborts)
	}
}

// move is a sandbox with as many spares as members.
type move struct {
	*scenario
	from, to []string
	history  []string // of the present move
}

func newMove(t *testing.T, size int, etcd string) *move {
	t.Helper()
	m := &move{scenario: newScenarioOn(t, sandbox.Options{Members: size, Spares: max(size, 2), Etcd: etcd})}
	for i := range size {
		m.from, m.to = append(m.from, fmt.Sprint("demo-etcd-", size+i+1)), append(m.to, fmt.Sprint("demo-etcd-", i+1))
	}
	m.turn()
	return m
}

// turn makes the next move go the other way.
func (m *move) turn() {
	m.from, m.to, m.history = m.to, m.from, nil
	m.args = []string{"move-cluster", "--var", "to=" + strings.Join(m.to, ",")}
}

func (m *move) must(env []string, args ...string) string {
	m.t.Helper()
	code, out := m.etcdplay(env, args...)
	if m.history = append(m.history, out); code != 0 {
		m.t.Fatalf("%v: exit code %d\n%s", args, code, strings.Join(m.history, "\n----\n"))
	}
	return out
}

func (m *move) configs() (all []clientv3.Config) {
	for _, h := range m.box.Hosts() {
		all = append(all, clientv3.Config{Endpoints: []string{h.ClientURL()}, Logger: zap.NewNop()})
	}
	return all
}

// measure runs a playbook, and returns what the cluster tolerated meanwhile.
func (m *move) measure(args ...string) load.Tolerance {
	m.t.Helper()
	stop, err := load.WatchTolerance(m.configs()...)
	if err != nil {
		m.t.Fatal(err)
	}
	defer stop()
	m.must(nil, append([]string{"run", "--yes"}, args...)...)
	got := stop()
	m.t.Logf("%s: %+v", args[0], got)
	return got
}

var membersLine = regexp.MustCompile(`(?m)^\s*members\s*= \[.*\]$`)

func (m *move) listMembers(hosts []string) {
	m.t.Helper()
	text, err := os.ReadFile(m.box.Inventory())
	if err == nil {
		text = membersLine.ReplaceAll(text, []byte(`  members = ["`+strings.Join(hosts, `", "`)+`"]`))
		err = os.WriteFile(m.box.Inventory(), text, 0o600)
	}
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *move) killAt(point int, aborts bool) {
	m.t.Helper()
	run := append([]string{"run", "--yes"}, m.args...)
	before := m.runs()
	code, out := m.etcdplay([]string{"ETCDPLAY_KILL_AT=" + strconv.Itoa(point)}, run...)
	m.history = append(m.history, fmt.Sprintf("killed at point %d:\n%s", point, out))
	if code != 0 && code != -int(syscall.SIGKILL) { // the way back may have fewer points
		m.t.Fatalf("exit code %d\n%s", code, m.history[0])
	}
	m.rebootAll()
	begun := slices.DeleteFunc(m.runs(), func(journal string) bool { return slices.Contains(before, journal) })
	next := run
	if _, status := m.etcdplay(nil, "status"); len(begun) == 1 && code != 0 && !strings.Contains(status, ": not begun\n") {
		id := filepath.Base(filepath.Dir(begun[0]))
		if next = []string{"resume", "--yes", id}; aborts {
			// Half of the operators write into the inventory what abort says.
			if line := membersLine.FindString(m.must(nil, "abort", "--yes", id)); line != "" && sample.Draw(m.t, fmt.Sprint("inventory after ", point), 2) == 0 {
				m.listMembers(regexp.MustCompile(`demo-etcd-\d`).FindAllString(line, -1))
				run = append(run, "--var", "from="+strings.Join(m.from, ",")) // the inventory no longer names all old hosts
			}
			next = run
		}
	}
	m.must(nil, next...)
	m.arrive()
}

// rebootAll switches all hosts off and on, and waits until check finds all voters serving.
func (m *move) rebootAll() {
	m.t.Helper()
	for _, verb := range []string{"stop", "start"} {
		for _, h := range m.box.Hosts() {
			m.must(nil, "sandbox", verb, h.Name, "--dir", m.box.Dir)
		}
	}
	serving := regexp.MustCompile(`(\d) of (\d) (members?|voters?) serves?`)
	for end := time.Now().Add(rig.Scale(time.Minute)); ; time.Sleep(200 * time.Millisecond) {
		_, out := m.etcdplay(nil, "check", "-i", m.box.Inventory())
		found := serving.FindStringSubmatch(out)
		// A learner that the run has not started does not serve.
		if found != nil && int(found[2][0]-found[1][0]) == strings.Count(out, "but has never served") {
			return
		}
		if time.Now().After(end) {
			m.t.Fatalf("after a reboot:\n%s\n----\n%s", out, strings.Join(m.history, "\n----\n"))
		}
	}
}

// arrive holds that the cluster is on the new hosts with its data, and that the old ones cannot start etcd.
func (m *move) arrive() {
	m.t.Helper()
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{m.clientURL(m.to[0])}, Logger: zap.NewNop()})
	if err != nil {
		m.t.Fatal(err)
	}
	defer c.Close()
	keys, err := c.Get(m.context(), "kept/", clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		m.t.Fatal(err)
	}
	list, err := c.MemberList(m.context())
	if err != nil {
		m.t.Fatal(err)
	}
	var voters, left []string
	for _, x := range list.Members {
		voters = append(voters, x.Name+map[bool]string{true: " (learner)"}[x.IsLearner])
	}
	for _, host := range m.from {
		root := filepath.Join(m.box.Dir, "hosts", host)
		if _, err := os.Stat(filepath.Join(root, sandbox.DataDir, "member")); err == nil {
			left = append(left, host)
		}
	}
	if slices.Sort(voters); !slices.Equal(voters, m.to) || keys.Count != 100 || left != nil {
		m.t.Fatalf("got members %v with %d keys and data on %v, want %v with 100 keys and no old data\n%s", voters, keys.Count, left, m.to, strings.Join(m.history, "\n----\n"))
	}
	m.listMembers(m.to)
	m.rebootAll()
	m.requireNoFault()
	m.turn()
}

// requireNoFault holds that check knows nothing of the old hosts, and warns of nothing but the release of etcd.
func (m *move) requireNoFault() {
	m.t.Helper()
	code, out := m.etcdplay(nil, "check", "--json", "-i", m.box.Inventory())
	var faults []string
	for line := range strings.Lines(out) {
		var record struct {
			Type string
			Data struct{ Code, Level string }
		}
		if err := json.Unmarshal([]byte(line), &record); err != nil {
			m.t.Fatal(err, line)
		}
		isWarning := record.Type == "finding" && record.Data.Level != "note"
		if isWarning && !strings.HasPrefix(record.Data.Code, "version-") {
			faults = append(faults, record.Data.Code)
		}
	}
	// An old host is a spare now, so check may propose it as a new member.
	namesOldHost := strings.Contains(regexp.MustCompile(`new(=|":")[\w,-]+`).ReplaceAllString(out, ""), m.from[0])
	if code > 1 || faults != nil || namesOldHost {
		m.t.Fatalf("after a reboot, check ends with %d and finds %v:\n%s", code, faults, out)
	}
}
