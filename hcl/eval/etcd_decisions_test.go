package eval

import (
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"
)

func TestCompareQuota(t *testing.T) {
	inventory := map[string]map[string]string{"b": {"quota-backend-bytes": "8GiB"}}
	for b, isFull := range map[hostQuota]bool{{50, true}: true, {51, true}: false, {0, true}: false, {50, false}: false} {
		got := compareQuota(50, []string{"a", "b"}, map[string]hostQuota{"a": {99, true}, "b": b, "c": {1, true}}, inventory)
		if (got.Message != "") != isFull {
			t.Errorf("%+v: got %+v", b, got)
		}
	}
}

func TestRaiseRevision(t *testing.T) {
	now := time.Date(2026, 12, 24, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct{ snapshot, highest, want int64 }{
		{40, 0, 17980704000000},
		{2612230000000007, 0, 2612240000000000}, // by an earlier release
	} {
		if got := raiseRevision(c.snapshot, c.highest, now); got.Revision != c.want || c.snapshot+got.Bump != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestCountWithout(t *testing.T) {
	// The first member leaves. A member serves (+), is down (-), or is a learner.
	for states, want := range map[string]struct {
		spare              int
		mayStop, stopFirst bool
	}{"+": {-1, false, false}, "++": {0, false, false}, "-++": {0, true, true}, "+-+": {-1, false, false}, "++++": {1, true, false}, "+++++": {1, true, true}, "L+++": {1, true, true}, "+-+L": {-1, false, false}} {
		var members []surveyedMember
		for i, state := range states {
			members = append(members, surveyedMember{ID: string(rune('a' + i)), Learner: state == 'L', Serves: state != '-'})
		}
		if got := countWithout(members, []string{"a"}); got.Spare != want.spare || got.MayStop != want.mayStop || got.StopFirst != want.stopFirst {
			t.Errorf("%s: got %+v, want %+v", states, got, want)
		}
	}
}

// A plan knows many results only in part. A decision is unknown only if something is that it reads.
func TestTypedFunctionAndUnknownValues(t *testing.T) {
	type position struct {
		Revision int64  `cty:"revision"`
		Applied  uint64 `cty:"applied"`
	}
	f := typedFunction(func(p position) int64 { return p.Revision }, "p")
	one, unknown := cty.NumberIntVal(1), cty.UnknownVal(cty.Number)
	for _, c := range []struct {
		attrs        map[string]cty.Value
		known, fails bool
	}{
		{map[string]cty.Value{"revision": one, "applied": one, "other": unknown}, true, false},
		{map[string]cty.Value{"revision": one, "applied": unknown}, false, false},
		{map[string]cty.Value{"revision": one}, false, true},
		{map[string]cty.Value{"revision": one, "applied": cty.True}, false, true},
	} {
		if got, err := f.Call([]cty.Value{cty.ObjectVal(c.attrs)}); (err != nil) != c.fails || err == nil && got.IsKnown() != c.known {
			t.Errorf("%#v: got %#v, %v", c.attrs, got, err)
		}
	}
}
