package runbooktest

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest/load"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/lists"
)

var members = []string{"demo-etcd-1", "demo-etcd-2", "demo-etcd-3"}

const spare = "demo-etcd-4"

// site is a sandbox and its operator.
type site struct {
	t          *testing.T
	box        *sandbox.Sandbox
	dir        string // with the runbook and the state directory
	control    string
	transcript strings.Builder
}

// exit is the end of one command.
type exit struct {
	code   int
	output string
}

const (
	killedCode  = -1
	refusedCode = 3
)

func newSite(t *testing.T) *site {
	program := programtest.Program(t)
	s := &site{t: t, dir: t.TempDir(), control: t.TempDir()}
	defer rig.SetUp(t)()
	var err error
	s.box, err = sandbox.Up(t.Context(), sandbox.Options{Dir: filepath.Join(t.TempDir(), "box"), Members: len(members), Spares: 1, Exe: program})
	must(t, err)
	t.Cleanup(func() { must(t, s.box.Down(context.Background(), false)) })
	return s
}

func (s *site) install(book runbook) {
	for _, name := range slices.Sorted(maps.Keys(book.files)) {
		must(s.t, os.WriteFile(filepath.Join(s.dir, name), []byte(book.files[name]), 0o600))
		fmt.Fprintf(&s.transcript, "-- %s --\n%s", name, book.files[name])
	}
	fmt.Fprintf(&s.transcript, "-- commands --\n# wrecked: %q\n", book.wrecked)
}

func (s *site) command(args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(s.t.Context(), rig.Scale(3*time.Minute))
	s.t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, s.box.Program(), args...)
	cmd.Dir = s.dir
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "TMPDIR=" + os.TempDir(), "HOME=" + s.dir, "XDG_STATE_HOME=" + s.dir,
		"ETCDPLAY_PROGRESS=off", "ETCDPLAY_INVENTORY=" + s.box.Inventory(),
	}
	fmt.Fprintf(&s.transcript, "$ etcdplay %s\n", strings.Join(args, " "))
	return cmd
}

func (s *site) etcdplay(args ...string) exit {
	cmd := s.command(args...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		s.t.Fatal(err)
	}
	fmt.Fprintf(&s.transcript, "%s[%s]\n", out, cmd.ProcessState)
	return exit{cmd.ProcessState.ExitCode(), string(out)}
}

// runUntil runs the runbook. Unless killAt is zero, it kills the run after that share of its tasks has begun or ended.
func (s *site) runUntil(killAt float64) exit {
	if killAt == 0 {
		return s.etcdplay("run", "runbook.hcl", "--yes")
	}
	cmd := s.command("run", "runbook.hcl", "--yes", "--json")
	out, err := cmd.StdoutPipe()
	must(s.t, err)
	must(s.t, cmd.Start())
	planned, seen := 0, 0
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		switch line := lines.Text(); {
		case strings.Contains(line, `"type":"task_planned"`) && !strings.Contains(line, `"place":"rescue"`):
			planned++
		case strings.Contains(line, `"type":"diagnostic"`):
			fmt.Fprintln(&s.transcript, line)
		case strings.Contains(line, `"type":"task_start"`), strings.Contains(line, `"type":"task_end"`):
			seen++
			fmt.Fprintf(&s.transcript, "%.200s\n", line)
		}
		if seen > 0 && float64(seen) >= 2*killAt*float64(planned) {
			_ = cmd.Process.Kill() // it may have ended
			break
		}
	}
	_ = cmd.Wait() // the exit code says it
	fmt.Fprintf(&s.transcript, "[%s]\n", cmd.ProcessState)
	if seen == 0 {
		s.t.Fatal("the run has begun no task")
	}
	if cmd.ProcessState.Success() {
		return exit{}
	}
	return exit{code: killedCode} // or a check has failed first, and the operator has not seen the advice either
}

var (
	lastCommand = regexp.MustCompile(`\n +etcdplay (resume|abort) (\S+)\n$`)
	rescueTask  = regexp.MustCompile(`task\.(stop_new|undo_add)_`)
)

// readAdvice returns the command in the last line of an output.
func (s *site) readAdvice(end exit) []string {
	words := lastCommand.FindStringSubmatch(end.output)
	if words == nil {
		s.t.Fatalf("exit code %d, and the last line is no command that leads on", end.code)
	}
	return words[1:]
}

// hasRescued reports whether a command has come to a rescue, or has finished one.
func (s *site) hasRescued(end exit) bool {
	_, run, _ := strings.Cut(end.output, "\nRun ")
	return rescueTask.MatchString(run)
}

// member is a voter that serves.
type member struct {
	id      uint64
	process string
}

func (s *site) configure(h sandbox.Host) clientv3.Config {
	config, err := programtest.ClientConfig(s.box, []string{h.ClientURL()})
	must(s.t, err)
	return config
}

// ask calls question with a client of the host, unless no etcd runs there.
func (s *site) ask(h sandbox.Host, question func(ctx context.Context, c *clientv3.Client, process string)) {
	ctx, cancel := context.WithTimeout(s.t.Context(), rig.Scale(10*time.Second))
	defer cancel()
	host, err := s.box.Host(ctx, h.Name)
	must(s.t, err)
	unit, err := host.Unit(ctx, s.box.Unit())
	must(s.t, err)
	if unit.ActiveState != "active" {
		return
	}
	c, err := clientv3.New(s.configure(h))
	must(s.t, err)
	defer c.Close()
	question(ctx, c, unit.InvocationID)
}

// listServing returns the voters that answer a linearizable read, by host.
func (s *site) listServing() map[string]member {
	serving := map[string]member{}
	for _, h := range s.box.Hosts() {
		s.ask(h, func(ctx context.Context, c *clientv3.Client, process string) {
			if status, err := c.Status(ctx, h.ClientURL()); err != nil || status.IsLearner {
				return
			}
			for ctx.Err() == nil { // there may be an election
				if r, err := c.Get(ctx, "probe"); err == nil {
					serving[h.Name] = member{r.Header.MemberId, process}
					return
				}
			}
		})
	}
	return serving
}

func (s *site) countMembers() (count int) {
	for _, h := range s.box.Hosts() {
		s.ask(h, func(ctx context.Context, c *clientv3.Client, _ string) {
			if list, err := c.MemberList(ctx); err == nil {
				count = len(list.Members)
			}
		})
	}
	return count
}

// startClients writes to the cluster. The function that it returns checks that no accepted write is lost.
func (s *site) startClients() (stop func()) {
	clients, err := load.Start(lists.Map(s.box.Hosts(), s.configure)...)
	must(s.t, err)
	clients.MayBeRefused = true
	s.t.Cleanup(func() { _, _ = clients.Stop() }) // after another failure
	return func() {
		if _, err := clients.Stop(); err != nil {
			s.t.Error(err)
		}
	}
}
