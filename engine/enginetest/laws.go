package enginetest

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// testRead tests a type that only reads: it reports what it observed, and changes
// nothing.
func (b *suite) testRead(t testing.TB) {
	t.Helper()
	s := b.observe(t)
	r := b.typ.Report(b.args, s)
	if !r.IsWhollyKnown() {
		t.Errorf("Report: unknown results: %#v", r)
	}
	planned, _ := b.plan(t, s, b.World)
	if planned.Needed {
		t.Error("Plan: a read is never needed as a change")
	}
	if planned.Summary == "" {
		t.Error("Plan: no summary")
	}
	if modelled, ok := b.typ.Model(b.planning(b.World).Host, b.args, b.World.Clone()); ok {
		b.compareResults(t, "Report against Model", modelled, r, nil)
	}
}

// testRemembering tests that a run which finds the readings of its plan in Look.Kept decides like one that does not.
func (b *suite) testRemembering(t testing.TB, forgetting engine.Planned) {
	t.Helper()
	l := b.look()
	l.Kept = &engine.Kept{}
	defer l.Kept.Close()
	var s engine.State
	for range 2 { // the first observation fills the Kept
		ctx, cancel := b.ctx(t)
		var err error
		s, err = b.typ.Observe(ctx, l, b.args)
		cancel()
		if err != nil {
			t.Fatalf("Observe with a Kept that remembers: %v", err)
		}
	}
	given := b.planning(b.World)
	if planned, _ := b.typ.Plan(given, b.args, s); planned.Needed != forgetting.Needed {
		t.Errorf("Plan with a Kept that remembers: needed is %t (%s), and %t with one that forgets", planned.Needed, planned.Summary, forgetting.Needed)
	}
	if v := b.typ.Guard(given.Host, b.args, s, given.World); !v.OK() {
		t.Errorf("Guard with a Kept that remembers: %v", v.Err())
	}
}

// testNothingToDo tests that a change does nothing where everything is done already.
func (b *suite) testNothingToDo(t testing.TB, s engine.State, planned engine.Planned, predicted cty.Value) {
	t.Helper()
	if planned.Needed {
		t.Fatalf("Plan: needed (%s), want nothing to do", planned.Summary)
	}
	if planned.Summary == "" {
		t.Error("Plan: no summary")
	}
	b.verify(t, predicted)
	b.expectNoChange(t, "Apply, with nothing to do,", func() {
		b.compareResults(t, "Apply's results against Plan's", predicted, b.apply(t, s), nil)
	})
}

// testBeforeApply tests that Verify fails and Settle finds no effect before Apply.
func (b *suite) testBeforeApply(t testing.TB, s engine.State, predicted cty.Value) {
	t.Helper()
	if !b.AlwaysNeeded {
		b.expectNoChange(t, "Verify, before Apply,", func() {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			if err := b.typ.Verify(ctx, b.look(), b.args, predicted); err == nil {
				t.Error("Verify succeeds before Apply")
			}
		})
	}
	if !b.typ.Settles() || b.Blind {
		return
	}
	found, _, err := b.settle(t, s)
	if err != nil || found != engine.NotDone && found != engine.Partial {
		t.Errorf("Settle before Apply: %q, %v; want %q or %q", found, err, engine.NotDone, engine.Partial)
	}
}

// testSettle tests that Settle finds what Apply has done.
func (b *suite) testSettle(t testing.TB, before engine.State, results cty.Value) {
	t.Helper()
	if !b.typ.Settles() {
		return
	}
	found, r, err := b.settle(t, before)
	if b.Blind {
		if !errors.Is(err, engine.ErrBlind) && (err != nil || found != engine.Partial) {
			t.Errorf("Settle of an effect that cannot be seen: %q, %v; want ErrBlind or %q", found, err, engine.Partial)
		}
		return
	}
	if err != nil || found != engine.Done {
		t.Errorf("Settle after Apply: %q, %v; want %q", found, err, engine.Done)
		return
	}
	b.compareResults(t, "Settle's results against Apply's", results, r, b.NotSettled)
}

// testSecondApply tests that a second run of the task changes nothing.
func (b *suite) testSecondApply(t testing.TB) {
	t.Helper()
	s := b.observe(t)
	planned, r := b.plan(t, s, b.World)
	if planned.Needed {
		t.Errorf("Plan after Apply: still needed: %s", planned.Summary)
	}
	b.expectNoChange(t, "Apply, a second time,", func() {
		b.compareResults(t, "Apply's results, a second time, against Plan's", r, b.apply(t, s), nil)
	})
	b.verify(t, r)
}

// testAdvance applies the task to a copy of the model, as a plan does with predicted
// results and a run with real ones.
func (b *suite) testAdvance(t testing.TB, results cty.Value) {
	t.Helper()
	w := b.World.Clone()
	plain, _ := results.UnmarkDeep()
	b.typ.Advance(b.planning(w).Host, "task.it", b.args, plain, w)
	if b.Advanced != nil {
		b.Advanced(t, w)
	}
}

// compareResults tests that got has every result that is known in known, except those
// named in except.
func (b *suite) compareResults(t testing.TB, what string, known, got cty.Value, except []string) {
	t.Helper()
	known, _ = known.UnmarkDeep()
	got, _ = got.UnmarkDeep()
	for _, r := range b.typ.Results {
		k, g := known.GetAttr(r.Name), got.GetAttr(r.Name)
		if slices.Contains(except, r.Name) || !k.IsWhollyKnown() {
			continue
		}
		if !k.RawEquals(g) {
			t.Errorf("%s: %s: got %#v, want %#v", what, r.Name, g, k)
		}
	}
}
