package killtest

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	clientsnapshot "go.etcd.io/etcd/client/v3/snapshot"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// hooked is a playbook that stops members, for the hooks that docs/how-to/hooks.md shows.
type hooked struct {
	args     []string
	from, to string            // releases of etcd, for a playbook that changes it
	prepare  func(s *scenario) // may add to s.args
	pairs    int               // of an undisturbed run
	removes  string            // the host that stays drained
}

var hookedPlaybooks = map[string]hooked{
	"restart":   {args: []string{"restart-member", "--var", "member=demo-etcd-2"}, pairs: 1},
	"restore":   {args: []string{"restore-v3", "--var", "even_if_healthy=true", "--var", "quarantine=true", "--confirm=replace the living cluster"}, prepare: saveSnapshot, pairs: 3},
	"defrag":    {args: []string{"defrag", "--var", "min_free=0"}, pairs: 3},
	"offline":   {args: []string{"defrag", "--var", "min_free=0", "--var", "offline=true"}, pairs: 3},
	"remove":    {args: []string{"remove-member", "--var", "member=demo-etcd-2", "--var", "allow_no_tolerance=true"}, pairs: 1, removes: "demo-etcd-2"},
	"rolling":   {args: []string{"rolling-restart"}, pairs: 3},
	"reboot":    {args: []string{"rolling-reboot"}, pairs: 3},
	"configure": {args: []string{"configure", "--var", "set=quota-backend-bytes=3GiB"}, pairs: 3},
	"unchanged": {args: []string{"configure", "--var", "set=initial-cluster-state=existing"}},
	"replace":   {args: []string{"replace-member", "--var", "failed=demo-etcd-2", "--var", "even_if_healthy=true"}, pairs: 1},
	"elsewhere": {args: []string{"replace-member", "--var", "failed=demo-etcd-2", "--var", "even_if_healthy=true", "--var", "replacement=demo-etcd-4"}, pairs: 1, removes: "demo-etcd-2"},
	"move":      {args: []string{"move-cluster", "--var", "from=demo-etcd-2", "--var", "to=demo-etcd-4"}, pairs: 1, removes: "demo-etcd-2"},
	"recover":   {args: []string{"recover-quorum-v3", "--confirm=lose 0 revisions"}, prepare: loseQuorum, pairs: 1},
	"upgrade":   {args: []string{"upgrade", "--var", "snapshot=false"}, from: "3.5", to: "3.7", pairs: 9},
	"downgrade": {args: []string{"downgrade", "--var", "snapshot=false"}, from: "3.7", to: "3.6", pairs: 3},
}

// TestHooks holds that each stop of a member is between a drain and an enable, and that only a member that
// serves is enabled. Runs that are killed are resumed or aborted.
func TestHooks(t *testing.T) {
	t.Parallel()
	for name, c := range hookedPlaybooks {
		t.Run(name, func(t *testing.T) { onEndings(t, c.killAtPoints) })
	}
}

func (c hooked) killAtPoints(t *testing.T, aborts bool) {
	file := filepath.Join(t.TempDir(), "points")
	if !t.Run("undisturbed", func(t *testing.T) { c.runUndisturbed(t, file) }) {
		return
	}
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	points := strings.Split(strings.TrimSpace(string(raw)), "\n")
	for _, n := range sample.Points(t, 1, len(points)) {
		t.Run(fmt.Sprint(n), func(t *testing.T) { c.runKilled(t, n, map[bool]string{false: "resume", true: "abort"}[aborts]) })
	}
}

func (c hooked) runUndisturbed(t *testing.T, points string) {
	s, b := c.begin(t)
	code, out := s.etcdplay([]string{"ETCDPLAY_KILL_COUNT=" + points}, append([]string{"run", "--yes"}, s.args...)...)
	if code != 0 {
		t.Fatalf("exit code %d\n%s", code, out)
	}
	b.judge(out, out, c.removes, false)
	want := map[string]int{"drain": c.pairs, "enable": c.pairs, "silence": 1, "unsilence": 1}
	if c.removes != "" {
		want["enable"]--
	}
	for verb, n := range want {
		if got := strings.Count(" "+strings.Join(b.calls, " "), " "+verb); got != n {
			t.Errorf("%d calls of %s, want %d: %v\n%s", got, verb, n, b.calls, out)
		}
	}
}

var runInOutput = regexp.MustCompile(`run (\d{8}T\d{6}Z-\w{4})`)

func (c hooked) runKilled(t *testing.T, point int, command string) {
	s, b := c.begin(t)
	code, out := s.etcdplay([]string{"ETCDPLAY_KILL_AT=" + strconv.Itoa(point)}, append([]string{"run", "--yes"}, s.args...)...)
	if code != -int(syscall.SIGKILL) && code != 0 { // who leads decides on how many points there are
		t.Fatalf("exit code %d, want to be killed\n%s", code, out)
	}
	args := []string{command, runInOutput.FindStringSubmatch(out)[1], "--yes"}
	args = append(args, slices.DeleteFunc(slices.Clone(s.args), func(a string) bool { return !strings.HasPrefix(a, "--confirm") })...)
	history := out
	for try := 0; code != 0; try++ {
		if try == 4 {
			t.Fatalf("not at an end:\n%s", history)
		}
		code, out = s.etcdplay(nil, args...)
		history += "\n----\n" + out
		if len(b.calls) == 0 && (strings.Contains(out, "was never started:") || strings.Contains(out, "no run")) {
			break
		}
	}
	if b.judge(history, out, c.removes, command == "abort"); t.Failed() {
		t.Log(history)
	}
}

// begin returns a new cluster whose inventory has the hooks.
func (c hooked) begin(t *testing.T) (*scenario, *balancer) {
	o, args := sandbox.Options{Members: 3, Spares: 1}, slices.Clone(c.args)
	if c.from != "" {
		programtest.Etcd(t, "3.7")
		folder := filepath.Join(t.TempDir(), "releases")
		versions, err := programtest.LinkReleases(folder)
		if err != nil {
			t.Fatal(err)
		}
		o.Etcd, o.Debian = filepath.Join(folder, versions[c.from], "etcd"), true
		args = append(args, "--var", "to="+versions[c.to], "--var", "source="+folder+"/{version}/etcd")
	} else if os.Getenv("ETCDPLAY_ETCDS") != "" {
		o.Etcd = programtest.Etcd(t, "3.6")
	}
	s := newScenarioOn(t, o)
	if s.args = args; c.prepare != nil {
		c.prepare(s)
	}
	b := &balancer{s: s, drained: map[string]bool{}, starts: map[string]string{}}
	for _, host := range s.voters() {
		b.starts[host] = b.readStart(host)
	}
	server := httptest.NewServer(b)
	t.Cleanup(server.Close)
	page, err := os.ReadFile("../../../../docs/how-to/hooks.md")
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(s.box.Inventory())
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range regexp.MustCompile("(?s)```hcl\n(.*?)```").FindAllSubmatch(page, -1) {
		text = append(text, regexp.MustCompile(`https://\w+\.example\.com`).ReplaceAll(block[1], []byte(server.URL))...)
	}
	if err := os.WriteFile(s.box.Inventory(), text, 0o644); err != nil {
		t.Fatal(err)
	}
	return s, b
}

func saveSnapshot(s *scenario) {
	file := filepath.Join(s.t.TempDir(), "backup.db")
	cfg := clientv3.Config{Endpoints: []string{s.clientURL("demo-etcd-1")}, Logger: zap.NewNop()}
	if _, err := clientsnapshot.SaveWithVersion(s.context(), zap.NewNop(), cfg, file); err != nil {
		s.t.Fatal(err)
	}
	s.args = append(s.args, "--var", "snapshot="+file)
}

func loseQuorum(s *scenario) {
	for _, name := range s.voters()[1:] {
		host, err := s.box.Host(s.context(), name)
		if err == nil {
			err = host.Units().Stop(s.context(), s.box.Unit())
		}
		if err != nil {
			s.t.Fatal(err)
		}
	}
}

// balancer is the load balancer and the Alertmanager of the page. It looks at the member at each call.
type balancer struct {
	s *scenario

	mu       sync.Mutex
	calls    []string
	drained  map[string]bool
	starts   map[string]string // by host: which start of etcd ran when it was enabled; "" if none did
	silences int               // that were begun
	silenced bool
}

func (b *balancer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	t := b.s.t
	verb, host, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	switch r.Method + " " + strings.TrimPrefix(r.URL.Path, "/api/v2/") {
	case "POST silences":
		if body, _ := io.ReadAll(r.Body); !strings.Contains(string(body), `"value":"demo"`) {
			t.Errorf("the silence is %s", body)
		}
		b.silences++
		verb, host, b.silenced = "silence", "", true
		fmt.Fprintf(w, `{"silenceID":"s%d"}`, b.silences)
	case fmt.Sprint("DELETE silence/s", b.silences):
		verb, host, b.silenced = "unsilence", "", false
	case "POST /drain/" + host:
		if b.checkUntouched(host); !b.silenced {
			t.Errorf("%s is drained without a silence: %v", host, b.calls)
		}
		b.drained[host] = true
	case "POST /enable/" + host:
		if b.checkUntouched(host); !b.serves(host) {
			t.Errorf("%s is enabled, and does not serve: %v", host, b.calls)
		}
		b.drained[host], b.starts[host] = false, b.readStart(host)
	default:
		t.Errorf("unexpected request %s %s", r.Method, r.URL)
	}
	b.calls = append(b.calls, strings.TrimSpace(verb+" "+host))
}

// checkUntouched fails if a member that has clients was stopped.
func (b *balancer) checkUntouched(host string) {
	if !b.drained[host] && b.starts[host] != "" && b.readStart(host) != b.starts[host] {
		b.s.t.Errorf("%s was stopped without a drain: %v", host, b.calls)
	}
}

// judge looks at the end. A member may stay drained if it does not serve, and the last output says so.
func (b *balancer) judge(history, out, removed string, aborted bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	t, words := b.s.t, strings.Join(strings.Fields(out), " ")
	for _, host := range b.s.voters() {
		b.checkUntouched(host)
		left := strings.Contains(words, `hook "balancer" for `+host+" are not done") && strings.Contains(words, "etcdplay resume")
		switch {
		case !b.drained[host]:
		case aborted && left:
		case host == removed && !b.serves(host) && (strings.Contains(history, host+" is no longer a member") || strings.Contains(words, "nothing to do") || !aborted):
		default:
			t.Errorf("%s stays drained: %v", host, b.calls)
		}
	}
	// The answer with the ID of a silence may be lost with the process. An abort cannot end that one, and says so.
	if b.silenced && !(aborted && len(b.calls) == 1 && strings.Contains(words, "task.silence may have taken effect")) {
		t.Errorf("the alerts stay silenced: %v", b.calls)
	}
}

// readStart returns which start of etcd runs on a host; "" if none does.
func (b *balancer) readStart(name string) string {
	ctx, cancel := context.WithTimeout(context.Background(), rig.Scale(time.Minute))
	defer cancel()
	host, err := b.s.box.Host(ctx, name)
	if err != nil {
		return "" // it reboots
	}
	unit, err := host.Unit(ctx, b.s.box.Unit())
	if err != nil || unit.ActiveState != "active" {
		return ""
	}
	return unit.InvocationID
}

// serves reports whether a member answers a linearizable read at its client URL.
func (b *balancer) serves(host string) bool {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{b.s.clientURL(host)}, Logger: zap.NewNop()})
	if err != nil {
		return false
	}
	defer c.Close()
	patience := 10 * time.Second
	if b.readStart(host) == "" {
		patience = 100 * time.Millisecond
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	_, err = c.Get(ctx, "any")
	return err == nil
}
