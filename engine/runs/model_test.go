package runs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
)

// expr is an expression for tests: a function, and the tasks it refers to.
type expr struct {
	f     func(s *engine.Scope) cty.Value
	tasks []string
}

func (e expr) Eval(s *engine.Scope) (cty.Value, engine.Diagnostics) { return e.f(s), nil }
func (e expr) Tasks() []string                                      { return e.tasks }
func (e expr) UsesAny(task string, _ []string) bool                 { return slices.Contains(e.tasks, task) }

func (e expr) Range() engine.Range {
	return engine.Range{File: "test.hcl", Start: engine.Pos{Line: 7, Column: 1}}
}

func (e expr) Values(s *engine.Scope) []engine.NamedValue {
	var vs []engine.NamedValue
	for _, name := range e.tasks {
		vs = append(vs, engine.NamedValue{Name: "task." + name, Value: s.Tasks[name]})
	}
	return vs
}

func lit(v cty.Value) engine.Expr { return expr{f: func(*engine.Scope) cty.Value { return v }} }
func str(s string) engine.Expr    { return lit(cty.StringVal(s)) }

// result is task.NAME.ATTR.
func result(name, attr string) engine.Expr {
	return expr{f: func(s *engine.Scope) cty.Value { return s.Tasks[name].GetAttr(attr) }, tasks: []string{name}}
}

func hosts(names ...string) engine.Expr {
	var vs []cty.Value
	for _, n := range names {
		vs = append(vs, cty.ObjectVal(map[string]cty.Value{"name": cty.StringVal(n)}))
	}
	return lit(cty.ListVal(vs))
}

func onHost(name string) engine.Expr {
	return lit(cty.ObjectVal(map[string]cty.Value{"name": cty.StringVal(name)}))
}

// testArgs is written arguments by name.
type testArgs struct {
	types []engine.Arg
	exprs map[string]engine.Expr
}

func (a testArgs) Expr(name string) engine.Expr {
	if e, ok := a.exprs[name]; ok {
		return e
	}
	return nil
}

func (a testArgs) Bind(s *engine.Scope) (cty.Value, engine.Diagnostics) {
	attrs := map[string]cty.Value{}
	for _, arg := range a.types {
		attrs[arg.Name] = cty.NullVal(arg.Type)
		if e := a.exprs[arg.Name]; e != nil {
			v, ds := e.Eval(s)
			if ds.HasErrors() {
				return cty.NilVal, ds
			}
			attrs[arg.Name] = v
		}
	}
	return cty.ObjectVal(attrs), nil
}

func task(ty *engine.Type, name string, args map[string]engine.Expr) *engine.Task {
	return &engine.Task{Name: name, Type: ty, Args: testArgs{ty.Args, args}, Range: engine.Range{File: "test.hcl", Start: engine.Pos{Line: 3, Column: 1}}}
}

// site is what the test types work on: files in a folder, so that it outlives
// the process. Each line of a file is one effect, and so a second one shows.
type site struct {
	dir string

	mu     sync.Mutex
	before func(key string) error // of an Apply, before its effect
	after  func(key string) error // of an Apply, after its effect
	down   map[string]bool        // hosts that do not answer
}

func (x *site) lines(key string) []string {
	data, err := os.ReadFile(filepath.Join(x.dir, key))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		panic(err)
	}
	return strings.Split(strings.TrimSuffix(string(data), "\n"), "\n")
}

func (x *site) add(key, line string) {
	f, err := os.OpenFile(filepath.Join(x.dir, key), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		panic(err)
	}
	if _, err := fmt.Fprintln(f, line); err != nil {
		panic(err)
	}
	if err := f.Close(); err != nil {
		panic(err)
	}
}

func (x *site) hook(f func(string) error, key string) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if f == nil {
		return nil
	}
	return f(key)
}

type addArgs struct {
	Key   string `play:"key,required"`
	Value string `play:"value,required"`
}

type addState struct{ Lines int }

type addResults struct {
	Count int    `play:"count"`
	Token string `play:"token"`
}

// addType appends a line. Doing it twice is a mistake that shows.
func (x *site) addType(change func(*engine.Spec[addArgs, addState, addResults])) *engine.Type {
	spec := engine.Spec[addArgs, addState, addResults]{
		Name: "add", Doc: "Appends a line.", Effect: engine.Change, Where: engine.Either, Retryable: true,
		Observe: func(_ context.Context, _ engine.Look, a addArgs) (addState, error) {
			return addState{Lines: len(x.lines(a.Key))}, nil
		},
		Plan: func(p engine.Planning, a addArgs, s addState) (engine.Planned, addResults) {
			return engine.Planned{Needed: true, Summary: "add " + a.Value, Unknown: []string{"token"}}, addResults{Count: s.Lines + 1}
		},
		Apply: func(_ context.Context, h engine.Hands, a addArgs, s addState) (addResults, error) {
			if err := x.hook(x.before, a.Key); err != nil {
				return addResults{}, err
			}
			x.add(a.Key, a.Value)
			if err := x.hook(x.after, a.Key); err != nil {
				return addResults{}, err
			}
			return addResults{Count: s.Lines + 1, Token: "token of " + a.Key}, nil
		},
		Settle: func(_ context.Context, _ engine.Look, a addArgs, s addState) (engine.Settlement, addResults, error) {
			switch ls := x.lines(a.Key); {
			case len(ls) == s.Lines:
				return engine.NotDone, addResults{}, nil
			case len(ls) == s.Lines+1 && ls[s.Lines] == a.Value:
				return engine.Done, addResults{Count: s.Lines + 1, Token: "token of " + a.Key}, nil
			}
			return engine.Conflict, addResults{}, nil
		},
		Verify: func(_ context.Context, _ engine.Look, a addArgs, r addResults) error {
			if n := len(x.lines(a.Key)); n != r.Count {
				return fmt.Errorf("%d lines", n)
			}
			return nil
		},
		Advance: func(host, address string, a addArgs, r addResults, w *world.World) {
			w.Host(host).Write("/"+a.Key, []byte(a.Value))
		},
	}
	if change != nil {
		change(&spec)
	}
	return engine.Define(spec)
}

type countArgs struct {
	Key string `play:"key,required"`
}

type countResults struct {
	Count int `play:"count"`
}

// countType counts the lines.
func (x *site) countType(volatile bool) *engine.Type {
	return engine.Define(engine.Spec[countArgs, int, countResults]{
		Name: "count", Doc: "Counts lines.", Effect: engine.Read, Where: engine.Either, Volatile: volatile, Retryable: true,
		Observe: func(_ context.Context, _ engine.Look, a countArgs) (int, error) { return len(x.lines(a.Key)), nil },
		Plan: func(p engine.Planning, a countArgs, s int) (engine.Planned, countResults) {
			return engine.Planned{Summary: "count " + a.Key}, countResults{}
		},
		Report: func(a countArgs, s int) countResults { return countResults{Count: s} },
	})
}

var (
	assertType = engine.Define(engine.Spec[struct {
		Condition bool   `play:"condition,required"`
		Message   string `play:"error_message,required"`
	}, struct{}, struct{}]{Name: "assert", Doc: "Holds.", Effect: engine.Control, Where: engine.Controller, Role: engine.Assert})
	confirmType = engine.Define(engine.Spec[struct {
		Message   string  `play:"message,required"`
		Typed     *string `play:"typed"`
		AskBefore *string `play:"ask_before"`
	}, struct{}, struct {
		By string `play:"answered_by"`
	}]{Name: "confirm", Doc: "Asks.", Effect: engine.Control, Where: engine.Controller, Role: engine.Confirm})
	callType = engine.Define(engine.Spec[struct {
		Source  string    `play:"source,required"`
		With    cty.Value `play:"with"`
		WayBack *string   `play:"way_back"`
	}, struct{}, struct{}]{Name: "playbook", Doc: "Calls.", Effect: engine.Control, Where: engine.Controller, Role: engine.Calls})
)

// stubHost is a host of which only the name counts.
type stubHost struct {
	conn.Host
	name string
}

func (h stubHost) Name() string { return h.name }

// bench is a program being tested, with all around it.
type bench struct {
	t       testing.TB
	site    *site
	env     Env
	state   string
	journal func() // what becomes of the journal in the middle of a run; nil is nothing

	mu     sync.Mutex
	events []Event
}

func newBench(t testing.TB) *bench {
	b := &bench{t: t, site: &site{dir: t.TempDir(), down: map[string]bool{}}, state: filepath.Join(t.TempDir(), "state")}
	now := time.Date(2026, 11, 22, 9, 55, 0, 0, time.UTC)
	b.env = b.site.env(engine.Identity{ID: "20261122T095500Z-0001", StartedAt: now, User: "ada"})
	b.env.Emit = func(e Event) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.events = append(b.events, e)
	}
	return b
}

func (x *site) env(id engine.Identity) Env {
	return Env{
		Identity: id,
		Host: func(_ context.Context, spec engine.HostSpec) (conn.Host, error) {
			if x.down[spec.Name] {
				return nil, fmt.Errorf("dial %s: %w", spec.Name, conn.ErrUnreachable)
			}
			return stubHost{name: spec.Name}, nil
		},
	}
}

func (b *bench) program(phases ...*engine.Phase) *engine.Program {
	return &engine.Program{
		Name: "test", File: "test.hcl", Language: 1, Digest: "d1", Inventory: "i1",
		Cluster: engine.Cluster{Name: "demo", Members: []string{"a", "b"}},
		Hosts:   []engine.HostSpec{{Name: "a"}, {Name: "b"}, {Name: "c"}, {Name: "d"}},
		Phases:  phases,
	}
}

func (b *bench) add(name, key string) *engine.Task {
	return task(b.site.addType(nil), name, map[string]engine.Expr{"key": str(key), "value": str("v-" + key)})
}

func (b *bench) run(p *engine.Program) Outcome {
	b.t.Helper()
	plan, err := MakePlan(context.Background(), p, b.env)
	if err != nil {
		b.t.Fatal(err)
	}
	if len(plan.Failed) > 0 {
		b.t.Fatalf("plan fails: %v", plan.Failed)
	}
	return Run(context.Background(), p, b.env, plan, RunOptions{StateDir: b.state})
}

func (b *bench) record() *Record {
	b.t.Helper()
	r, err := OpenRun(b.state, "")
	if err != nil {
		b.t.Fatal(err)
	}
	return r
}

func (b *bench) resume(p *engine.Program) Outcome {
	b.t.Helper()
	return Resume(context.Background(), p, b.env, b.record(), ResumeOptions{StateDir: b.state})
}

// ends is the addresses, statuses and hows of the tasks that ended.
func (b *bench) ends() string {
	var out []string
	for _, e := range b.events {
		if e.Kind == TaskEnd {
			out = append(out, strings.TrimPrefix(e.Address, "task.")+" "+string(e.Status)+" "+string(e.How))
		}
	}
	b.events = nil
	return strings.Join(out, "; ")
}

// effects is how many lines each key has.
func (b *bench) effects(keys ...string) string {
	var out []string
	for _, k := range keys {
		out = append(out, k+"="+strconv.Itoa(len(b.site.lines(k))))
	}
	return strings.Join(out, " ")
}

// useMemory puts the test's temporary folders into memory, if the machine allows it. A test of
// hundreds of runs would otherwise spend most of its time in their syncs.
func useMemory(t *testing.T) {
	if dir, err := os.MkdirTemp("/dev/shm", "etcdplay-runs-"); err == nil {
		t.Cleanup(func() { os.RemoveAll(dir) })
		t.Setenv("TMPDIR", dir)
	}
}
