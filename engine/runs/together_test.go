package runs

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
)

type addSpec = engine.Spec[addArgs, addState, addResults]

// onAllHosts returns a program whose one task adds the keys a, b and c at the same time, on the hosts of these names.
func (b *bench) onAllHosts(change func(*addSpec)) *engine.Program {
	host := expr{f: func(s *engine.Scope) cty.Value { return s.Target.GetAttr("name") }}
	each := task(b.site.addType(change), "each", map[string]engine.Expr{"key": host, "value": str("v")})
	each.OnEach, each.Parallel = hosts("a", "b", "c"), lit(cty.NumberIntVal(3))
	return b.program(&engine.Phase{Tasks: []*engine.Task{each}})
}

// observeWith calls f before each observation. Its error is that of the observation.
func observeWith(s *addSpec, f func(l engine.Look, key string) error) {
	observe := s.Observe
	s.Observe = func(ctx context.Context, l engine.Look, a addArgs) (addState, error) {
		if err := f(l, a.Key); err != nil {
			return addState{}, err
		}
		return observe(ctx, l, a)
	}
}

func TestTogetherAwaitsAllGuards(t *testing.T) {
	for isTogether, effects := range map[bool]string{true: "a=0 b=0 c=0", false: "a=1 b=1 c=0"} {
		synctest.Test(t, func(t *testing.T) {
			b := newBench(t)
			var observations atomic.Int32 // of c; the second is that of the run
			p := b.onAllHosts(func(s *addSpec) {
				s.Together = isTogether
				observeWith(s, func(_ engine.Look, key string) error {
					if key == "c" {
						observations.Add(1)
						time.Sleep(time.Second)
					}
					return nil
				})
				s.Guard = func(host string, _ addArgs, _ addState, _ *world.World) world.Verdict {
					isRefused := host == "c" && observations.Load() == 2
					return world.Verdict{Checks: []world.Check{{ID: "test", Holds: !isRefused, Text: "it is unsafe"}}}
				}
			})
			o := b.run(p)
			want(t, "effects", b.effects("a", "b", "c"), effects)
			want(t, "failure", o.Failure.Address, `task.each["c"]`)
			wantCode(t, b.resume(p), ExitOK)
			want(t, "effects after the resume", b.effects("a", "b", "c"), "a=1 b=1 c=1")
		})
	}
}

func TestTogetherResumesBesideDoneRounds(t *testing.T) {
	for isScenario, effects := range map[bool]string{false: "a=1 b=0 c=1", true: "a=1 b=0 c=0"} {
		b := newBench(t)
		b.env.Scenario = isScenario
		fail := "b"
		b.failing(&fail)
		p := b.onAllHosts(func(s *addSpec) {
			s.Together = true
		})
		wantCode(t, b.run(p), ExitFailed)
		want(t, "effects", b.effects("a", "b", "c"), effects)
		fail = ""
		wantCode(t, b.resume(p), ExitOK)
		want(t, "effects after the resume", b.effects("a", "b", "c"), "a=1 b=1 c=1")
	}
}

// An answer may take minutes, so every round observes again, and not only the one that has asked.
func TestParallelRoundsAskOnceAboutLoss(t *testing.T) {
	for isAccepted, wanted := range map[bool]string{
		true:  "1 question, 3 later observations, a=1 b=1 c=1",
		false: "1 question, 0 later observations, a=0 b=0 c=0",
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newBench(t)
			var asked, later atomic.Int32
			b.env.Ask = func(_ context.Context, q Question) (string, bool, error) {
				asked.Add(1)
				return q.Typed, isAccepted, nil
			}
			b.run(b.onAllHosts(func(s *addSpec) {
				s.Together = true
				observeWith(s, func(engine.Look, string) error {
					later.Add(asked.Load())
					time.Sleep(time.Second)
					return nil
				})
				s.Loses = findLossAfterPlan
			}))
			want(t, "result", fmt.Sprintf("%d question, %d later observations, %s", asked.Load(), later.Load(), b.effects("a", "b", "c")), wanted)
		})
	}
}

func findLossAfterPlan(_ context.Context, l engine.Look, _ addArgs, _ *world.World) engine.Loss {
	if l.Began.IsZero() {
		return engine.Loss{}
	}
	return lostKeys
}

func TestUnconfirmedLossIsReportedOnce(t *testing.T) {
	// A round that fails earlier, and for another reason, must not hide the loss.
	for failing, findings := range map[string]int{"": 1, "a": 2} {
		synctest.Test(t, func(t *testing.T) {
			b := newBench(t)
			b.env.Ask = nil
			var reported []string
			b.env.Emit = func(e Event) {
				if e.Kind == TaskEnd && len(e.Diagnostics) > 0 {
					reported = append(reported, e.Address)
				}
			}
			o := b.run(b.onAllHosts(func(s *addSpec) {
				s.Together = true
				s.Loses = findLossAfterPlan
				observeWith(s, func(l engine.Look, key string) error {
					time.Sleep(time.Second) // all rounds begin
					if key == failing && !l.Began.IsZero() {
						return errors.New("no answer")
					}
					time.Sleep(time.Second)
					return nil
				})
			}))
			wantCode(t, o, ExitFailed)
			if len(reported) != findings || reported[0] != o.Failure.Address {
				t.Errorf("rounds with a finding: got %v, want %d, beginning with %s", reported, findings, o.Failure.Address)
			}
			want(t, "effects", b.effects("a", "b", "c"), "a=0 b=0 c=0")
		})
	}
}

func TestAbortSettlesRoundBehindUnbegunOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		isDown := true
		b.site.after = func(string) error { return conn.ErrOutcomeUnknown }
		p := b.onAllHosts(func(s *addSpec) {
			observeWith(s, func(l engine.Look, key string) error {
				if key == "b" || l.Began.IsZero() {
					return nil
				}
				time.Sleep(time.Second)
				return errors.New("no answer")
			})
			settle := s.Settle
			s.Settle = func(ctx context.Context, l engine.Look, a addArgs, before addState) (engine.Settlement, addResults, error) {
				if isDown {
					return "", addResults{}, conn.ErrUnreachable
				}
				return settle(ctx, l, a, before)
			}
		})
		b.run(p)
		isDown = false
		var settled []string
		b.env.Emit = func(e Event) {
			if e.Kind == TaskEnd && e.How == Reconciled {
				settled = append(settled, e.Address)
			}
		}
		wantCode(t, b.abort(p), ExitOK)
		want(t, "settled", strings.Join(settled, " "), `task.each["b"]`)
	})
}

func TestPlanObservesParallelChangesAtOnce(t *testing.T) {
	for width, wanted := range map[int64]string{3: "1s", 2: "3s"} {
		synctest.Test(t, func(t *testing.T) {
			b := newBench(t)
			p := b.onAllHosts(func(s *addSpec) {
				observeWith(s, func(engine.Look, string) error {
					time.Sleep(time.Second)
					return nil
				})
			})
			p.Phases[0].Tasks[0].Parallel = lit(cty.NumberIntVal(width))
			begun := time.Now()
			if _, err := MakePlan(t.Context(), p, b.env); err != nil {
				t.Fatal(err)
			}
			want(t, "time by the bubble's clock", time.Since(begun).String(), wanted)
		})
	}
}
