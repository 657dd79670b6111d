package runs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/world"
)

// The tests of hooks are written in steps, such as "drain a" or "stop a". Each is a task that appends itself
// to the site's log. A member serves unless the log has stopped it.

// allSteps is the log of rolling, if nothing goes wrong.
const allSteps = "silence, drain a, restart a, enable a, drain b, stop b, start b, enable b, unsilence ok"

func (b *bench) log() string { return strings.Join(b.site.lines("log"), ", ") }

// step returns a task for a step. The site's before and after get the step as their key.
func (b *bench) step(step string) *engine.Task {
	verb, _, _ := strings.Cut(step, " ")
	return task(b.stepType(verb, nil), verb, map[string]engine.Expr{"key": str(step), "value": str("v")})
}

// stepType returns the type for the steps with a verb. observed, unless it is nil, is called at each look.
func (b *bench) stepType(verb string, observed func()) *engine.Type {
	return b.site.addType(func(s *engine.Spec[addArgs, addState, addResults]) {
		observe, apply := s.Observe, s.Apply
		s.Observe = func(ctx context.Context, l engine.Look, a addArgs) (addState, error) {
			if observed != nil {
				observed()
			}
			return observe(ctx, l, a)
		}
		s.Apply = func(ctx context.Context, h engine.Hands, a addArgs, st addState) (addResults, error) {
			r, err := apply(ctx, h, a, st)
			if len(b.site.lines(a.Key)) > st.Lines {
				b.site.add("log", a.Key)
			}
			return r, err
		}
		if state := map[string]string{"stop": "stopped", "start": "started", "restart": "restarted"}[verb]; state != "" {
			s.Surveyed = true
			s.Guard = func(string, addArgs, addState, *world.World) world.Verdict {
				return world.Verdict{Stops: verb != "start"}
			}
			s.Advance = func(host, _ string, _ addArgs, _ addResults, w *world.World) { w.SetUnit(host, "", state) }
		}
	})
}

// hooked returns a program of steps on members, with a hook of each kind.
func (b *bench) hooked(steps ...string) *engine.Program {
	b.env.Survey = func(context.Context, engine.Look, []string) world.Cluster {
		c := village(3)
		for _, step := range b.site.lines("log") {
			switch verb, host, _ := strings.Cut(step, " "); verb {
			case "stop":
				c.OnHost(host).Health = world.Unhealthy
			case "start", "restart":
				c.OnHost(host).Health = world.Healthy
			}
		}
		return c
	}
	phase := &engine.Phase{Name: "all"}
	for _, step := range steps {
		t := b.step(step)
		t.On = onHost(strings.Fields(step)[1])
		phase.Tasks = append(phase.Tasks, t)
	}
	pair := func(before, after string) *engine.Program {
		return b.program(&engine.Phase{Tasks: []*engine.Task{b.step(before)}}, &engine.Phase{Tasks: []*engine.Task{b.step(after)}})
	}
	p := b.program(phase)
	p.Cluster.Endpoints = []string{"http://127.0.0.1:2379"}
	p.Hooks = []*engine.Hook{
		{Name: "balancer", Kind: engine.MemberHook, Bind: func(host string, _ cty.Value) (*engine.Program, engine.Diagnostics) {
			return pair("drain "+host, "enable "+host), nil
		}},
		{Name: "alerts", Kind: engine.RunHook, Bind: func(_ string, status cty.Value) (*engine.Program, engine.Diagnostics) {
			if !status.IsKnown() {
				return pair("silence", "unsilence"), nil
			}
			return pair("silence", "unsilence "+status.AsString()), nil
		}},
	}
	return p
}

// rolling interrupts one member within a task, and another from one task to the next.
func (b *bench) rolling() *engine.Program { return b.hooked("restart a", "stop b", "start b") }

func (b *bench) abort(p *engine.Program) Outcome {
	b.t.Helper()
	return Abort(b.t.Context(), p, b.env, b.record(), ResumeOptions{StateDir: b.state})
}

// failStep lets these steps, and no others, fail from now on, without an effect.
func (b *bench) failStep(steps ...string) {
	b.site.before = func(key string) error {
		if slices.Contains(steps, key) {
			return engine.Definite(errors.New("no answer"))
		}
		return nil
	}
}

// checkPairs checks the log after a process that could finish its hooks. Each change is made once and within
// its pairs. Exactly those members are still drained that are down, or are stopping because a killed process
// has begun that. The record names them.
func (b *bench) checkPairs(stopping ...string) {
	b.t.Helper()
	rule := func(holds bool, broken string) {
		b.t.Helper()
		if !holds {
			b.t.Fatalf("%s: %s", broken, b.log())
		}
	}
	silenced, drained, down := false, map[string]bool{}, map[string]bool{}
	for _, step := range b.site.lines("log") {
		switch verb, host, _ := strings.Cut(step, " "); verb {
		case "silence", "unsilence":
			silenced = verb == "silence"
		case "drain":
			drained[host] = true
			rule(len(drained) == 1, "two members are drained")
		case "enable":
			delete(drained, host)
			rule(!down[host], host+" is enabled while it is down")
		default:
			down[host] = verb == "stop"
			rule(silenced && drained[host], step+" is outside its pairs")
			rule(len(b.site.lines(step)) == 1, step+" is repeated")
		}
	}
	rule(!silenced, "the alerts stay silenced")
	for _, host := range stopping {
		down[host] = true
		rule(drained[host], host+" is enabled while it may be stopping")
	}
	var left []LeftHook
	for host := range drained {
		rule(down[host], host+" serves, and stays drained")
		left = append(left, LeftHook{Hook: "balancer", Host: host})
	}
	got := b.record().LeftHooks
	rule(slices.Equal(got, left), fmt.Sprintf("the record has %v as unfinished, want %v", got, left))
}

// resumeRolling resumes a run of rolling, which then has to be complete.
func (b *bench) resumeRolling(t *testing.T) {
	t.Helper()
	wantCode(t, b.resume(b.rolling()), ExitOK)
	b.checkPairs()
	want(t, "effects", b.effects("restart a", "stop b", "start b"), "restart a=1 stop b=1 start b=1")
}

// abortRolling aborts a run of rolling, which may begin nothing more.
func (b *bench) abortRolling(t *testing.T) {
	t.Helper()
	steps := []string{"drain a", "restart a", "drain b", "stop b", "start b"}
	before := b.effects(steps...)
	wantCode(t, b.abort(b.rolling()), ExitOK)
	b.checkPairs()
	want(t, "effects", b.effects(steps...), before)
}

func TestHooksSurroundStops(t *testing.T) {
	b := newBench(t)
	wantCode(t, b.run(b.rolling()), ExitOK)
	want(t, "log", b.log(), allSteps)
	b.checkPairs()
}

func TestNoHooksWithoutChange(t *testing.T) {
	b := newBench(t)
	p := b.hooked()
	p.Phases[0].Tasks = []*engine.Task{task(b.site.countType(false), "count", map[string]engine.Expr{"key": str("one")})}
	wantCode(t, b.run(p), ExitOK)
	want(t, "log", b.log(), "")
}

func TestWhichMemberGetsHooks(t *testing.T) {
	p, stops := newBench(t).program(), world.Verdict{Stops: true}
	for name, c := range map[string]struct {
		member world.Member
		want   string
	}{
		"serves":      {world.Member{Host: "a", Health: world.Healthy}, "a"},
		"frozen":      {world.Member{Host: "a", Health: world.Unhealthy, Silent: true}, "a"},
		"cut off":     {world.Member{Host: "a", Health: world.Unhealthy, Standing: world.Leaderless}, "a"},
		"refuses us":  {world.Member{Host: "a", Health: world.Unhealthy, Refused: true}, "a"},
		"new address": {world.Member{Health: world.Healthy}, "a"},
		"down":        {world.Member{Host: "a", Health: world.Unhealthy}, ""},
		"learner":     {world.Member{Host: "a", Health: world.Healthy, Learner: true}, ""},
		"no member":   {world.Member{Host: "b", Health: world.Healthy}, ""},
	} {
		want(t, name, evaluate.FindInterrupted(p, &world.Cluster{Known: true, Members: []world.Member{c.member}}, "a", stops), c.want)
	}
	want(t, "unknown cluster", evaluate.FindInterrupted(p, &world.Cluster{}, "a", stops), "a")
	want(t, "removal", evaluate.FindInterrupted(p, &world.Cluster{}, "", world.Verdict{Interrupts: "b"}), "b")
}

func TestHookFails(t *testing.T) {
	useMemory(t)
	for step, log := range map[string]string{
		"silence":      "unsilence failed",
		"drain a":      "silence, enable a, unsilence failed",
		"restart a":    "silence, drain a, enable a, unsilence failed",
		"enable a":     "silence, drain a, restart a, unsilence failed",
		"drain b":      "silence, drain a, restart a, enable a, enable b, unsilence failed",
		"start b":      "silence, drain a, restart a, enable a, drain b, stop b, unsilence failed",
		"enable b":     "silence, drain a, restart a, enable a, drain b, stop b, start b, unsilence failed",
		"unsilence ok": "silence, drain a, restart a, enable a, drain b, stop b, start b, enable b",
	} {
		resumeAndAbort(t, step, func(t *testing.T, b *bench) {
			b.failStep(step)
			wantCode(t, b.run(b.rolling()), ExitFailed)
			want(t, "log", b.log(), log)
		})
	}
}

// resumeAndAbort has a subtest that resumes the run of rolling that begin leaves, and one that aborts it.
func resumeAndAbort(t *testing.T, name string, begin func(*testing.T, *bench)) {
	for how, end := range map[string]func(*bench, *testing.T){"resume": (*bench).resumeRolling, "abort": (*bench).abortRolling} {
		t.Run(name+"/"+how, func(t *testing.T) {
			b := newBench(t)
			begin(t, b)
			b.site.before, b.site.after = nil, nil
			end(b, t)
		})
	}
}

// After one Ctrl-C only hooks run. After a second one nothing does.
func TestHooksInterrupted(t *testing.T) {
	useMemory(t)
	steps := strings.Split(allSteps, ", ")
	for i, step := range steps {
		resumeAndAbort(t, step+"/once", func(t *testing.T, b *bench) {
			stop := make(chan struct{})
			b.site.before = func(key string) error {
				if key == step {
					close(stop)
				}
				return nil
			}
			p := b.rolling()
			Run(t.Context(), p, b.env, nil, RunOptions{StateDir: b.state, Stop: stop})
			b.checkPairs()
			for _, later := range b.site.lines("log")[i+1:] {
				if !strings.HasPrefix(later, "drain") && !strings.HasPrefix(later, "enable") && !strings.HasPrefix(later, "unsilence") {
					t.Errorf("%s follows the Ctrl-C: %s", later, b.log())
				}
			}
		})
		resumeAndAbort(t, step+"/twice", func(t *testing.T, b *bench) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			b.site.after = func(key string) error {
				if key == step {
					cancel()
				}
				return ctx.Err()
			}
			p := b.rolling()
			o := Run(ctx, p, b.env, nil, RunOptions{StateDir: b.state})
			wantCode(t, o, ExitInterrupted)
			want(t, "log", b.log(), strings.Join(steps[:i+1], ", "))
			if !slices.Contains(o.LeftHooks, LeftHook{Hook: "alerts"}) {
				t.Errorf("got %v as unfinished, want the alerts among them", o.LeftHooks)
			}
		})
	}
}

// A run that has ended still runs the after tasks of a member that has come back since.
func TestHookWaitsForItsMember(t *testing.T) {
	b := newBench(t)
	p := b.hooked("stop a")
	wantCode(t, b.run(p), ExitOK)
	b.checkPairs()
	wantCode(t, b.resume(p), ExitFailed)
	b.site.add("log", "start a")
	wantCode(t, b.resume(p), ExitOK)
	want(t, "log", b.log(), "silence, drain a, stop a, unsilence ok, start a, enable a")
	want(t, "unfinished", fmt.Sprint(b.record().LeftHooks), "[]")
}

// After tasks that have failed may have taken effect, so the next stop needs the before tasks again.
func TestHookBeginsAgain(t *testing.T) {
	b := newBench(t)
	b.site.after = func(key string) error {
		if key == "enable a" && len(b.site.lines(key)) == 1 {
			return engine.Definite(errors.New("no answer"))
		}
		return nil
	}
	wantCode(t, b.run(b.hooked("restart a", "stop a", "start a")), ExitOK)
	want(t, "log", b.log(), "silence, drain a, restart a, enable a, drain a, stop a, start a, enable a, unsilence ok")
}

func TestHookOfParallelRoundFails(t *testing.T) {
	b := newBench(t)
	var looks atomic.Int32
	var begun sync.WaitGroup
	begun.Add(2)
	stopType := b.stepType("stop", func() {
		if looks.Add(1) <= 2 {
			begun.Done()
		}
		begun.Wait()
	})
	key := expr{f: func(s *engine.Scope) cty.Value { return cty.StringVal("stop " + s.Target.GetAttr("name").AsString()) }}
	stop := task(stopType, "stop", map[string]engine.Expr{"key": key, "value": str("v")})
	stop.OnEach, stop.Parallel = hosts("a", "b"), lit(cty.NumberIntVal(2))
	p := b.hooked()
	p.Phases[0].Tasks = []*engine.Task{stop}
	b.failStep("drain b")
	wantCode(t, Run(t.Context(), p, b.env, nil, RunOptions{StateDir: b.state}), ExitFailed)
	want(t, "effects", b.effects("drain a", "stop a", "stop b"), "drain a=1 stop a=0 stop b=0")
	var reported []string
	for _, e := range b.events {
		if e.Kind == TaskEnd && e.Diagnostics.HasErrors() && !IsHook(e.Address) {
			reported = append(reported, e.Address)
		}
	}
	want(t, "rounds with an error", strings.Join(reported, " "), `task.stop["b"]`)
	b.checkPairs()
}
