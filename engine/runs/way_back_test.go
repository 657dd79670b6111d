package runs

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// backBench has a program of three phases, whose second has a way back.
type backBench struct {
	*bench
	p      *engine.Program
	broken []string // keys whose tasks fail
}

func newBackBench(t *testing.T, broken ...string) *backBench {
	b := &backBench{bench: newBench(t), broken: broken}
	b.site.before = func(key string) error {
		if slices.Contains(b.broken, key) {
			return engine.Definite(errors.New("no room"))
		}
		return nil
	}
	tasks := func(keys ...string) (all []*engine.Task) {
		for _, key := range keys {
			all = append(all, b.add(key, key))
		}
		return all
	}
	back := task(callType, "back", map[string]engine.Expr{"source": str("back.hcl"), "way_back": str("go back")})
	back.Call = &engine.Call{Source: "back.hcl", Bind: func(cty.Value, *engine.Scope) (*engine.Program, engine.Diagnostics) {
		return b.program(
			&engine.Phase{Name: "stop", Tasks: tasks("halt", "check"), Rescue: tasks("release")},
			&engine.Phase{Name: "undo", Tasks: tasks("undo", "old")},
		), nil
	}}
	b.p = b.program(
		&engine.Phase{Name: "prepare", Tasks: tasks("prepare")},
		&engine.Phase{Name: "replace", Tasks: tasks("swap"), Rescue: []*engine.Task{back}},
		&engine.Phase{Name: "start", Tasks: tasks("configure", "new")},
	)
	return b
}

func (b *backBench) abort() Outcome {
	return Abort(context.Background(), b.p, b.env, b.record(), ResumeOptions{StateDir: b.state})
}

func TestWayBackCoversLaterPhases(t *testing.T) {
	for broken, effects := range map[string]string{"prepare": "old=0", "swap": "old=1", "new": "old=1"} {
		b := newBackBench(t, broken)
		wantCode(t, b.run(b.p), ExitFailed)
		want(t, broken, b.effects("old"), effects)
		wantCode(t, b.abort(), ExitOK)
		want(t, broken+", after the abort", b.effects("old"), effects)
	}
}

func TestPlanOfResumeHasWayBackOfFinishedPhase(t *testing.T) {
	b := newBackBench(t, "new", "check")
	wantCode(t, b.run(b.p), ExitFailed)
	want(t, "left", b.left(b.p), "prepare phase, prepare done, replace phase, swap done, back perhaps, start phase, configure done, new left")
}

func TestWayBackEndsTheRun(t *testing.T) {
	b := newBackBench(t, "new")
	o := b.run(b.p)
	want(t, "failure", o.Failure.Address+" "+o.Failure.WayBack+" "+o.Failure.GoOn, "task.new done etcdplay abort "+o.RunID)
	b.broken = nil
	wantCode(t, b.resume(b.p), ExitRefused)
	want(t, "effects", b.effects("new", "old"), "new=0 old=1")
}

func TestWayBackDecidesWhereResumeGoes(t *testing.T) {
	for name, c := range map[string]struct {
		broken  []string
		code    int
		effects string
	}{
		"refused":           {[]string{"new", "check"}, ExitOK, "configure=1 new=1 undo=0 old=0"},
		"rescue incomplete": {[]string{"new", "check", "release"}, ExitFailed, "configure=1 new=0 undo=1 old=1"},
		"committed":         {[]string{"new", "old"}, ExitFailed, "configure=1 new=0 undo=1 old=1"},
	} {
		b := newBackBench(t, c.broken...)
		wantCode(t, b.run(b.p), ExitFailed)
		b.broken = nil
		wantCode(t, b.resume(b.p), c.code)
		want(t, name, b.effects("configure", "new", "undo", "old"), c.effects)
	}
}

func TestWayBackKeepsFirstAbortOpen(t *testing.T) {
	b := newBackBench(t, "new", "check")
	wantCode(t, b.run(b.p), ExitFailed)
	wantCode(t, b.abort(), ExitFailed)
	want(t, "state", string(b.record().State), string(RunFailed))
	wantCode(t, b.abort(), ExitOK)
	want(t, "state", string(b.record().State), string(RunAborted))
	want(t, "effects", b.effects("halt", "release", "undo"), "halt=3 release=3 undo=0")
}

func TestWayBackWaitsAfterCtrlC(t *testing.T) {
	b := newBackBench(t)
	stop := make(chan struct{})
	b.site.after = func(key string) error {
		if key == "configure" {
			close(stop)
		}
		return nil
	}
	wantCode(t, Run(t.Context(), b.p, b.env, nil, RunOptions{StateDir: b.state, Stop: stop}), ExitInterrupted)
	want(t, "effects", b.effects("halt", "release"), "halt=0 release=0")
	plan, err := PlanAbort(t.Context(), b.p, b.env, b.record(), false)
	if err != nil || plan.Counts.Changes != 4 {
		t.Fatalf("got %+v, %v, want the four changes of the way back", plan, err)
	}
	wantCode(t, b.abort(), ExitOK)
	want(t, "effects", b.effects("new", "old"), "new=0 old=1")
}
