package runs

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// TestRescueKnowsWhatWasDone holds that a rescue sees the same of its phase in the process that
// has failed and in one that finishes it, and that this one decides again on what was skipped.
func TestRescueKnowsWhatWasDone(t *testing.T) {
	type results struct {
		Changed bool `play:"changed"`
	}
	for cause, changed := range map[error]cty.Value{
		engine.Definite(errors.New("no room")): cty.False,
		errors.New("half done"):                cty.NullVal(cty.Bool),
	} {
		b := newBench(t)
		fails := engine.Define(engine.Spec[struct{}, struct{}, results]{
			Name: "fails", Doc: "Fails.", Effect: engine.Change, Where: engine.Either,
			Apply: func(context.Context, engine.Hands, struct{}, struct{}) (results, error) { return results{}, cause },
			Settle: func(context.Context, engine.Look, struct{}, struct{}) (engine.Settlement, results, error) {
				return engine.Partial, results{}, nil
			},
		})
		b.site.before = func(string) error { return engine.Definite(errors.New("not now")) }
		status := func(s *engine.Scope, name string) string { return s.Tasks[name].GetAttr("status").AsString() }
		var seen []string
		skipped, undo, next := b.add("skipped", "skipped"), b.add("undo", "undone"), b.add("next", "next")
		skipped.When = lit(cty.False)
		undo.When = expr{f: func(s *engine.Scope) cty.Value {
			seen = append(seen, fmt.Sprint(status(s, "skipped"), " ", status(s, "later"), " ", s.Tasks["fails"].GetAttr("changed").RawEquals(changed)))
			return cty.True
		}}
		next.When = expr{f: func(s *engine.Scope) cty.Value { return cty.BoolVal(status(s, "undo") == "ok") }}
		p := b.program(&engine.Phase{
			Tasks: []*engine.Task{skipped, task(fails, "fails", nil), b.add("later", "later")}, Rescue: []*engine.Task{undo, next},
		})
		wantCode(t, Run(t.Context(), p, b.env, nil, RunOptions{StateDir: b.state}), ExitFailed)
		b.site.before = nil
		wantCode(t, Abort(t.Context(), p, b.env, b.record(), ResumeOptions{StateDir: b.state}), ExitOK)
		want(t, "what the rescue saw", strings.Join(seen, "; "), "skipped skipped true; skipped skipped true")
		want(t, "effects", b.effects("undone", "next"), "undone=1 next=1")
		if listed := strings.Contains(b.remains(), "task.fails (fails): it failed after it had changed something"); listed != changed.IsNull() {
			t.Errorf("%v: what remains is %q", cause, b.remains())
		}
	}
}

// TestAbortListsWhatItFinds lists a change that only the abort finds done, and that no rescue
// takes back.
func TestAbortListsWhatItFinds(t *testing.T) {
	b := newBench(t)
	ctx, cancel := context.WithCancel(t.Context())
	b.site.after = func(string) error {
		cancel()
		return ctx.Err()
	}
	undo := b.add("undo", "undone")
	undo.When = lit(cty.False)
	p := b.program(&engine.Phase{Name: "change", Tasks: []*engine.Task{b.add("one", "one")}, Rescue: []*engine.Task{undo}})
	wantCode(t, Run(ctx, p, b.env, nil, RunOptions{StateDir: b.state}), ExitInterrupted)
	b.site.after, b.events = nil, nil
	wantCode(t, Abort(t.Context(), p, b.env, b.record(), ResumeOptions{StateDir: b.state}), ExitOK)
	want(t, "what remains", b.remains(), "task.one (add)")
	for _, e := range b.events {
		if e.Status == Rescued {
			t.Errorf("phase %s is called rescued", e.Phase)
		}
	}
}

// remains returns the list at the end of an abort.
func (b *bench) remains() (text string) {
	for _, e := range b.events {
		if e.Kind == Finding && len(e.Diagnostics) == 1 && e.Diagnostics[0].Code == CodeRemains {
			text = strings.Join(e.Diagnostics[0].Notes, "; ")
		}
	}
	return text
}
