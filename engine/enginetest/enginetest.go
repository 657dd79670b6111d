// Package enginetest tests what the engine relies on when it plans, runs and resumes
// a task, for every task type in the same way. It knows engine.Type and conn.Host.
// It must not know any type in particular: the test of each type describes the
// situations, one Case each.
//
// A new task type needs a case in which it has something to do, and one in which
// everything is done already. Copy this from the test of the type directory, and put your
// type, its arguments and the state before the task in place:
//
//	func TestDirectoryLaws(t *testing.T) {
//		host, err := local.Dial("localhost")
//		if err != nil {
//			t.Fatal(err)
//		}
//		dir := t.TempDir()
//		c := enginetest.Case{
//			Host:        host,
//			Args:        map[string]cty.Value{"path": cty.StringVal(dir + "/new")},
//			Fingerprint: func(t testing.TB) string { return enginetest.Tree(t, dir) },
//		}
//		t.Run("creates it", func(t *testing.T) { enginetest.Run(t, file.Directory(), c) })
//		c.Already = true
//		t.Run("is there", func(t *testing.T) { enginetest.Run(t, file.Directory(), c) })
//	}
//
// Begin with Case, which has a field for each special behaviour, and Run, which lists
// what is tested. The tests of etcd's task types start a cluster for their cases.
package enginetest

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Case is one situation in which a type is tested: the state before the task, and its
// arguments.
type Case struct {
	Host    conn.Host // a real one, in the state before the task; nil for a type that runs on no host
	Cluster engine.Cluster
	World   *world.World // the cluster as a survey would find it; nil means empty
	Dial    func(ctx context.Context, addr string) (net.Conn, error)
	Args    map[string]cty.Value // missing ones are null
	Began   time.Time            // see engine.Look; zero means that a type which asks finds itself in a plan

	StateDir string // see engine.Look

	// Fingerprint returns a digest of everything that the task could change. It must
	// differ after any change, even after writing the same content again.
	Fingerprint func(t testing.TB) string

	Already      bool // the task has nothing to do here
	AlwaysNeeded bool // the task has its effect each time it runs, like a restart, so it is never done already
	// Blind says that the effect cannot be seen, as that of a request: Settle must never report it as
	// Done or NotDone.
	Blind bool
	// NotSettled names results that Settle cannot determine, such as the output of a
	// program, or that differ each time.
	NotSettled []string
	// Advanced, if not nil, checks the model after Advance has applied the task to it.
	Advanced func(t testing.TB, w *world.World)
	Timeout  time.Duration // of each call; zero means 20 seconds
}

// suite tests one type in one Case.
type suite struct {
	Case
	typ  *engine.Type
	args cty.Value
}

// Run tests in this situation that:
//
//   - The Spec is complete; see CheckSpec.
//   - Observe, Plan, Guard, Settle and Verify change nothing.
//   - Every result that Plan predicts is the one that Apply returns.
//   - Verify fails before Apply and succeeds after it. Settle returns NotDone or
//     Partial before, and Done after, also with a state that was encoded as JSON.
//   - Gone does not report the effect as gone right after Apply.
//   - After Apply, Plan finds nothing to do, and a second Apply changes nothing.
//   - Advance accepts the predicted results and the real ones.
//   - All this holds with a Look whose Kept forgets everything, and in which every engine.Decision is missing. With a
//     Kept that remembers, Observe, Plan and Guard reach the same verdicts.
func Run(t testing.TB, typ *engine.Type, c Case) {
	t.Helper()
	CheckSpec(t, typ)
	c.World = cmp.Or(c.World, &world.World{})
	c.Timeout = cmp.Or(c.Timeout, 20*time.Second)
	b := &suite{Case: c, typ: typ, args: Args(typ, c.Args)}
	if err := typ.Check(b.args); err != nil {
		t.Fatalf("Check: %v", err)
	}
	if typ.EffectOf(b.args) == engine.Read {
		b.testRead(t)
		return
	}
	before := b.observe(t)
	planned, predicted := b.plan(t, before, c.World)
	b.guard(t, before)
	b.testRemembering(t, planned)
	switch {
	case c.Already:
		b.testNothingToDo(t, before, planned, predicted)
		return
	case !planned.Needed:
		t.Fatalf("Plan: not needed (%s), want needed", planned.Summary)
	case planned.Summary == "":
		t.Error("Plan: no summary")
	}
	b.testBeforeApply(t, before, predicted)

	print := b.Fingerprint(t)
	results := b.apply(t, before)
	if b.Fingerprint(t) == print {
		t.Error("Apply has changed nothing")
	}
	b.compareResults(t, "Apply's results against Plan's", predicted, results, nil)
	b.verify(t, results)
	b.testSettle(t, before, results)
	b.testGone(t)
	if !c.AlwaysNeeded {
		b.testSecondApply(t)
	}
	b.testAdvance(t, predicted)
	b.testAdvance(t, results)
}

// Args returns the arguments of the type as an object; missing ones are null.
func Args(typ *engine.Type, given map[string]cty.Value) cty.Value {
	attrs := map[string]cty.Value{}
	for _, a := range typ.Args {
		attrs[a.Name] = cty.NullVal(a.Type)
	}
	maps.Copy(attrs, given)
	return cty.ObjectVal(attrs)
}

// look has a nil Kept, which forgets every reading at once.
func (b *suite) look() engine.Look {
	return engine.Look{
		Host: b.Host, Cluster: b.Cluster, RunID: "20261122T095500Z-7f3a", Dial: b.Dial, Began: b.Began, StateDir: b.StateDir,
		Say: func(string, ...any) {}, Progress: func(int64, int64) {},
	}
}

func (b *suite) hands() engine.Hands { return engine.Hands{Look: b.look(), Host: b.Host} }

func (b *suite) planning(w *world.World) engine.Planning {
	p := engine.Planning{World: w.Clone(), Cluster: b.Cluster, RunID: b.look().RunID, Address: "task.it"}
	if b.Host != nil {
		p.Host = b.Host.Name()
	}
	return p
}

func (b *suite) ctx(t testing.TB) (context.Context, context.CancelFunc) {
	return context.WithTimeout(t.Context(), b.Timeout)
}

// expectNoChange runs f and fails the test if anything has changed after it. what
// names f.
func (b *suite) expectNoChange(t testing.TB, what string, f func()) {
	t.Helper()
	before := b.Fingerprint(t)
	f()
	if b.Fingerprint(t) != before {
		t.Errorf("%s has changed something", what)
	}
}

func (b *suite) observe(t testing.TB) (s engine.State) {
	t.Helper()
	b.expectNoChange(t, "Observe", func() {
		ctx, cancel := b.ctx(t)
		defer cancel()
		var err error
		if s, err = b.typ.Observe(ctx, b.look(), b.args); err != nil {
			t.Fatalf("Observe: %v", err)
		}
	})
	return s
}

func (b *suite) plan(t testing.TB, s engine.State, w *world.World) (planned engine.Planned, r cty.Value) {
	t.Helper()
	b.expectNoChange(t, "Plan", func() {
		given := b.planning(w)
		planned, r = b.typ.Plan(given, b.args, s)
		if again, r2 := b.typ.Plan(given, b.args, s); again.Summary != planned.Summary || !r2.RawEquals(r) {
			t.Errorf("Plan is not pure: first %q and %#v, then %q and %#v", planned.Summary, r, again.Summary, r2)
		}
	})
	if !planned.Needed && !r.IsWhollyKnown() {
		t.Errorf("Plan: not needed, but results are unknown: %#v", r)
	}
	return planned, r
}

func (b *suite) guard(t testing.TB, s engine.State) {
	t.Helper()
	if v := b.typ.Guard(b.planning(b.World).Host, b.args, s, b.World.Clone()); !v.OK() {
		t.Fatalf("Guard: %v", v.Err())
	}
}

func (b *suite) apply(t testing.TB, s engine.State) cty.Value {
	t.Helper()
	ctx, cancel := b.ctx(t)
	defer cancel()
	r, err := b.typ.Apply(ctx, b.hands(), b.args, s)
	if err != nil {
		t.Fatalf("Apply: %v", err)
	}
	if !r.IsWhollyKnown() {
		t.Errorf("Apply: unknown results: %#v", r)
	}
	return r
}

func (b *suite) verify(t testing.TB, results cty.Value) {
	t.Helper()
	b.expectNoChange(t, "Verify", func() {
		ctx, cancel := b.ctx(t)
		defer cancel()
		if err := b.typ.Verify(ctx, b.look(), b.args, results); err != nil {
			t.Errorf("Verify after Apply: %v", err)
		}
	})
}

// testGone tests that a lasting type finds its effect.
func (b *suite) testGone(t testing.TB) {
	t.Helper()
	if !b.typ.Lasting() {
		return
	}
	b.expectNoChange(t, "Gone", func() {
		ctx, cancel := b.ctx(t)
		defer cancel()
		if why, err := b.typ.Gone(ctx, b.look(), b.args); why != "" || err != nil {
			t.Errorf("Gone after Apply: %q, %v", why, err)
		}
	})
}

// restoredState returns the state as a resumed run gets it, encoded and decoded.
func (b *suite) restoredState(t testing.TB, s engine.State) engine.State {
	t.Helper()
	raw, err := json.Marshal(s)
	if err != nil {
		t.Fatalf("State: %v", err)
	}
	back, err := b.typ.State(raw)
	if err != nil {
		t.Fatalf("State: %v", err)
	}
	return back
}

func (b *suite) settle(t testing.TB, before engine.State) (found engine.Settlement, r cty.Value, err error) {
	t.Helper()
	b.expectNoChange(t, "Settle", func() {
		ctx, cancel := b.ctx(t)
		defer cancel()
		found, r, err = b.typ.Settle(ctx, b.look(), b.args, b.restoredState(t, before))
	})
	return found, r, err
}
