package runs

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// joining is a run that adds member 4 on host d and then fails, so that its rescue
// touches that host.
func joining(b *bench, c *town) *engine.Program {
	b.env.Survey = c.survey
	in := task(c.joinType(false, func() error { return nil }), "in", map[string]engine.Expr{"key": str("4")})
	start, undo := b.add("start", "start"), b.add("undo", "undone")
	start.On, undo.On = onHost("d"), onHost("d")
	p := b.program(&engine.Phase{Name: "join", Tasks: []*engine.Task{in, start, b.add("last", "last")}, Rescue: []*engine.Task{undo}})
	p.Cluster.Endpoints = []string{"http://127.0.0.1:2379"}
	return p
}

// TestOthersMemberIsLeftAlone holds that nothing is changed on a host whose member a run
// neither found nor added, in whatever way the run is taken up.
func TestOthersMemberIsLeftAlone(t *testing.T) {
	another := func(c *town) {
		c.remove("4")
		c.add("9")
		c.hosts["9"] = "d"
	}
	data := func(d world.Data) func(*town, *Env) {
		return func(c *town, env *Env) {
			c.sick = true
			env.Data = func(context.Context, engine.Look) (world.Data, error) { return d, nil }
		}
	}
	for _, tc := range []struct {
		name   string
		since  func(c *town, env *Env)
		accept bool // resume instead of abort
		code   int
		undone int
		says   string
	}{
		{name: "its own learner", since: func(c *town, _ *Env) { c.odd, c.as.Learner = "4", true }, code: ExitOK, undone: 1},
		{name: "its own voter", code: ExitOK, says: "task.undo is skipped: member 4 (n4) has become a voter"},
		{name: "its own voter, down since another has left", since: func(c *town, _ *Env) { c.sick = true; c.remove("1") }, code: ExitOK, says: "has become a voter"},
		{name: "another", since: func(c *town, _ *Env) { another(c) }, code: ExitOK, says: "task.undo is skipped: member 9 (n9) on d was not added by this run"},
		{name: "another, accepted", since: func(c *town, _ *Env) { another(c) }, accept: true, code: ExitRefused, says: "member 9 (n9) on d was not added by this run"},
		{name: "another cluster", since: func(c *town, _ *Env) { c.id = "c2" }, code: ExitOK, says: "task.undo is skipped"},
		{name: "no quorum, own data", since: data(world.Data{Known: true, Present: true, Member: "4"}), code: ExitOK, undone: 1},
		{name: "no quorum, no data", since: data(world.Data{Known: true}), code: ExitOK, undone: 1},
		{name: "no quorum, another's data", since: data(world.Data{Known: true, Present: true, Member: "9"}), code: ExitOK, says: "task.undo is skipped: member 9 on d"},
		{name: "no quorum, and nothing to tell", since: data(world.Data{}), code: ExitOK, says: "does not show which member runs there"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := newBench(t)
			c := &town{id: "c1", ids: []string{"1", "2", "3"}, hosts: map[string]string{"4": "d"}}
			p := joining(b, c)
			b.site.before = func(key string) error {
				if key == "start" {
					runtime.Goexit()
				}
				return nil
			}
			b.dies(p)
			b.site.before = nil
			if tc.since != nil {
				tc.since(c, &b.env)
			}
			b.events = nil
			opts := ResumeOptions{StateDir: b.state, AcceptDrift: tc.accept}
			var o Outcome
			if tc.accept {
				o = Resume(context.Background(), p, b.env, b.record(), opts)
			} else {
				o = Abort(context.Background(), p, b.env, b.record(), opts)
			}
			wantCode(t, o, tc.code)
			if n := len(b.site.lines("undone")); n != tc.undone {
				t.Errorf("the rescue has changed the host %d times, want %d", n, tc.undone)
			}
			if n := len(b.site.lines("start")); n != 0 {
				t.Errorf("the phase has changed the host %d times", n)
			}
			var said strings.Builder
			for _, e := range b.events {
				said.WriteString(e.Message + "\n")
				for _, d := range e.Diagnostics {
					said.WriteString(d.Detail + "\n")
				}
			}
			if o.Err != nil {
				said.WriteString(o.Err.Error())
			}
			if !strings.Contains(said.String(), tc.says) {
				t.Errorf("told\n%s\nwant %q", said.String(), tc.says)
			}
		})
	}
}

// TestWokenUp holds the same for a process that slept while somebody else replaced the
// member: its survey is old by the wall clock.
func TestWokenUp(t *testing.T) {
	b := newBench(t)
	c := &town{id: "c1", ids: []string{"1", "2", "3"}, hosts: map[string]string{"4": "d"}}
	p := joining(b, c)
	surveys, slept := 0, false
	survey := b.env.Survey
	b.env.Survey = func(ctx context.Context, l engine.Look, endpoints []string) world.Cluster {
		surveys++
		return survey(ctx, l, endpoints)
	}
	b.site.before = func(key string) error {
		if key != "start" {
			return nil
		}
		c.remove("4")
		c.add("9")
		c.hosts["9"], slept = "d", true
		return engine.Definite(errors.New("it slept"))
	}
	r := newRunner(p, b.env, nil, nil)
	release, err := r.createRun(t.Context(), nil, RunOptions{StateDir: b.state})
	defer release()
	if err != nil {
		t.Fatal(err)
	}
	r.env.Emit = func(e Event) {
		if e.Kind == TaskEnd && e.Address == "task.start" {
			r.suspensions.mu.Lock()
			r.suspensions.last = time.Now().Add(-time.Hour)
			r.suspensions.mu.Unlock()
		}
		b.env.Emit(e)
	}
	before := surveys
	o := r.run(context.Background())
	wantCode(t, o, ExitFailed)
	if !slept || surveys == before {
		t.Fatal("the run did not come to where it sleeps")
	}
	if n := len(b.site.lines("undone")); n != 0 {
		t.Errorf("the rescue has changed the host %d times", n)
	}
	if !slices.Equal(o.Failure.Spared, []string{"task.undo"}) || !strings.HasPrefix(o.Failure.GoOn, "etcdplay abort ") {
		t.Errorf("got %+v", o.Failure)
	}
}

// TestRescueGoesOn holds that a task of a rescue that failed is run again before the
// phase begins anew, and that the phase does not begin beside a member that it has added
// and could not remove.
func TestRescueGoesOn(t *testing.T) {
	b := newBench(t)
	c := &town{id: "c1", ids: []string{"1", "2", "3"}}
	b.env.Survey = c.survey
	stuck := errors.New("no quorum")
	in := task(c.joinType(false, func() error { return nil }), "in", map[string]engine.Expr{"key": str("4")})
	leave := c.joinType(true, func() error { return nil })
	leave.Args[0].Kind = engine.MemberID
	out := task(leave, "out", map[string]engine.Expr{"key": expr{
		f: func(s *engine.Scope) cty.Value { return s.Tasks["in"].GetAttr("id") }, tasks: []string{"in"},
	}})
	out.Pre = []engine.Condition{{Condition: expr{f: func(*engine.Scope) cty.Value { return cty.BoolVal(stuck == nil) }}, Message: str("no quorum")}}
	fail := "two"
	b.failing(&fail)
	p := b.program(&engine.Phase{Name: "join", Tasks: []*engine.Task{in, b.add("two", "two")}, Rescue: []*engine.Task{b.add("why", "why"), out}})
	p.Cluster.Endpoints = []string{"http://127.0.0.1:2379"}
	o := Run(context.Background(), p, b.env, nil, RunOptions{StateDir: b.state})
	wantCode(t, o, ExitFailed)
	if !slices.Equal(o.Failure.Owing, []string{"task.out"}) {
		t.Errorf("owing: got %v", o.Failure.Owing)
	}
	fail = ""
	for range 2 {
		wantCode(t, b.resume(p), ExitFailed)
		want(t, "effects", b.effects("two", "why"), "two=0 why=1")
	}
	stuck = nil
	want(t, "left", b.left(p), "join owed, why done, out left, join phase, in left, two left, why perhaps, out perhaps")
	wantCode(t, b.resume(p), ExitOK)
	want(t, "effects", b.effects("two", "why"), "two=1 why=1")
	want(t, "members", strings.Join(c.ids, " "), "1 2 3 4")
}

// TestAdditionStaysDone holds that a phase whose rescue does not remove the member that
// it has added goes on with that member.
func TestAdditionStaysDone(t *testing.T) {
	b := newBench(t)
	c := &town{id: "c1", ids: []string{"1", "2", "3"}}
	b.env.Survey = c.survey
	fail := "two"
	b.failing(&fail)
	added := 0
	in := task(c.joinType(false, func() error { added++; return nil }), "in", map[string]engine.Expr{"key": str("4")})
	p := b.program(&engine.Phase{Name: "join", Tasks: []*engine.Task{b.add("one", "one"), in, b.add("two", "two")}, Always: []*engine.Task{b.add("last", "last")}})
	p.Cluster.Endpoints = []string{"http://127.0.0.1:2379"}
	wantCode(t, Run(context.Background(), p, b.env, nil, RunOptions{StateDir: b.state}), ExitFailed)
	fail = ""
	wantCode(t, b.resume(p), ExitOK)
	want(t, "effects", b.effects("one", "two", "last"), "one=2 two=1 last=2")
	if added != 1 {
		t.Errorf("the member was added %d times", added)
	}
}
