package fleettest

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"go.temporal.io/sdk/client"

	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// work is a playbook for simulated clusters, with files in the folder %s. It writes what it does to CLUSTER.log,
// waits while CLUSTER.hold exists, and fails if CLUSTER.bad does.
const work = `
playbook "work" { language = 1 }
locals { file = "%s/${cluster.name}" }
task "exec" "first" {
  on    = localhost
  shell = "echo first >>${shellquote(local.file)}.log; while [ -e ${shellquote(local.file)}.hold ]; do sleep 0.1; done"
}
task "exec" "second" {
  on    = localhost
  shell = "echo second >>${shellquote(local.file)}.log; [ ! -e ${shellquote(local.file)}.bad ]"
}
`

func newSimulation(t *testing.T, server *temporal, clusters int) *site {
	s := newSite(t, server)
	s.simulate(clusters)
	s.writeFile("work.hcl", fmt.Sprintf(work, s.out))
	return s
}

// mark creates a file of the playbook, and returns the function that removes it.
func (s *site) mark(name string) (remove func()) {
	s.writeFile(filepath.Join(s.out, name), "")
	return func() { must(s, os.Remove(filepath.Join(s.out, name))) }
}

func (s *site) readLog(cluster int) string {
	return strings.Join(strings.Fields(readText(fmt.Sprintf("%s/c%d.log", s.out, cluster))), " ")
}

func (s *site) awaitLog(cluster int) {
	s.Helper()
	await(s, "the first task", func() bool { return s.readLog(cluster) != "" })
}

func (s *site) awaitStatus(id, text string) {
	s.Helper()
	await(s, text, func() bool { return strings.Contains(s.run(0, "", "fleet", "status", id), text) })
}

// wantLogs compares what was done on the first clusters.
func (s *site) wantLogs(want ...string) {
	s.Helper()
	for i := range want {
		if got := s.readLog(i + 1); got != want[i] {
			s.Errorf("c%d: got the tasks %q, want %q", i+1, got, want[i])
		}
	}
}

const once = "first second"

func TestWorkers(t *testing.T) {
	t.Parallel()
	onStores(t, "waves", func(t *testing.T, store string) { testWaves(t, startTemporal(t, store, shortHistories)) })
	for name, test := range map[string]func(*testing.T, *temporal){
		"queued clusters": testQueued, "stop and abort": testStop, "unknown effect": testUnknownEffect,
		"schedule": testSchedule, "secrets": testSecrets, "gate": testGate, "approved": testApproved,
	} {
		onStores(t, name, func(t *testing.T, store string) { test(t, startTemporal(t, store)) })
	}
}

// testWaves runs in the namespace whose workflows soon need a new history.
func testWaves(t *testing.T, server *temporal) {
	s := newSimulation(t, server, 7)
	s.flags = append(s.flags, "--namespace", "short")
	mend := s.mark("c4.bad")
	s.writeFile("texts/done.tmpl", "${name} is done")
	s.writeFile("site.hcl", `playbook "site" { language = 1 }
task "playbook" "work" { source = "work.hcl" }
output "done" { value = templatefile("texts/done.tmpl", { name = cluster.name }) }`)
	s.writeFile("hook.hcl", fmt.Sprintf(`playbook "hook" { language = 1 }
task "exec" "note" {
  on    = localhost
  shell = "echo ${shellquote(cluster.name)} >>%s/hooks.log"
}`, s.out))
	s.appendFile("inventory.hcl", `playbooks { defrag = "site.hcl" }
hook "run" "note" {
  before {
    task "playbook" "note" { source = "hook.hcl" }
  }
}
`)
	id := s.begin(0, "No worker takes work", "defrag", "--waves", "2,1,2", "--pause")
	s.run(0, "7 waiting", "fleet", "status", id)
	a := s.startWorker("a", nil)
	s.run(runs.ExitPaused, "1 ok, 6 waiting", "fleet", "status", id, "--watch")
	s.run(runs.ExitFailed, `(?s)3 ok, 1 failed, 3 waiting.*c4: .*task.second`, "fleet", "resume", id, "--wait")
	s.wantLogs(once, once, once, once, "", "", "")
	failed := s.readClusters(id)[3]
	a.machine.run(runs.ExitRefused, id, "resume", failed.Run, "--yes")

	// Another worker and another operator go on, and neither has the files.
	sendSignal(syscall.SIGTERM, a.Process.Pid)
	await(t, "the worker's end", a.hasEnded)
	mend()
	must(t, os.RemoveAll(s.dir))
	s.dir = t.TempDir()
	s.startWorker("b", nil)
	s.run(0, `(?s)those\s+that\s+were\s+sent.*7 ok`, "fleet", "resume", "--wait")
	s.wantLogs(once, once, once, once+" second", once, once, once)
	if got := s.readClusters(id)[3]; got.Run != failed.Run || got.Worker != "b" {
		t.Errorf("got %+v, want run %s on b", got, failed.Run)
	}
	if got := slices.Compact(slices.Sorted(strings.FieldsSeq(readText(s.out + "/hooks.log")))); len(got) != 7 {
		t.Errorf("the hook has run on %v, want all clusters", got)
	}
	await(t, "the list", func() bool { return strings.Contains(s.run(0, id, "fleet", "list"), "7 ok") })

	page, err := http.Get(fmt.Sprint("http://", server.host, ":", server.port+1000, "/api/v1/namespaces/short/workflows"))
	must(t, err)
	defer page.Body.Close()
	text, err := io.ReadAll(page.Body)
	for _, want := range []string{"etcdplay-fleet-" + id, "etcdplay-cluster-c4", "STATUS_FAILED", "CONTINUED_AS_NEW"} {
		if !strings.Contains(string(text), want) {
			t.Errorf("the web interface lacks %s: %v", want, err)
		}
	}
}

// Clusters that wait for a free worker are not begun after a stop.
func testQueued(t *testing.T, server *temporal) {
	s := newSimulation(t, server, 2)
	releases := []func(){s.mark("c1.hold"), s.mark("c2.hold")}
	s.startWorker("a", nil, "--parallel", "1")
	id := s.begin(0, "", "work.hcl", "--canary", "0", "--waves", "2")
	await(t, "a task", func() bool { return s.readLog(1)+s.readLog(2) != "" })
	s.run(0, "no further cluster", "fleet", "stop", id)
	await(t, "the stop", func() bool { return !strings.Contains(s.run(0, "", "fleet", "status", id), "To stop it") })
	for _, release := range releases {
		release()
	}
	s.run(runs.ExitInterrupted, `(?s)stopped.*1 ok, 1 waiting`, "fleet", "status", id, "--watch")
	must(t, dial(t, server).SignalWorkflow(t.Context(), "etcdplay-fleet-"+id, "", "resume", nil)) // as in the web interface
	s.awaitStatus(id, "2 ok")
	s.wantLogs(once, once)
}

func testStop(t *testing.T, server *temporal) {
	s := newSimulation(t, server, 3)
	release := s.mark("c1.hold")
	s.mark("c2.bad")
	a := s.startWorker("a", nil)
	id := s.begin(0, "", "work.hcl")
	s.awaitLog(1)
	s.run(0, `c1 +running .* a +task.first`, "fleet", "status", id)
	s.run(runs.ExitLocked, "is running", "fleet", "resume", id)
	other := s.begin(runs.ExitFailed, "another fleet run is working", "work.hcl", "--wait")
	must(t, dial(t, server).CancelWorkflow(t.Context(), "etcdplay-fleet-"+other, ""))
	s.awaitStatus(other, "aborted")

	// A worker that is told to stop finishes its run.
	sendSignal(syscall.SIGTERM, a.Process.Pid)
	a.awaitOutput(t, "stopping")
	release()
	await(t, "the worker's end", a.hasEnded)
	b := s.startWorker("b", nil)
	s.run(runs.ExitFailed, `c1 +ok .* a `, "fleet", "status", id, "--watch")
	s.run(runs.ExitFailed, "1 failed", "fleet", "resume", id, "--anew", "c2", "--wait")
	s.run(0, `(?s)aborted.*1 ok, 2 skipped`, "fleet", "abort", id, "--wait")
	b.machine.run(0, "aborted", "status", s.readClusters(id)[1].Run)
	s.wantLogs(once, once+" "+once, "")
}

// No worker repeats a command that may have run.
func testUnknownEffect(t *testing.T, server *temporal) {
	s := newSimulation(t, server, 2)
	release := s.mark("c1.hold")
	a := s.startWorker("a", nil)
	id := s.begin(0, "", "work.hcl")
	s.awaitLog(1)
	a.kill()
	release()
	s.startWorker("b", nil)
	s.run(runs.ExitFailed, `(?s)exit code 5.*--repeat`, "fleet", "status", id, "--watch")
	s.wantLogs("first", "")
	s.run(0, "2 ok", "fleet", "resume", id, "--repeat", "--wait")
	s.wantLogs("first "+once, once)
}

func testSchedule(t *testing.T, server *temporal) {
	s := newSimulation(t, server, 1)
	s.mark("c1.bad")
	a := s.startWorker("a", nil)
	command := []string{"fleet", "run", "work.hcl", "--yes", "--cron"}
	out := s.run(0, `\*-01-01 02:30:00 UTC and Sun `, append(slices.Clone(command), "30 2 1 1 7")...)
	s.run(0, "Schedule", append(slices.Clone(command), "* * * * *")...)

	_, name, _ := strings.Cut(out, "Schedule ")
	schedule := dial(t, server).ScheduleClient().GetHandle(t.Context(), strings.Fields(name)[0])
	if about, err := schedule.Describe(t.Context()); err != nil || about.Info.NextActionTimes[1].Sub(about.Info.NextActionTimes[0]).Minutes() != 1 {
		t.Fatalf("got the schedule %+v, %v; want one for every minute", about, err)
	}

	// A time has come while the schedule was still on the queue of an earlier release, which has no workers.
	must(t, schedule.Update(t.Context(), client.ScheduleUpdateOptions{DoUpdate: func(in client.ScheduleUpdateInput) (*client.ScheduleUpdate, error) {
		in.Description.Schedule.Action.(*client.ScheduleWorkflowAction).TaskQueue = "earlier"
		return &client.ScheduleUpdate{Schedule: &in.Description.Schedule}, nil
	}}))
	await(t, "a workflow without a worker", func() bool {
		triggerSchedule(t, schedule)
		about, err := schedule.Describe(t.Context())
		must(t, err)
		return slices.ContainsFunc(about.Info.RunningWorkflows, func(w client.ScheduleWorkflowExecution) bool {
			started, err := dial(t, server).DescribeWorkflowExecution(t.Context(), w.WorkflowID, "")
			return err == nil && started.WorkflowExecutionInfo.TaskQueue == "earlier"
		})
	})
	await(t, "a warning", func() bool {
		return strings.Contains(strings.Join(strings.Fields(s.run(0, "", "fleet", "list")), " "), "No worker takes work from earlier")
	})
	list := s.command("schedule")
	list.Env = append(list.Env, "ETCDPLAY_TEMPORAL="+server.address())
	if out, _ := list.CombinedOutput(); !regexp.MustCompile(regexp.QuoteMeta(schedule.GetID()) + ` .* earlier\n`).Match(out) { // this machine may have no systemd
		t.Errorf("schedule does not list it:\n%s", out)
	}
	before := strings.Count(s.readLog(1), once)
	s.run(0, "Schedule", append(slices.Clone(command), "* * * * *")...)

	// That one does not hold up the next, and neither does one that has failed.
	for i := before + 1; i <= before+2; i++ {
		await(t, "a scheduled run", func() bool {
			triggerSchedule(t, schedule)
			return strings.Count(s.readLog(1), once) >= i
		})
	}
	s.run(0, "is removed", append(slices.Clone(command), "off")...)
	sendSignal(syscall.SIGTERM, a.Process.Pid)
	await(t, "the worker's end", a.hasEnded)
	s.run(runs.ExitInput, `no\s+schedule`, append(command, "off")...)
}

// A worker may die after its run has failed, and before it has said so. The next one only reports that.
func TestFailureStays(t *testing.T) {
	t.Parallel()
	s := newSimulation(t, nil, 1)
	s.mark("c1.bad")
	runner := &fleet.Runner{
		Program: programtest.Program(t), StateDir: filepath.Join(s.out, "etcdplay"), Env: append(s.env, "XDG_STATE_HOME="+s.out),
	}
	job := fleet.Job{Spec: fleet.Spec{ID: "f", Playbook: "work.hcl", Inventory: "inventory.hcl"}, Cluster: "c1", Files: fleet.Files{}}
	for _, name := range []string{"work.hcl", "inventory.hcl"} {
		job.Files[name] = []byte(readText(filepath.Join(s.dir, name)))
	}
	if o := runner.Run(t.Context(), job, fleet.Keeper{}); o.Exit != runs.ExitRefused {
		t.Errorf("with another release: got %+v", o)
	}
	runner.Release = strings.TrimSuffix(strings.Fields(s.run(0, "", "version"))[1], ",")
	for range 2 {
		o := runner.Run(t.Context(), job, fleet.Keeper{})
		if s.wantLogs(once); o.State != fleet.Failed || !strings.HasPrefix(o.Note, "task.second") {
			t.Errorf("got %+v, want the failure of task.second", o)
		}
		job.Run, job.IsTakenOver = o.Run, true
	}
}
