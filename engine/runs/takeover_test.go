package runs

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// changeMaskedUnit makes Bob change a unit that this run has masked.
func (m team) changeMaskedUnit(p *engine.Program, masker string) Outcome {
	m.bob.env.MaskedBy = func(context.Context, conn.Reader, string) (string, error) { return masker, nil }
	t := p.Phases[0].Tasks[1]
	t.On = onHost("a")
	t.Type.Args[0].Kind = engine.UnitName
	return m.bob.run(p)
}

func TestTakeover(t *testing.T) {
	const ada = "20261122T095500Z-0001"
	withValue := func(playbook, name string) func(team, *engine.Program) Outcome {
		return func(m team, p *engine.Program) Outcome {
			p.Name = playbook
			p.Inputs = []engine.Input{{Name: name, Value: cty.StringVal(ada), Source: "--var"}}
			return m.bob.run(p)
		}
	}
	for name, c := range map[string]struct {
		run       func(team, *engine.Program) Outcome
		takesOver bool
	}{
		"told to":       {team.takeOver, true},
		"variable run":  {withValue("undo", "run"), true},
		"same job":      {func(m team, _ *engine.Program) Outcome { return m.bob.run(m.bob.job("job")) }, true},
		"its mask":      {func(m team, p *engine.Program) Outcome { return m.changeMaskedUnit(p, ada) }, true},
		"no mask":       {func(m team, p *engine.Program) Outcome { return m.changeMaskedUnit(p, "") }, false},
		"other values":  {withValue("job", "text"), false},
		"unrelated job": {func(m team, p *engine.Program) Outcome { return m.bob.run(p) }, false},
		"no change": {func(m team, p *engine.Program) Outcome {
			p.Phases[0].Tasks = nil
			return m.takeOver(p)
		}, true},
		"no change, while a command runs": {func(m team, p *engine.Program) Outcome {
			p.Phases[0].Tasks = nil
			m.hosts["b"].isBusy = func() bool { return true }
			return m.takeOver(p)
		}, false},
		"variable left_by": {withValue("start", "left_by"), true},
		"a copy of the run was resumed": {func(m team, _ *engine.Program) Outcome {
			m.copyRun()
			return m.bob.resume(m.bob.job("job"))
		}, true},
		"a copy of the run was aborted": {func(m team, _ *engine.Program) Outcome {
			m.copyRun()
			return m.bob.abortLast(m.bob.job("job"))
		}, true},
		"run without a note": {func(m team, p *engine.Program) Outcome {
			clear(m.hosts["a"].notes)
			clear(m.hosts["b"].notes)
			return withValue("undo", "run")(m, p)
		}, true},
		"only a host that has missed it answers": {func(m team, p *engine.Program) Outcome {
			m.bob.site.down["a"] = true
			m.takeOver(p)
			m.bob.site.down["a"] = false
			m.ada.site.down["b"] = true
			m.bob.env.Identity.ID = "20261122T095700Z-0003"
			return Run(m.bob.t.Context(), p, m.bob.env, nil, RunOptions{StateDir: m.bob.state})
		}, true},
	} {
		prepare := func(t *testing.T) (*bench, *engine.Program) {
			m := newTeam(t)
			p := m.ada.job("job")
			m.ada.leaveOpen(p)
			wantCode(t, c.run(m, m.bob.job("other")), ExitOK)
			return m.ada, p
		}
		code, resumed, aborted := ExitOK, "two=1", "undone=1"
		if c.takesOver {
			code, resumed, aborted = ExitRefused, "two=0", "undone=0"
		}
		t.Run(name+"/resume", func(t *testing.T) {
			b, p := prepare(t)
			wantCode(t, b.resume(p), code)
			want(t, "effects", b.effects("two"), resumed)
		})
		t.Run(name+"/abort", func(t *testing.T) {
			b, p := prepare(t)
			wantCode(t, b.abortLast(p), ExitOK)
			want(t, "effects", b.effects("undone"), aborted)
		})
		t.Run(name+"/plan", func(t *testing.T) {
			b, p := prepare(t)
			_, err := PlanResume(t.Context(), p, b.env, b.record(), true)
			isAdvised := FindInterrupted(b.state, "demo") != nil
			if errors.Is(err, ErrDrift) != c.takesOver || isAdvised == c.takesOver {
				t.Errorf("got the error %v; a resume is advised: %t", err, isAdvised)
			}
		})
	}
}

func TestNextRunEndsTheNoteOfADamagedRun(t *testing.T) {
	m := newTeam(t)
	m.ada.leaveOpen(m.ada.job("job"))
	if err := os.Remove(filepath.Join(m.ada.record().Dir, "journal")); err != nil {
		t.Fatal(err)
	}
	_, err := OpenRun(m.ada.state, m.ada.env.Identity.ID)
	damaged, isDamaged := errors.AsType[*DamagedError](err)
	if !isDamaged {
		t.Fatalf("got %v, want a damaged run journal", err)
	}
	if _, err := damaged.CloseRun("ada", time.Now()); err != nil {
		t.Fatal(err)
	}
	want(t, "notes after the abort", m.notes(), "ada unfinished")
	m.ada.env.Identity.ID = "20261122T095700Z-0003"
	wantCode(t, Run(t.Context(), m.ada.job("other"), m.ada.env, nil, RunOptions{StateDir: m.ada.state}), ExitOK)
	want(t, "notes after the next run", m.notes(), "ada ok; ada aborted")
}

func TestTakeoverWaitsForCommand(t *testing.T) {
	m := newTeam(t)
	m.ada.leaveOpen(m.ada.job("job"))
	var seen []string
	m.hosts["b"].isBusy = func() bool {
		seen = append(seen, m.notes()+", "+m.bob.effects("one"))
		return len(seen) < 2
	}
	wantCode(t, m.takeOver(m.bob.job("repair")), ExitOK)
	want(t, "while it waited", strings.Join(seen, "; "), "ada unfinished, one=0; ada unfinished, one=0")
}

func TestTakeoverOfFinishedRun(t *testing.T) {
	m := newTeam(t)
	wantCode(t, m.ada.run(m.ada.job("job")), ExitOK)
	wantCode(t, m.takeOver(m.bob.job("repair")), ExitRefused)
	want(t, "effects", m.bob.effects("one"), "one=0")
}

func TestTakeoverLeavesHooks(t *testing.T) {
	m := newTeam(t)
	b := m.ada
	p := b.hooked("stop a", "start a")
	p.Phases[0].Tasks = []*engine.Task{p.Phases[0].Tasks[0], b.add("one", "one"), p.Phases[0].Tasks[1]}
	p.Phases[0].Rescue = []*engine.Task{b.step("undo a")}
	b.leaveOpen(p)
	wantCode(t, m.takeOver(m.bob.job("repair")), ExitOK)
	wantCode(t, b.resume(p), ExitRefused)
	if advice := ListLeftHooks(b.state, "demo")[0].Advise(); strings.Contains(advice, "resume") {
		t.Errorf("got %q, want only an abort", advice)
	}
	wantCode(t, b.abortLast(p), ExitOK)
	b.site.add("log", "start a")
	wantCode(t, b.resume(p), ExitOK)
	want(t, "steps", b.log(), "silence, drain a, stop a, unsilence aborted, start a, enable a")
}

// copyRun gives Bob a copy of Ada's run directory.
func (m team) copyRun() {
	if out, err := exec.Command("cp", "-a", m.ada.state+"/.", m.bob.state).CombinedOutput(); err != nil {
		m.bob.t.Fatalf("%v: %s", err, out)
	}
	m.bob.site.add("one", "v-one")
}

func TestTakeoverOfCopiedRun(t *testing.T) {
	m := newTeam(t)
	withoutRescue := func(b *bench) *engine.Program {
		p := b.job("job")
		p.Phases[0].Rescue = nil
		return p
	}
	m.ada.leaveOpen(withoutRescue(m.ada))
	m.copyRun()
	m.bob.failStep("two")
	wantCode(t, m.bob.resume(withoutRescue(m.bob)), ExitFailed)
	wantCode(t, m.ada.abortLast(withoutRescue(m.ada)), ExitOK)
	want(t, "notes after the abort of the old copy", m.notes(), "bob unfinished")
	m.ada.env.Identity.ID = "20261122T095700Z-0003"
	wantCode(t, Run(t.Context(), withoutRescue(m.ada), m.ada.env, nil, RunOptions{StateDir: m.ada.state}), ExitOK)
	want(t, "notes", m.notes(), "ada ok; bob taken over by ada")
}

func TestTakeoverResumedTooLate(t *testing.T) {
	m := newTeam(t)
	job, repair := m.ada.job("job"), m.bob.job("repair")
	m.ada.leaveOpen(job)
	repair.Phases[0].Rescue = nil
	repair.Phases[0].Tasks[0].On = onHost("a")
	m.bob.site.down["a"] = true
	m.takeOver(repair)
	m.bob.site.down["a"] = false
	wantCode(t, m.ada.resume(job), ExitOK)
	wantCode(t, m.bob.resume(repair), ExitRefused)
	want(t, "effects", m.bob.effects("one"), "one=0")
	wantCode(t, m.bob.abortLast(repair), ExitOK)
}

func TestTakeoverUnreadable(t *testing.T) {
	m := newTeam(t)
	p := m.ada.job("job")
	m.ada.leaveOpen(p)
	m.hosts["a"].err, m.hosts["b"].err = syscall.EIO, syscall.EACCES
	wantCode(t, m.ada.resume(p), ExitRefused)
	wantCode(t, m.ada.abortLast(p), ExitRefused)
	wantCode(t, m.bob.run(m.bob.job("repair")), ExitOK)
	m.hosts["b"].err = nil
	wantCode(t, m.ada.resume(p), ExitOK)
}
