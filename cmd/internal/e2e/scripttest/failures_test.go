package scripttest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/cmd/internal/scenario"
	"github.com/etcdplay/etcdplay/cmd/internal/scenario/script"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// TestFailures holds that a job that fails leaves a cluster that survives a reboot. Each job gets its bad input,
// and one of its changing tasks fails, in a new cluster; with ETCDPLAY_KILLS=all, each does. All hosts reboot after the run,
// and again after its abort. Every member has to return, unless the run has removed or masked it, and says so.
func TestFailures(t *testing.T) {
	t.Parallel()
	for _, j := range jobs {
		if j.bad+j.spoil != "" {
			t.Run(j.name()+"/input", func(t *testing.T) {
				t.Parallel()
				j.play(t, j.spoil+"\nsurvives '' "+j.run+" "+j.bad, nil)
			})
		}
		t.Run(j.name()+"/tasks", func(t *testing.T) {
			t.Parallel()
			skipSlow(t)
			changes := map[string][]string{}
			if !t.Run("none", func(t *testing.T) { j.play(t, "etcdplay run --yes "+j.run+" "+j.good+"\nchanges", changes) }) {
				return
			}
			tasks := slices.Sorted(maps.Keys(changes))
			for _, n := range sample.Points(t, 1, len(tasks)) {
				rounds := changes[tasks[n-1]]
				address := rounds[sample.Draw(t, tasks[n-1], len(rounds))]
				t.Run(strings.NewReplacer("task.", "", "/", ".").Replace(tasks[n-1]), func(t *testing.T) {
					j.play(t, "survives '"+address+"' "+j.run+" "+j.good, nil)
				})
			}
		})
	}
}

// play runs a script in a new cluster for the job. Its command changes notes the addresses of the tasks that the last
// run has changed something with, by their names.
func (j job) play(t *testing.T, lines string, changes map[string][]string) {
	skipSlow(t)
	programtest.Etcd(t, "3.6")
	p := scriptParams(t)
	p.Files = []string{filepath.Join(t.TempDir(), "job.txtar")}
	if err := os.WriteFile(p.Files[0], []byte(j.script(lines)), 0o600); err != nil {
		t.Fatal(err)
	}
	p.Cmds["survives"] = survives
	p.Cmds["changes"] = func(ts *testscript.TestScript, _ bool, _ []string) {
		for _, task := range lastRun(ts).Tasks {
			// Which member hands over differs from cluster to cluster.
			if name := runs.WithoutKeys(task.Address); task.Changed && task.Type == "etcd_move_leader" {
				changes[name] = []string{name}
			} else if task.Changed && engine.RoleOf(task.Type) == engine.Plain {
				changes[name] = append(changes[name], task.Address)
			}
		}
		if len(changes) == 0 {
			ts.Fatalf("the run has changed nothing")
		}
	}
	runScripts(t, p)
}

// lastRun returns the run whose journal was written last; nil if there is none.
func lastRun(ts *testscript.TestScript) *runs.Record {
	state := filepath.Join(ts.Getenv("XDG_STATE_HOME"), "etcdplay")
	journals, _ := filepath.Glob(state + "/runs/*/journal") // the pattern is right
	if journals == nil {
		return nil
	}
	written := func(file string) time.Time { info, err := os.Stat(file); ts.Check(err); return info.ModTime() }
	last := slices.MaxFunc(journals, func(a, b string) int { return written(a).Compare(written(b)) })
	r, err := runs.OpenRun(state, filepath.Base(filepath.Dir(last)))
	ts.Check(err)
	return r
}

// survives takes the address of the task that fails, or "", and the arguments of etcdplay run.
func survives(ts *testscript.TestScript, _ bool, args []string) {
	box := script.Sandbox(ts)
	rules := scenario.Sandbox(box.Dir)
	if args[0] != "" {
		ts.Setenv(scenario.Variable, box.Dir)
		ts.Check(rules.Update(func(s *scenario.State) { s.Rules = []scenario.Rule{{Kind: scenario.Fail, Pattern: args[0]}} }))
	}
	members := listActive(ts, box)
	failure := ts.Exec("etcdplay", append([]string{"run", "--yes"}, args[1:]...)...)
	said, shown := ts.ReadFile("stderr"), ts.ReadFile("stdout")
	ts.Check(rules.Update(func(s *scenario.State) { s.Rules = nil }))
	if exit, ok := errors.AsType[*exec.ExitError](failure); ok && exit.ExitCode() == 2 || failure == nil && args[0] == "" {
		ts.Fatalf("got %v, want a run that is refused or fails", failure)
	} else if failure == nil {
		ts.Logf("the run has done without %s", args[0])
	}
	members = slices.Compact(slices.Sorted(slices.Values(append(members, listActive(ts, box)...))))
	if failure == nil { // so a member that its plan removes needs no way back
		_, will, _ := strings.Cut(shown, "\n  Will ")
		will, _, _ = strings.Cut(will, "\n  Tolerates ")
		members = slices.DeleteFunc(members, func(name string) bool {
			return strings.Contains(will, "remove member "+name) && !strings.Contains(will, "add member "+name)
		})
	}
	rebootAndAwait(ts, box, members, said)
	if r := lastRun(ts); r != nil && r.State != runs.RunOK {
		_ = ts.Exec("etcdplay", "abort", "--yes", r.Identity.ID) // it may refuse, and name another way
		rebootAndAwait(ts, box, members, said+ts.ReadFile("stderr"))
	}
}

// listActive returns the hosts whose etcd has told systemd that it is ready, for which it needs a quorum.
func listActive(ts *testscript.TestScript, box *sandbox.Sandbox) (names []string) {
	hosts, err := box.List(context.Background())
	ts.Check(err)
	for _, h := range hosts {
		if h.On && h.Unit.ActiveState == "active" {
			names = append(names, h.Name)
		}
	}
	return names
}

// rebootAndAwait reboots the hosts that are on. said is the messages of etcdplay.
func rebootAndAwait(ts *testscript.TestScript, box *sandbox.Sandbox, members []string, said string) {
	ctx := context.Background()
	hosts, err := box.List(ctx)
	ts.Check(err)
	for _, act := range []func(context.Context, string) error{box.StopHost, box.StartHost} {
		for _, h := range hosts {
			if h.On {
				ts.Check(act(ctx, h.Name))
			}
		}
	}
	for end := time.Now().Add(rig.Scale(time.Minute)); ; time.Sleep(300 * time.Millisecond) {
		if missing := findMissing(ts, box, members, said); missing == nil {
			return
		} else if time.Now().After(end) {
			ts.Fatalf("harm, after a reboot of all hosts: %s", strings.Join(missing, "; "))
		}
	}
}

// findMissing says which members have not returned without a reason. Where lost and masked hosts leave no quorum, it
// is enough that etcd waits for its peers.
func findMissing(ts *testscript.TestScript, box *sandbox.Sandbox, members []string, said string) (missing []string) {
	hosts, err := box.List(context.Background())
	ts.Check(err)
	listed, away, all := "", 0, 0
	for _, h := range hosts {
		if listed == "" && h.On && h.Unit.ActiveState == "active" && len(listActive(ts, box)) < len(hosts) {
			listed, _ = script.MembersOf(box, h.ClientURL())
		}
		if !h.On || etcdunit.IsMasked(h.Unit) {
			away++
		}
		if !h.On || slices.Contains(members, h.Name) {
			all++
		}
	}
	for _, h := range hosts {
		switch {
		case !slices.Contains(members, h.Name), h.Unit.ActiveState == "active":
		case etcdunit.IsMasked(h.Unit), listed != "" && !strings.Contains(listed, h.Name+" "):
			if !strings.Contains(said, h.Name) || !strings.Contains(said, "etcdplay ") {
				missing = append(missing, h.Name+" is masked or removed, and no message names it and the way on")
			}
		case 2*away < all || h.Unit.NRestarts > 0 || !isListening(h.PeerURL()):
			missing = append(missing, fmt.Sprintf("etcd on %s is %s (%s)", h.Name, h.Unit.ActiveState, h.Unit.SubState))
		}
	}
	return missing
}

func isListening(url string) bool {
	_, addr, _ := strings.Cut(url, "://")
	c, err := net.DialTimeout("tcp", addr, time.Second)
	return err == nil && c.Close() == nil
}
