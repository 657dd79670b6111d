// Package fleettest runs fleets on workers and a genuine Temporal server, and kills both. What works
// without a server is in the scripts fleet*.txtar of cmd/internal/e2e/scripttest. Begin reading with TestTakeover.
package fleettest

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

func TestMain(m *testing.M) { os.Exit(programtest.Run(m)) }

var buildWorker = sync.OnceValues(func() ([]byte, error) {
	program, _ := exec.LookPath("etcdplay")      // it was built before
	_, _ = os.ReadDir("../../../etcdplay-fleet") // so that Go reuses no result after a change there
	return exec.Command("go", "build", "-tags=faultinject", "-ldflags", "-s -w", "-o", filepath.Dir(program), "../../../etcdplay-fleet").CombinedOutput()
})

// site is an operator's folder, with workers on a queue of their own.
type site struct {
	testing.TB
	dir, out string // out is where simulated clusters have their files
	env      []string
	flags    []string // of each fleet command
}

func newSite(t testing.TB, server *temporal) *site {
	conntest.SkipSlow(t, "builds and starts workers")
	programtest.Program(t, "faultinject")
	if out, err := buildWorker(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	s := &site{TB: t, dir: t.TempDir(), out: t.TempDir()}
	s.env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "USER=operator"}
	if server != nil {
		s.flags = []string{"--temporal", server.address(), "--queue", rand.Text()}
	}
	return s
}

func (s *site) writeFile(name, text string) {
	s.Helper()
	if !filepath.IsAbs(name) {
		name = filepath.Join(s.dir, name)
	}
	must(s, os.MkdirAll(filepath.Dir(name), 0o700))
	must(s, os.WriteFile(name, []byte(text), 0o600))
}

func (s *site) appendFile(name, text string) {
	s.Helper()
	s.writeFile(name, readText(filepath.Join(s.dir, name))+text)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// simulate writes an inventory with the clusters c1, c2 and so on. They have no etcd, and no login.
func (s *site) simulate(clusters int) {
	var text strings.Builder
	text.WriteString("inventory {\n  language = 1\n}\nconnection \"none\" {}\n")
	for i := 1; i <= clusters; i++ {
		network := fmt.Sprintf("127.%d.%d.", i/256, i%256)
		fmt.Fprintf(&text, "cluster \"c%d\" {\n  members = [\"c%[1]d-1\", \"c%[1]d-2\", \"c%[1]d-3\"]\n  endpoints = [\"http://%s1:1\"]\n}\n", i, network)
		for n := 1; n <= 3; n++ {
			fmt.Fprintf(&text, "host \"c%d-%d\" {\n  address = \"%s%[2]d\"\n}\n", i, n, network)
		}
	}
	s.writeFile("inventory.hcl", text.String())
}

func (s *site) command(args ...string) *exec.Cmd {
	if args[0] == "fleet" {
		args = slices.Concat(args, s.flags)
	}
	cmd := exec.Command("etcdplay", args...)
	cmd.Dir, cmd.Env = s.dir, slices.Clone(s.env)
	return cmd
}

// run runs etcdplay, which has to end with this code, and to print something that matches want.
func (s *site) run(code int, want string, args ...string) string {
	s.Helper()
	p := start(s, s.command(args...))
	await(s, "the end of "+p.String(), p.hasEnded)
	if got := p.ProcessState.ExitCode(); got != code || !regexp.MustCompile(want).MatchString(p.output()) {
		s.Fatalf("%s: got exit code %d, want %d and %q", p, got, code, want)
	}
	p.isQuiet = true
	return p.output()
}

// begin is run for a new fleet run. It returns the ID.
func (s *site) begin(code int, want string, args ...string) string {
	s.Helper()
	return regexp.MustCompile(`Fleet run ([\w-]+)`).FindStringSubmatch(s.run(code, want, append([]string{"fleet", "run", "--yes"}, args...)...))[1]
}

// readClusters returns what fleet status --json says.
func (s *site) readClusters(id string) (clusters []fleet.Outcome) {
	s.Helper()
	for line := range strings.Lines(s.run(0, "", "fleet", "status", id, "--json")) {
		var r struct {
			Type string
			Data fleet.Outcome
		}
		if must(s, json.Unmarshal([]byte(line), &r)); r.Type == "fleet_cluster" {
			clusters = append(clusters, r.Data)
		}
	}
	return clusters
}

// worker is one with its own state, as on another machine.
type worker struct {
	*process
	machine *site
	state   string
}

func (s *site) startWorker(name string, env []string, flags ...string) *worker {
	machine := *s
	machine.dir = s.TempDir()
	machine.env = slices.Concat(s.env, env, []string{"XDG_STATE_HOME=" + machine.dir})
	p := start(s, machine.command(append([]string{"fleet", "worker", "--name", name, "--dir", machine.dir}, flags...)...))
	p.awaitOutput(s, "waiting for work")
	return &worker{p, &machine, filepath.Join(machine.dir, "etcdplay")}
}

// process is one that the test has started. It is killed at the end, and shown if the test has failed.
type process struct {
	*exec.Cmd
	log     string
	ended   chan struct{}
	isQuiet bool
}

func start(t testing.TB, cmd *exec.Cmd) *process {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	must(t, cmd.Start())
	p := &process{Cmd: cmd, log: log.Name(), ended: make(chan struct{})}
	go func() {
		_ = cmd.Wait() // ProcessState has it
		close(p.ended)
	}()
	t.Cleanup(func() {
		if p.kill(); t.Failed() && !p.isQuiet {
			out := p.output()
			t.Logf("%s:\n%s", p, out[max(0, len(out)-3000):])
		}
	})
	return p
}

func (p *process) output() string { return readText(p.log) }

// readText returns "" for a file that is not there yet.
func readText(path string) string {
	text, _ := os.ReadFile(path)
	return string(text)
}

func (p *process) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

func (p *process) awaitOutput(t testing.TB, text string) {
	t.Helper()
	await(t, text, func() bool { return p.hasEnded() || strings.Contains(p.output(), text) })
	if !strings.Contains(p.output(), text) {
		t.Fatalf("%s has ended without %q", p, text)
	}
}

func (p *process) listChildren() (pids []int) {
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", p.Process.Pid)) // the pattern is valid
	for _, file := range files {
		for word := range strings.FieldsSeq(readText(file)) {
			if pid, err := strconv.Atoi(word); err == nil {
				pids = append(pids, pid)
			}
		}
	}
	return pids
}

// kill ends the process and its children, as if their machine had died.
func (p *process) kill() {
	if !p.hasEnded() {
		sendSignal(syscall.SIGKILL, append([]int{p.Process.Pid}, p.listChildren()...)...)
		<-p.ended
	}
}

func sendSignal(s syscall.Signal, pids ...int) {
	for _, pid := range pids {
		_ = syscall.Kill(pid, s) // it may have ended
	}
}

func await(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(rig.Scale(3 * time.Minute)); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}
