package play_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/play"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks"
)

func TestMain(m *testing.M) {
	play.ServeHost()
	os.Exit(programtest.Run(m))
}

// look needs no cluster.
var look = play.Request{Playbook: "testdata/look.hcl", Inventory: "testdata/inventory.hcl", Vars: []string{"path=/etc"}}

func TestTakenName(t *testing.T) {
	_, err := play.Open(play.Config{StateDir: t.TempDir(), Types: []*engine.Type{tasks.Find("remove")}}, look)
	wantError(t, err, runs.ExitInput, "two task types called remove")
}

func TestPlanRunsOnce(t *testing.T) {
	op, plan := planned(t)(play.Open(config(t), look))
	other, _ := planned(t)(play.Open(config(t), look))
	_, err := other.Run(t.Context(), plan)
	wantError(t, err, runs.ExitFailed, "belongs to another one")
	_, err = op.Run(t.Context(), plan)
	must(t, err)
	_, err = op.Run(t.Context(), plan)
	wantError(t, err, runs.ExitFailed, "was run already")
	_, err = op.Plan(t.Context())
	wantError(t, err, runs.ExitFailed, "planned or closed already")
}

func TestStopBeforeRun(t *testing.T) {
	c := config(t)
	op, plan := planned(t)(play.Open(c, look))
	op.Stop()
	_, err := op.Run(t.Context(), plan)
	wantError(t, err, runs.ExitInterrupted, "interrupted")
	if all, err := runs.Runs(c.StateDir); err != nil || len(all) > 0 {
		t.Errorf("got %d runs, %v; want none", len(all), err)
	}
}

func TestDryRun(t *testing.T) {
	req := look
	req.DryRun = true
	wantError(t, run(t)(play.Open(config(t), req)), runs.ExitFailed, "for a plan only")
}

// TestGuarantees runs playbooks on one sandbox, whose host is cleared between the tests.
func TestGuarantees(t *testing.T) {
	conntest.SkipSlow(t, "starts etcd")
	b := box{program: programtest.Program(t), dir: filepath.Join(t.TempDir(), "box"), state: t.TempDir()}
	t.Cleanup(func() { b.etcdplay(t, "sandbox", "down", "--dir", b.dir) })
	b.etcdplay(t, "sandbox", "up", "--dir", b.dir, "--members", "1", "--spares", "0")
	for name, test := range map[string]func(*testing.T){
		"approvals": b.approvals, "lease": b.lease, "secrets": b.secrets, "resume": b.resume,
		"abort": b.abort, "other folder": b.otherFolder, "new context": b.newContext,
	} {
		for _, name := range []string{"pin", "ready", "first", "second"} {
			must(t, os.RemoveAll(b.etc(name)))
		}
		t.Run(name, test)
	}
}

func (b box) approvals(t *testing.T) {
	dir := t.TempDir()
	key, saved := filepath.Join(dir, "alice"), filepath.Join(dir, "plan.json")
	must(t, exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key).Run())
	write(t, filepath.Join(dir, "approvers"), "alice@example.com "+read(t, key+".pub"))
	c, req := config(t), b.request("ask")
	rule := fmt.Sprintf("\napproval {\n  required = 1\n  allowed_signers = %q\n}\n", filepath.Join(dir, "approvers"))
	strict := filepath.Join(b.dir, "strict.hcl")
	write(t, strict, read(t, req.Inventory)+rule)
	req.Inventory, req.Yes = strict, true

	op, plan := planned(t)(play.Open(c, req))
	must(t, plan.Save(saved))
	_, err := op.Run(t.Context(), plan)
	wantError(t, err, runs.ExitRefused, "approv")
	wantError(t, run(t)(play.Open(c, play.Request{Playbook: saved, Yes: true})), runs.ExitRefused, "approv")
	b.wantFile(t, "first", false)

	b.etcdplay(t, "approve", saved, "--key", key, "--yes")
	must(t, run(t)(play.Open(c, play.Request{Playbook: saved, Yes: true})))
	b.wantFile(t, "second", true)
}

// lease starts a second operation while the first waits for its answer.
func (b box) lease(t *testing.T) {
	write(t, b.etc("ready"), "")
	op, plan := planned(t)(play.Open(config(t), b.request("work")))
	var second error
	c := config(t)
	c.Ask = func(ctx context.Context, _ runs.Question) (string, error) {
		_, second = op.Run(ctx, plan)
		return "yes", nil
	}
	must(t, run(t)(play.Open(c, b.request("ask"))))
	wantError(t, second, runs.ExitLocked, "")
	b.wantFile(t, "pin", false)
	must(t, run(t)(play.Open(config(t), b.request("work"))))
}

func (b box) secrets(t *testing.T) {
	const secret = "Zq9-the-pin"
	var mu sync.Mutex
	var seen strings.Builder
	see := func(v any) {
		mu.Lock()
		defer mu.Unlock()
		fmt.Fprintf(&seen, "%+v\n", v)
	}
	c, req := config(t), b.request("work")
	c.Warn = func(text string) { see(text) }
	c.Event = func(ev runs.Event) {
		for _, part := range []any{ev, ev.Entry, ev.Failure, []engine.Diagnostic(ev.Diagnostics)} {
			see(part)
		}
	}
	req.Vars = []string{"pin=" + secret}
	op, plan := planned(t)(play.Open(c, req))
	see(plan)
	must(t, plan.Save(filepath.Join(c.StateDir, "plan.json")))
	_, err := op.Run(t.Context(), plan)
	wantError(t, err, runs.ExitFailed, "login with")
	see(err)

	write(t, b.etc("ready"), "")
	op, plan = planned(t)(play.OpenResume(c, op.ID(), play.Request{Vars: req.Vars, Yes: true}))
	see(plan)
	result, err := op.Run(t.Context(), plan)
	must(t, err)
	if !result.Outputs["pin"].HasMark(engine.Sensitive) || read(t, b.etc("pin")) != secret+"\n" {
		t.Error("the output is not sensitive, or the host has not got the secret")
	}
	must(t, filepath.WalkDir(c.StateDir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			see(read(t, path))
		}
		return err
	}))
	for line := range strings.Lines(seen.String()) {
		if strings.Contains(line, secret) {
			t.Errorf("the secret is in %s", line)
		}
	}
}

func (b box) resume(t *testing.T) {
	c, id := b.failedRun(t)
	write(t, b.etc("ready"), "")
	must(t, run(t)(play.OpenResume(c, id, play.Request{Yes: true})))
	if _, err := play.OpenResume(c, id, play.Request{}); !errors.Is(err, play.ErrDone) || play.ExitCode(err) != runs.ExitOK {
		t.Errorf("to resume it again gives %v, want ErrDone", err)
	}
}

func (b box) abort(t *testing.T) {
	c, id := b.failedRun(t)
	must(t, run(t)(play.OpenAbort(c, id, play.Request{})))
	_, err := play.OpenResume(c, id, play.Request{})
	wantError(t, err, runs.ExitInput, "was closed")
}

func (b box) otherFolder(t *testing.T) {
	c, id := b.failedRun(t)
	saved := filepath.Join(t.TempDir(), "plan.json")
	_, plan := planned(t)(play.Open(c, b.request("work")))
	must(t, plan.Save(saved))
	elsewhere := t.TempDir()
	t.Chdir(elsewhere)
	_, err := play.OpenResume(c, id, play.Request{})
	wantError(t, err, runs.ExitInput, "start this program there")
	_, err = play.Open(c, play.Request{Playbook: saved})
	wantError(t, err, runs.ExitInput, "start this program there")
	if now, _ := os.Getwd(); now != elsewhere {
		t.Errorf("the working folder is now %s", now)
	}
}

// newContext holds that the connections of a plan do not end with its context.
func (b box) newContext(t *testing.T) {
	write(t, b.etc("ready"), "")
	op, err := play.Open(config(t), b.request("work"))
	must(t, err)
	defer op.Close()
	ctx, cancel := context.WithCancel(t.Context())
	plan, err := op.Plan(ctx)
	cancel()
	must(t, err)
	_, err = op.Run(t.Context(), plan)
	must(t, err)
	b.wantFile(t, "pin", true)
}

// box is a sandbox with one member.
type box struct{ program, dir, state string }

func (b box) etcdplay(t *testing.T, args ...string) {
	t.Helper()
	cmd := exec.Command(b.program, args...)
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+b.state)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("etcdplay %q: %v\n%s", args, err, out)
	}
}

func (b box) request(playbook string) play.Request {
	return play.Request{Playbook: "testdata/" + playbook + ".hcl", Inventory: filepath.Join(b.dir, "inventory.hcl")}
}

// etc returns the path of a file in the host's /etc.
func (b box) etc(name string) string { return filepath.Join(b.dir, "hosts/demo-etcd-1/etc", name) }

func (b box) wantFile(t *testing.T, name string, want bool) {
	t.Helper()
	if _, err := os.Stat(b.etc(name)); (err == nil) != want {
		t.Errorf("the host has /etc/%s: %t, want %t", name, err == nil, want)
	}
}

// failedRun leaves a run whose second task has failed, and returns its ID.
func (b box) failedRun(t *testing.T) (play.Config, string) {
	t.Helper()
	c := config(t)
	op, plan := planned(t)(play.Open(c, b.request("work")))
	_, err := op.Run(t.Context(), plan)
	wantError(t, err, runs.ExitFailed, "login")
	return c, op.ID()
}

func config(t *testing.T) play.Config { return play.Config{StateDir: t.TempDir()} }

// planned returns a function that takes the results of Open, and plans.
func planned(t *testing.T) func(*play.Operation, error) (*play.Operation, *play.Plan) {
	return func(op *play.Operation, err error) (*play.Operation, *play.Plan) {
		t.Helper()
		must(t, err)
		t.Cleanup(op.Close)
		plan, err := op.Plan(t.Context())
		must(t, err)
		return op, plan
	}
}

// run is like planned, and returns the error of Run.
func run(t *testing.T) func(*play.Operation, error) error {
	return func(op *play.Operation, err error) error {
		t.Helper()
		op, plan := planned(t)(op, err)
		_, err = op.Run(t.Context(), plan)
		return err
	}
}

func wantError(t *testing.T, err error, code int, text string) {
	t.Helper()
	if err == nil || play.ExitCode(err) != code || !strings.Contains(strings.Join(strings.Fields(err.Error()), " "), text) {
		t.Fatalf("got exit code %d and %v, want %d and %q", play.ExitCode(err), err, code, text)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	return string(data)
}

func write(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.WriteFile(path, []byte(text), 0o644))
}
