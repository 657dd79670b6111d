package runs

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

var lostKeys = engine.Loss{What: "2 keys", Detail: "No backup has them.", Typed: "lose the keys"}

// losing returns a program that adds the keys one and two. The second task loses what find returns.
func (b *bench) losing(find func() engine.Loss) *engine.Program {
	ty := b.site.addType(func(s *engine.Spec[addArgs, addState, addResults]) {
		s.Loses = func(context.Context, engine.Look, addArgs, *world.World) engine.Loss { return find() }
	})
	second := task(ty, "two", map[string]engine.Expr{"key": str("two"), "value": str("v")})
	return b.program(&engine.Phase{Tasks: []*engine.Task{b.add("one", "one"), second}})
}

func TestLossNeedsItsConfirmation(t *testing.T) {
	for name, c := range map[string]struct {
		appearsAfter int // changes
		whenDeclined string
	}{
		"in the plan":    {0, "one=0 two=0"},
		"during the run": {1, "one=1 two=0"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			typed, asked := "yes", 0
			b.env.Ask = func(_ context.Context, q Question) (string, bool, error) {
				asked++
				return typed, typed == q.Typed, nil
			}
			p := b.losing(func() engine.Loss {
				if len(b.site.lines("one")) < c.appearsAfter {
					return engine.Loss{}
				}
				return lostKeys
			})
			wantCode(t, b.run(p), ExitInterrupted)
			wantCode(t, b.resume(p), ExitInterrupted)
			if got := b.effects("one", "two"); got != c.whenDeclined {
				t.Errorf("without the confirmation: got %s, want %s", got, c.whenDeclined)
			}
			typed = lostKeys.Typed
			wantCode(t, b.resume(p), ExitOK)
			if got := b.effects("one", "two"); got != "one=1 two=1" || asked != 3 {
				t.Errorf("got %s after %d questions, want both keys after 3", got, asked)
			}
		})
	}
}

func TestUnknownLossIsAWarning(t *testing.T) {
	b := newBench(t)
	p := b.losing(func() engine.Loss { return engine.Loss{What: "keys", Detail: "The data cannot be read."} })
	plan, err := MakePlan(t.Context(), p, b.env)
	if err != nil {
		t.Fatal(err)
	}
	if len(plan.Losses) != 0 || len(plan.Notes) != 1 || plan.Notes[0].Summary != "Cannot tell whether the cluster loses keys" {
		t.Errorf("got the losses %v and the warnings %v, want only a warning", plan.Losses, plan.Notes)
	}
	b.env.Ask = nil
	wantCode(t, b.run(p), ExitOK)
}

func TestQuestionAboutLossHasNoTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		b.env.Ask = func(ctx context.Context, q Question) (string, bool, error) {
			engine.Sleep(ctx, 3*time.Minute)
			return q.Typed, true, ctx.Err()
		}
		wantCode(t, b.run(b.losing(func() engine.Loss {
			if len(b.site.lines("one")) == 0 {
				return engine.Loss{}
			}
			return lostKeys
		})), ExitOK)
	})
}
