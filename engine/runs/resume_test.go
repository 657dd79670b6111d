package runs

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/zclconf/go-cty/cty"
)

// failing makes Apply fail for a key, with a known outcome, until it is set to "".
func (b *bench) failing(key *string) {
	b.site.before = func(k string) error {
		if k == *key {
			return engine.Definite(errors.New("no room"))
		}
		return nil
	}
}

// call is a task that calls a playbook with one phase of two tasks per round.
func (b *bench) call(name string, keys ...string) *engine.Task {
	var vs []cty.Value
	for _, k := range keys {
		vs = append(vs, cty.StringVal(k))
	}
	value := expr{f: func(s *engine.Scope) cty.Value {
		return cty.ObjectVal(map[string]cty.Value{"key": s.Each.GetAttr("value")})
	}}
	t := task(callType, name, map[string]engine.Expr{"source": str("inner.hcl"), "with": value})
	t.ForEach = lit(cty.ListVal(vs))
	t.Call = &engine.Call{Source: "inner.hcl", Outputs: map[string]cty.Type{"token": cty.String}, Bind: func(with cty.Value, _ *engine.Scope) (*engine.Program, engine.Diagnostics) {
		key := with.GetAttr("key")
		first := task(b.site.addType(nil), "first", map[string]engine.Expr{"key": lit(key), "value": str("v")})
		second := task(b.site.addType(nil), "second", map[string]engine.Expr{"key": str("sum"), "value": result("first", "token")})
		p := b.program(&engine.Phase{Name: "inner", Tasks: []*engine.Task{first, second}})
		p.Outputs = []*engine.Output{{Name: "token", Value: result("first", "token")}}
		return p, nil
	}}
	return t
}

func TestCalls(t *testing.T) {
	b := newBench(t)
	fail := "c"
	b.failing(&fail)
	after := task(b.site.addType(nil), "after", map[string]engine.Expr{"key": str("end"), "value": expr{
		f: func(s *engine.Scope) cty.Value {
			return s.Tasks["join"].Index(cty.StringVal("c")).GetAttr("token")
		}, tasks: []string{"join"},
	}})
	p := b.program(&engine.Phase{Name: "outer", Tasks: []*engine.Task{b.call("join", "a", "c"), after}})
	plan, err := MakePlan(context.Background(), p, b.env)
	if err != nil || len(plan.Failed) > 0 {
		t.Fatal(err, plan.Failed)
	}
	var names []string
	for _, e := range plan.Entries {
		if e.Kind == TaskEntry {
			names = append(names, e.Address)
		}
	}
	want(t, "planned", strings.Join(names, " "),
		`task.join["a"]/task.first task.join["a"]/task.second task.join["c"]/task.first task.join["c"]/task.second task.after`)
	o := Run(context.Background(), p, b.env, plan, RunOptions{StateDir: b.state})
	wantCode(t, o, ExitFailed)
	want(t, "failure", o.Failure.Address, `task.join["c"]/task.first`)
	fail = ""
	wantCode(t, b.resume(p), ExitOK)
	want(t, "effects", b.effects("a", "c", "sum", "end"), "a=1 c=1 sum=2 end=1")
	want(t, "value", b.site.lines("end")[0], "token of c")
}

func TestVolatileIsReadAgain(t *testing.T) {
	for _, volatile := range []bool{false, true} {
		b := newBench(t)
		fail := "two"
		b.failing(&fail)
		n := task(b.site.countType(volatile), "n", map[string]engine.Expr{"key": str("k")})
		two := task(b.site.addType(nil), "two", map[string]engine.Expr{"key": str("two"), "value": expr{
			f: func(s *engine.Scope) cty.Value {
				return cty.StringVal(s.Tasks["n"].GetAttr("count").AsBigFloat().String())
			}, tasks: []string{"n"},
		}})
		p := b.program(&engine.Phase{Tasks: []*engine.Task{n, two}})
		wantCode(t, Run(context.Background(), p, b.env, nil, RunOptions{StateDir: b.state}), ExitFailed)
		b.site.add("k", "x")
		fail = ""
		wantCode(t, b.resume(p), ExitOK)
		wanted := map[bool]string{false: "0", true: "1"}[volatile]
		if got := b.site.lines("two")[0]; got != wanted {
			t.Errorf("volatile %v: got %s, want %s", volatile, got, wanted)
		}
	}
}

func TestResumeRefusesChanges(t *testing.T) {
	secret := func(v string) engine.Input {
		return engine.Input{Name: "token", Value: cty.StringVal(v).Mark(engine.Sensitive), Source: "--var", Sensitive: true}
	}
	host := func(name, address string) cty.Value {
		return cty.ListVal([]cty.Value{cty.ObjectVal(map[string]cty.Value{
			"name": cty.StringVal(name), "address": cty.StringVal(address), "member": cty.EmptyObjectVal,
		})})
	}
	for _, tc := range []struct {
		name   string
		change func(p *engine.Program)
		accept bool
		code   int
		err    string
	}{
		{"nothing", func(*engine.Program) {}, false, ExitOK, ""},
		{"playbook", func(p *engine.Program) { p.Digest = "d2" }, false, ExitRefused, "the playbook has changed"},
		{"playbook, accepted", func(p *engine.Program) { p.Digest = "d2" }, true, ExitOK, ""},
		{"inventory", func(p *engine.Program) { p.Inventory = "i2" }, false, ExitOK, ""},
		{"inventory, what a finished task has used", func(p *engine.Program) {
			t := p.Phases[0].Tasks[0]
			p.Inventory, t.Args = "i2", testArgs{t.Type.Args, map[string]engine.Expr{"key": str("one"), "value": str("other")}}
		}, true, ExitRefused, "the inventory has changed"},
		{"input", func(p *engine.Program) { p.Inputs[0].Value = cty.StringVal("y") }, true, ExitRefused, "variable who has changed"},
		{"secret", func(p *engine.Program) { p.Inputs[1] = secret("another") }, true, ExitRefused, "variable token has changed"},
		{"address of a host", func(p *engine.Program) { p.Inputs[2].Value = host("a", "10.0.0.2") }, false, ExitOK, ""},
		{"another host", func(p *engine.Program) { p.Inputs[2].Value = host("b", "10.0.0.1") }, true, ExitRefused, "variable new has changed"},
		{"input gone", func(p *engine.Program) { p.Inputs = p.Inputs[1:] }, true, ExitRefused, "variable who has changed"},
		{"cluster", func(p *engine.Program) { p.Cluster.Name = "other" }, true, ExitRefused, "the cluster has changed"},
		{"template", func(p *engine.Program) { p.Templates = map[string]string{"unit.tmpl": "t2"} }, false, ExitRefused, "a template has changed"},
		{"finished task of another type", func(p *engine.Program) {
			other := *p.Phases[0].Tasks[0].Type
			other.Name = "append"
			p.Digest, p.Phases[0].Tasks[0].Type = "d2", &other
		}, true, ExitRefused, "task.one is finished, and its type was add"},
		{"finished task gone", func(p *engine.Program) {
			p.Digest, p.Phases[0].Tasks = "d2", p.Phases[0].Tasks[1:]
		}, true, ExitRefused, "task.one was started, and the playbook no longer has it"},
		{"task put before", func(p *engine.Program) {
			p.Digest = "d2"
			extra := *p.Phases[0].Tasks[0]
			extra.Name = "extra"
			p.Phases[0].Tasks = append([]*engine.Task{&extra}, p.Phases[0].Tasks...)
		}, true, ExitRefused, "task.extra is new, and comes before a task that was already started"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := newBench(t)
			fail := "two"
			b.failing(&fail)
			build := func() *engine.Program {
				p := b.program(&engine.Phase{Tasks: []*engine.Task{b.add("one", "one"), b.add("two", "two")}})
				p.Inputs = []engine.Input{{Name: "who", Value: cty.StringVal("x"), Source: "default"}, secret("hunter22"), {Name: "new", Value: host("a", "10.0.0.1"), Source: "--var"}}
				return p
			}
			wantCode(t, Run(context.Background(), build(), b.env, nil, RunOptions{StateDir: b.state}), ExitFailed)
			fail = ""
			p := build()
			tc.change(p)
			o := Resume(context.Background(), p, b.env, b.record(), ResumeOptions{StateDir: b.state, AcceptChanges: tc.accept})
			wantCode(t, o, tc.code)
			if tc.err != "" && !strings.Contains(o.Err.Error(), tc.err) {
				t.Errorf("got %q, want %q in it", o.Err, tc.err)
			}
			if tc.code != ExitOK {
				want(t, "effects", b.effects("one", "two"), "one=1 two=0")
			}
			if got := len(b.record().Overrides); tc.name == "playbook, accepted" && got != 1 {
				t.Errorf("what was accepted is recorded %d times, want once", got)
			}
		})
	}
}

func TestSecretsStayOut(t *testing.T) {
	const secret = "correct horse"
	b := newBench(t)
	value := lit(cty.StringVal(secret).Mark(engine.Sensitive))
	b.site.before = func(string) error { return errors.New("refused: " + secret) }
	one := task(b.site.addType(nil), "one", map[string]engine.Expr{"key": str("one"), "value": value})
	p := b.program(&engine.Phase{Tasks: []*engine.Task{one}, Rescue: []*engine.Task{b.add("undo", "undone")}})
	p.Inputs = []engine.Input{{Name: "pw", Value: cty.StringVal(secret).Mark(engine.Sensitive), Sensitive: true}}
	o := Run(context.Background(), p, b.env, nil, RunOptions{StateDir: b.state, Copies: map[string][]byte{"a/b.hcl": []byte("x")}})
	wantCode(t, o, ExitFailed)
	want(t, "cause", o.Failure.Cause, "refused: (sensitive)")
	for _, e := range b.events {
		if strings.Contains(e.Message, secret) || strings.Contains(engine.Diagnostics(e.Diagnostics).Error(), secret) {
			t.Errorf("event %s tells the secret: %q", e.Kind, e.Message)
		}
	}
	err := filepath.WalkDir(b.state, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		if strings.Contains(string(data), secret) {
			t.Errorf("%s holds the secret", path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// A secret that comes back in a result, where no mark has reached it, is not
// recorded either; who needs it after a resume is told so.
func TestSecretInResultsIsWithheld(t *testing.T) {
	const secret = "correct horse"
	b := newBench(t)
	fail := "two"
	b.failing(&fail)
	ty := b.site.addType(func(s *engine.Spec[addArgs, addState, addResults]) {
		apply := s.Apply
		s.Apply = func(ctx context.Context, h engine.Hands, a addArgs, st addState) (addResults, error) {
			r, err := apply(ctx, h, a, st)
			r.Token = "the password is " + secret
			return r, err
		}
	})
	one := task(ty, "one", map[string]engine.Expr{"key": str("one"), "value": str("v")})
	two := task(b.site.addType(nil), "two", map[string]engine.Expr{"key": str("two"), "value": result("one", "token")})
	p := b.program(&engine.Phase{Tasks: []*engine.Task{one, two}})
	p.Inputs = []engine.Input{{Name: "pw", Value: cty.StringVal(secret).Mark(engine.Sensitive), Sensitive: true}}
	wantCode(t, Run(context.Background(), p, b.env, nil, RunOptions{StateDir: b.state}), ExitFailed)
	data, err := os.ReadFile(filepath.Join(b.record().Dir, "journal"))
	if err != nil || strings.Contains(string(data), secret) {
		t.Errorf("the journal holds the secret (%v)", err)
	}
	fail = ""
	o := b.resume(p)
	wantCode(t, o, ExitRefused)
	if !strings.Contains(o.Err.Error(), "the run journal does not keep") {
		t.Errorf("got %v", o.Err)
	}
}

// What was begun is settled, whatever its conditions say by now.
func TestOpenTaskIsSeenThrough(t *testing.T) {
	b := newBench(t)
	ctx, cancel := context.WithCancel(context.Background())
	b.site.after = func(string) error {
		cancel()
		return ctx.Err()
	}
	holds := cty.True
	now := expr{f: func(*engine.Scope) cty.Value { return holds }}
	one := b.add("one", "one")
	one.When, one.Pre = now, []engine.Condition{{Condition: now, Message: str("no")}}
	p := b.program(&engine.Phase{Tasks: []*engine.Task{one}})
	wantCode(t, Run(ctx, p, b.env, nil, RunOptions{StateDir: b.state}), ExitInterrupted)
	holds, b.site.after, b.events = cty.False, nil, nil
	wantCode(t, b.resume(p), ExitOK)
	want(t, "ends", b.ends(), "one ok reconciled")
	want(t, "effects", b.effects("one"), "one=1")
}

func TestSecondEngineIsKeptOff(t *testing.T) {
	b := newBench(t)
	p := b.program(&engine.Phase{Tasks: []*engine.Task{b.add("one", "one")}})
	var second Outcome
	b.site.before = func(string) error {
		env := b.env
		env.Identity.ID = "20261122T095501Z-0002"
		second = Run(context.Background(), p, env, nil, RunOptions{StateDir: b.state})
		return nil
	}
	wantCode(t, Run(context.Background(), p, b.env, nil, RunOptions{StateDir: b.state}), ExitOK)
	wantCode(t, second, ExitLocked)
	if !strings.Contains(second.Err.Error(), "run 20261122T095500Z-0001 (run)") {
		t.Errorf("the holder is not named: %v", second.Err)
	}
	want(t, "effects", b.effects("one"), "one=1")
}

func TestAbort(t *testing.T) {
	b := newBench(t)
	ctx, cancel := context.WithCancel(context.Background())
	b.site.after = func(key string) error {
		if key == "two" {
			cancel()
			return ctx.Err()
		}
		return nil
	}
	p := b.program(
		&engine.Phase{Name: "before", Tasks: []*engine.Task{b.add("zero", "zero")}, Always: []*engine.Task{b.add("swept", "swept")}},
		&engine.Phase{
			Name: "change", Tasks: []*engine.Task{b.add("one", "one"), b.add("two", "two"), b.add("three", "three")},
			Rescue: []*engine.Task{b.add("undo", "undone")}, Always: []*engine.Task{b.add("last", "last")},
		},
	)
	wantCode(t, Run(ctx, p, b.env, nil, RunOptions{StateDir: b.state}), ExitInterrupted)
	b.site.after, b.events = nil, nil
	wantCode(t, Abort(context.Background(), p, b.env, b.record(), ResumeOptions{StateDir: b.state}), ExitOK)
	want(t, "effects", b.effects("zero", "swept", "one", "two", "three", "undone", "last"), "zero=1 swept=1 one=1 two=1 three=0 undone=1 last=1")
	var remains engine.Diagnostics
	for _, e := range b.events {
		if e.Kind == Finding {
			remains = e.Diagnostics
		}
	}
	if len(remains) == 1 && !slices.Contains(remains[0].Notes, "task.one (add); the rescue of its phase may have undone it") {
		t.Errorf("what the phase had changed is not told: %q", remains[0].Notes)
	}
	if len(remains) != 1 || remains[0].Code != CodeRemains || remains[0].Notes[0] != "task.zero (add)" {
		t.Errorf("remains: got %+v", remains)
	}
	if got := b.record().State; got != RunAborted {
		t.Errorf("state: got %s", got)
	}
	wantCode(t, b.resume(p), ExitInput)
}

func TestDamagedJournal(t *testing.T) {
	b := newBench(t)
	fail := "two"
	b.failing(&fail)
	p := b.program(&engine.Phase{Tasks: []*engine.Task{b.add("one", "one"), b.add("two", "two")}})
	wantCode(t, b.run(p), ExitFailed)
	r := b.record()
	path := filepath.Join(r.Dir, "journal")
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(strings.Replace(string(data), "task.one", "task.two", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	wantCode(t, Resume(context.Background(), p, b.env, r, ResumeOptions{StateDir: b.state}), ExitState)
	if _, err := OpenRun(b.state, "2026"); ExitCode(err) != ExitState {
		t.Errorf("OpenRun: got %v", err)
	}
	rs, err := Runs(b.state)
	if err != nil || len(rs) != 1 || rs[0].State != RunUnreadable {
		t.Errorf("Runs: got %v %v", rs, err)
	}
	if _, err := OpenRun(b.state, "1999"); ExitCode(err) != ExitInput {
		t.Errorf("no such run: got %v", err)
	}
}

// A full disk ends the run before any effect without a record, and resume goes
// on once there is room.
func TestJournalThatCannotBeWritten(t *testing.T) {
	b := newBench(t)
	first := true
	ty := b.site.addType(func(s *engine.Spec[addArgs, addState, addResults]) {
		plan := s.Plan
		s.Plan = func(p engine.Planning, a addArgs, st addState) (engine.Planned, addResults) {
			// The journal is closed under the run just before the intent.
			if a.Key == "two" && first && b.journal != nil {
				first = false
				b.journal()
			}
			return plan(p, a, st)
		}
	})
	two := task(ty, "two", map[string]engine.Expr{"key": str("two"), "value": str("v")})
	p := b.program(&engine.Phase{Tasks: []*engine.Task{b.add("one", "one"), two}, Rescue: []*engine.Task{b.add("undo", "undone")}})
	r := newRunner(p, b.env, nil, nil)
	release, err := r.createRun(t.Context(), nil, RunOptions{StateDir: b.state})
	if err != nil {
		t.Fatal(err)
	}
	b.journal = func() {
		if err := r.journal.Close(); err != nil {
			t.Error(err)
		}
	}
	o := r.run(context.Background())
	release()
	wantCode(t, o, ExitState)
	want(t, "effects", b.effects("one", "two", "undone"), "one=1 two=0 undone=0")
	b.journal = nil
	wantCode(t, b.resume(p), ExitOK)
	want(t, "effects", b.effects("one", "two", "undone"), "one=1 two=1 undone=0")
}

// Where nobody can see whether a task took effect, a resumed run asks, and an
// abort leaves the task as it is and cleans nothing up on a guess.
func TestEffectThatNobodyCanSee(t *testing.T) {
	blind := func(b *bench, key string) *engine.Task {
		return task(b.site.addType(func(s *engine.Spec[addArgs, addState, addResults]) {
			s.Settle = func(context.Context, engine.Look, addArgs, addState) (engine.Settlement, addResults, error) {
				return "", addResults{}, engine.ErrBlind
			}
		}), key, map[string]engine.Expr{"key": str(key), "value": str("v")})
	}
	begin := func(t *testing.T) (*bench, *engine.Program) {
		b := newBench(t)
		p := b.program(&engine.Phase{Tasks: []*engine.Task{blind(b, "one")}, Rescue: []*engine.Task{b.add("undo", "undone")}})
		b.site.after = func(string) error { return errors.New("connection reset") }
		wantCode(t, b.run(p), ExitUnknown)
		b.site.after = nil
		return b, p
	}
	for _, tc := range []struct {
		name    string
		ask     func() (string, bool, error)
		code    int
		effects string
	}{
		{"nobody there", nil, ExitUnknown, "one=1 undone=0"},
		{"no", func() (string, bool, error) { return "no", false, nil }, ExitUnknown, "one=1 undone=0"},
		{"yes", func() (string, bool, error) { return "yes", true, nil }, ExitOK, "one=2 undone=0"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b, p := begin(t)
			if tc.ask != nil {
				b.env.Ask = func(context.Context, Question) (string, bool, error) { return tc.ask() }
			}
			wantCode(t, b.resume(p), tc.code)
			want(t, "effects", b.effects("one", "undone"), tc.effects)
		})
	}
	t.Run("abort", func(t *testing.T) {
		b, p := begin(t)
		b.events = nil
		wantCode(t, Abort(context.Background(), p, b.env, b.record(), ResumeOptions{StateDir: b.state}), ExitUnknown)
		want(t, "effects", b.effects("one", "undone"), "one=1 undone=0")
		want(t, "state", string(b.record().State), string(RunAborted))
		told := ""
		for _, e := range b.events {
			for _, d := range e.Diagnostics {
				told += strings.Join(d.Notes, "\n")
			}
		}
		want(t, "remains", told, "task.one: it is not known whether it took effect\ntask.undo: this cleanup was skipped")
	})
}

// What an always has done after success is nothing that a later failure undid.
func TestOnlyCleaningUpUndoes(t *testing.T) {
	b := newBench(t)
	fail := "two"
	b.failing(&fail)
	p := b.program(
		&engine.Phase{Tasks: []*engine.Task{b.add("one", "one")}, Always: []*engine.Task{b.add("swept", "swept")}},
		&engine.Phase{Tasks: []*engine.Task{b.add("two", "two")}, Rescue: []*engine.Task{b.add("undo", "undone")}, Always: []*engine.Task{b.add("last", "last")}},
	)
	o := b.run(p)
	wantCode(t, o, ExitFailed)
	want(t, "undone", strings.Join(o.Failure.Undone, " "), "task.undo task.last")
}

// A task that runs out of time while it waits tells what it waited for, not that
// its last look was cut short.
func TestOutOfTimeTellsWhatWasMissing(t *testing.T) {
	b := newBench(t)
	n := 0
	ty := engine.Define(engine.Spec[countArgs, int, countResults]{
		Name: "count", Doc: "Counts.", Effect: engine.Read, Where: engine.Either, Retryable: true, Timeout: 50 * time.Millisecond,
		Observe: func(ctx context.Context, _ engine.Look, _ countArgs) (int, error) {
			if n++; n > 2 {
				<-ctx.Done()
				return 0, errors.New("does not answer")
			}
			return 0, nil
		},
		Report: func(countArgs, int) countResults { return countResults{} },
	})
	w := task(ty, "w", map[string]engine.Expr{"key": str("k")})
	w.Retry = &engine.Retry{Attempts: lit(cty.NumberIntVal(9)), Interval: str("1ms"), Until: lit(cty.False)}
	o := Run(context.Background(), b.program(&engine.Phase{Tasks: []*engine.Task{w}}), b.env, nil, RunOptions{StateDir: b.state})
	wantCode(t, o, ExitFailed)
	want(t, "cause", o.Failure.Cause, "timed out after 50ms: the retry condition is not true yet")
}
