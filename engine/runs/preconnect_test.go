package runs

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/world"
)

// TestForesee holds which hosts a plan connects to before it comes to them: those
// that a task is certain to look at, and no other.
func TestForesee(t *testing.T) {
	b := newBench(t)
	type unitArgs struct {
		Unit string `play:"unit,required,unit"`
	}
	unit := engine.Define(engine.Spec[unitArgs, struct{}, struct{}]{
		Name: "unit", Doc: "A unit.", Effect: engine.Change, Where: engine.OnHost,
		Apply: func(context.Context, engine.Hands, unitArgs, struct{}) (struct{}, error) { return struct{}{}, nil },
	})
	on := func(host string, change ...func(*engine.Task)) *engine.Task {
		x := b.add("x", "k")
		x.On = onHost(host)
		for _, f := range change {
			f(x)
		}
		return x
	}
	late := func(name string) engine.Expr {
		return expr{f: func(*engine.Scope) cty.Value { panic("evaluated before " + name) }, tasks: []string{name}}
	}
	when := func(e engine.Expr) func(*engine.Task) { return func(t *engine.Task) { t.When = e } }
	for _, c := range []struct {
		name   string
		phases []*engine.Phase
		want   string
	}{
		{"a task", []*engine.Phase{{Tasks: []*engine.Task{on("a")}}}, "a"},
		{"the same host twice, with a unit", []*engine.Phase{{Tasks: []*engine.Task{
			on("a"), {Name: "u", Type: unit, On: onHost("a"), Args: testArgs{unit.Args, map[string]engine.Expr{"unit": str("x.service")}}},
		}}}, "a+units"},
		{"conditions", []*engine.Phase{{Tasks: []*engine.Task{on("a", when(lit(cty.True))), on("b", when(lit(cty.False))), on("c", when(late("t")))}}}, "a"},
		{"phases", []*engine.Phase{
			{When: lit(cty.False), Tasks: []*engine.Task{on("a")}},
			{When: late("t"), Tasks: []*engine.Task{on("b")}},
			{When: lit(cty.UnknownVal(cty.Bool)), Tasks: []*engine.Task{on("c")}},
			{When: lit(cty.True), Tasks: []*engine.Task{on("d")}, Rescue: []*engine.Task{on("a")}, Always: []*engine.Task{on("a")}},
		}, "d"},
		{"what a task yields", []*engine.Phase{{Tasks: []*engine.Task{
			on("a", func(t *engine.Task) { t.On = late("t") }),
			on("b", func(t *engine.Task) {
				t.Args = testArgs{t.Type.Args, map[string]engine.Expr{"key": late("t"), "value": str("v")}}
			}),
			on("c", func(t *engine.Task) { t.Become = late("t") }),
		}}}, ""},
		{"a loop", []*engine.Phase{{Tasks: []*engine.Task{on("", func(t *engine.Task) { t.On, t.OnEach = nil, hosts("b", "c") })}}}, "b c"},
		{"an unknown loop", []*engine.Phase{{Tasks: []*engine.Task{on("", func(t *engine.Task) { t.On, t.OnEach = nil, late("t") })}}}, ""},
		{"an unknown host", []*engine.Phase{{Tasks: []*engine.Task{on("nobody")}}}, ""},
		{"a call", []*engine.Phase{{Tasks: []*engine.Task{{
			Name: "call", Type: callType, Args: testArgs{callType.Args, map[string]engine.Expr{"source": str("x.hcl")}},
			Call: &engine.Call{Bind: func(cty.Value, *engine.Scope) (*engine.Program, engine.Diagnostics) {
				return b.program(&engine.Phase{Tasks: []*engine.Task{on("d")}}), nil
			}},
		}}}}, "d"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var got []string
			env := b.env
			env.Prepare = func(_ context.Context, spec engine.HostSpec, units bool) {
				name := spec.Name
				if units {
					name += "+units"
				}
				got = append(got, name)
			}
			p := b.program(c.phases...)
			p.Cluster.Members = []string{"a", "b", "c", "d"}
			env.access().Preconnect(t.Context(), p)
			if s := strings.Join(got, " "); s != c.want {
				t.Errorf("got %q, want %q", s, c.want)
			}
		})
	}

	// A plan that logs in anywhere also prepares the members that the lease needs.
	eachUnit := &engine.Task{Name: "u", Type: unit, OnEach: late("t"), Args: testArgs{unit.Args, map[string]engine.Expr{"unit": str("x.service")}}}
	for want, task := range map[string]*engine.Task{"b a": on("b"), "a+units b+units": eachUnit, "": on(evaluate.Localhost)} {
		var got []string
		env := b.env
		env.Prepare = func(_ context.Context, spec engine.HostSpec, units bool) {
			got = append(got, spec.Name+map[bool]string{true: "+units"}[units])
		}
		env.access().PreconnectForPlan(t.Context(), b.program(&engine.Phase{Tasks: []*engine.Task{task}}))
		if s := strings.Join(got, " "); s != want {
			t.Errorf("for a plan: got %q, want %q", s, want)
		}
	}

	// A host that the survey does not reach is left for later.
	spare := b.program(&engine.Phase{Tasks: []*engine.Task{on("d")}})
	early := b.env
	early.Prepare = func(_ context.Context, spec engine.HostSpec, _ bool) { t.Errorf("%s was contacted early", spec.Name) }
	early.access().Preconnect(t.Context(), spare)

	// It is done before the survey, which takes the time that connecting takes.
	var order []string
	b.env.Prepare = func(context.Context, engine.HostSpec, bool) { order = append(order, "prepare") }
	b.env.Survey = func(context.Context, engine.Look, []string) world.Cluster {
		order = append(order, "survey")
		return world.Cluster{}
	}
	p := b.program(&engine.Phase{Tasks: []*engine.Task{on("a")}})
	p.Cluster.Endpoints = []string{"http://a:2379"}
	if _, err := MakePlan(t.Context(), p, b.env); err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(order, " "); got != "prepare prepare survey" {
		t.Errorf("got %q", got)
	}

	// So it is in a new run, and not in one that is taken up: that has to look first.
	order = nil
	dir := t.TempDir()
	b.env.Identity.ID = "20260101T000000Z-0001"
	if o := Run(t.Context(), p, b.env, nil, RunOptions{StateDir: dir}); !strings.HasPrefix(strings.Join(order, " "), "prepare survey") {
		t.Errorf("a run: got %q, ending with %v", order, o.Err)
	}
	stop := make(chan struct{})
	close(stop)
	b.env.Identity.ID = "20260101T000000Z-0002"
	if o := Run(t.Context(), p, b.env, nil, RunOptions{StateDir: dir, Stop: stop}); o.Status != Interrupted {
		t.Fatalf("a run that is stopped: got %s, %v", o.Status, o.Err)
	}
	order = nil
	r, err := OpenRun(dir, b.env.Identity.ID)
	if err != nil {
		t.Fatal(err)
	}
	if o := Resume(t.Context(), p, b.env, r, ResumeOptions{StateDir: dir}); len(order) == 0 || slices.Contains(order, "prepare") {
		t.Errorf("a resumed run: got %q, ending with %v", order, o.Err)
	}
}
