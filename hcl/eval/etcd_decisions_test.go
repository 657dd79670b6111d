package eval

import (
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine/world"
)

func TestCountLoss(t *testing.T) {
	at := func(revision int64, change func(*oldData)) oldData {
		d := oldData{position: position{revision, 50}, Whole: true, MemberIDs: []string{"1f", "2f", "3f"}, LogReadable: true}
		if change != nil {
			change(&d)
		}
		return d
	}
	noLog, restored := func(d *oldData) { d.LogReadable = false }, func(d *oldData) { d.MemberIDs = []string{"2e", "3e", "4e"} }
	for name, c := range map[string]struct {
		a, b         oldData
		old          oldCluster
		answer, says string
	}{
		"the highest counts":        {at(12, nil), at(15, nil), oldCluster{}, "lose 5 revisions", "5 revisions will be lost."},
		"writes in a log":           {at(12, func(d *oldData) { d.Ahead, d.LastWrite = 4, 54 }), at(12, nil), oldCluster{}, "lose 6 revisions", "is 16"},
		"a member that runs":        {at(12, nil), at(12, nil), oldCluster{position: position{20, 60}}, "lose 10 revisions", "is 20"},
		"a newer snapshot":          {at(8, nil), at(8, nil), oldCluster{}, "lose 0 revisions", "ends at 10"},
		"what has no revision":      {at(10, nil), at(10, nil), oldCluster{}, "lose 0 revisions", "users, roles and passwords since the snapshot are lost"},
		"data of another cluster":   {at(12, nil), at(900, nil), oldCluster{Other: []string{"b"}}, "lose 2 revisions", "no readable WAL on b, c"},
		"no log at all":             {at(12, noLog), at(12, noLog), oldCluster{}, "lose 2 revisions or more", "WAL on a, b, c"},
		"an unknown loss":           {at(10, nil), at(10, noLog), oldCluster{}, "lose 0 revisions", "the loss is not known: there is no readable WAL on b, c"},
		"another history":           {at(10, restored), at(10, restored), oldCluster{}, "lose 0 revisions or more", "from before a restore"},
		"nothing is left":           {oldData{}, oldData{}, oldCluster{}, "lose what nobody can count", "cannot be determined"},
		"the cluster serves":        {at(12, nil), at(12, nil), oldCluster{Quorum: true}, "replace the living cluster", "after revision 10"},
		"the same snapshot, raised": {at(1013, func(d *oldData) { restored(d); d.RestoredFrom, d.Skips = "sum", []world.Skip{{From: 10, To: 1010}} }), at(1013, restored), oldCluster{}, "lose 3 revisions", "skipped by an earlier restore"},
	} {
		got := countLoss(map[string]oldData{"a": c.a, "b": c.b}, c.old, []string{"a", "b", "c"}, snapshot{Revision: 10, MemberIDs: []string{"1f"}, Checksum: "sum"})
		if got.Answer != c.answer || !strings.Contains(got.Message, c.says) {
			t.Errorf("%s: got %q and %q, want %q and %q", name, got.Answer, got.Message, c.answer, c.says)
		}
	}
}

func TestRecountLoss(t *testing.T) {
	for d, want := range map[stoppedData]finalLoss{
		{15, 0, false}: {5, false}, {12, -1, false}: {5, false}, {15, 2, false}: {7, false}, {16, 0, false}: {6, true}, {16, 0, true}: {6, false},
	} {
		if got := recountLoss([]stoppedData{d, {}}, countedLoss{Highest: 15, Saved: 10}); got != want {
			t.Errorf("%+v: got %+v, want %+v", d, got, want)
		}
	}
}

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
