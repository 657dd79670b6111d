package runs

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/observe"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A member that answers late for a moment does not end a run, one that stays away
// does, and so does at once what no further look can change.
func TestRefusalThatPasses(t *testing.T) {
	for _, c := range []struct {
		name         string
		sickFrom, to int // surveys in which a member does not answer; of what the guard sees the first is number 2
		always       bool
		code, looks  int
	}{
		{name: "none", code: ExitOK, looks: 2},
		{name: "slow once", sickFrom: 2, to: 2, code: ExitOK, looks: 3},
		{name: "slow twice", sickFrom: 2, to: 3, code: ExitOK, looks: 4},
		{name: "down", sickFrom: 2, to: 99, code: ExitRefused, looks: 4},
		{name: "all healthy", always: true, code: ExitRefused, looks: 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			b := newBench(t)
			var mu sync.Mutex
			looks, atGuard := 0, 0
			b.env.Survey = func(context.Context, engine.Look, []string) world.Cluster {
				mu.Lock()
				defer mu.Unlock()
				looks++
				w := world.Cluster{Known: true, ID: "c1"}
				for _, id := range []string{"1", "2", "3"} {
					m := world.Member{ID: id, Name: "n" + id, PeerURLs: []string{"http://" + id + ":2380"}, Health: world.Healthy}
					if id == "2" && looks >= c.sickFrom && looks <= c.to {
						m.Health, m.Why = world.Unhealthy, "did not answer in time"
					}
					w.Members = append(w.Members, m)
				}
				return w
			}
			add := engine.Define(engine.Spec[countArgs, bool, joinResults]{
				Name: "join", Doc: "Joins.", Effect: engine.Change, Where: engine.Controller, Surveyed: true,
				Observe: func(context.Context, engine.Look, countArgs) (bool, error) { return false, nil },
				Plan: func(engine.Planning, countArgs, bool) (engine.Planned, joinResults) {
					return engine.Planned{Needed: true}, joinResults{ID: "4"}
				},
				Guard: func(_ string, _ countArgs, _ bool, w *world.World) world.Verdict {
					healthy := w.Cluster.Budget().Healthy == 3
					return world.Verdict{Checks: []world.Check{{ID: "Q9", Holds: healthy && !c.always, Text: "a voter is down"}}}
				},
				Apply: func(context.Context, engine.Hands, countArgs, bool) (joinResults, error) {
					mu.Lock()
					defer mu.Unlock()
					atGuard = looks
					return joinResults{ID: "4"}, nil
				},
				Settle: func(context.Context, engine.Look, countArgs, bool) (engine.Settlement, joinResults, error) {
					return engine.NotDone, joinResults{}, nil
				},
				Advance: func(string, string, countArgs, joinResults, *world.World) {},
			})
			p := b.program(&engine.Phase{Tasks: []*engine.Task{task(add, "in", map[string]engine.Expr{"key": str("4")})}})
			p.Cluster.Endpoints = []string{"http://127.0.0.1:2379"}
			wantCode(t, Run(context.Background(), p, b.env, nil, RunOptions{StateDir: b.state}), c.code)
			if c.code == ExitOK && atGuard != c.looks {
				t.Errorf("acted after %d surveys, want %d", atGuard, c.looks)
			}
			if c.code != ExitOK && (atGuard != 0 || looks < c.looks) {
				t.Errorf("acted after %d surveys, and made %d", atGuard, looks)
			}
			told := 0
			for _, e := range b.events {
				if e.Kind == TaskProgress && strings.Contains(e.Message, "checking again") {
					told++
				}
			}
			if told != c.looks-2 {
				t.Errorf("reported %d times that it checks again, want %d", told, c.looks-2)
			}
		})
	}
}

// TestPlannedRefusalThatPasses is the same for a plan.
func TestPlannedRefusalThatPasses(t *testing.T) {
	for sick, refused := range map[int]bool{1: false, 99: true} { // surveys in which a member does not answer
		t.Run(strconv.Itoa(sick), func(t *testing.T) {
			t.Parallel()
			b := newBench(t)
			looks := 0
			b.env.Survey = func(context.Context, engine.Look, []string) world.Cluster {
				looks++
				m := world.Member{ID: "1", Health: world.Healthy}
				if looks <= sick {
					m.Health = world.Unhealthy
				}
				return world.Cluster{Known: true, Members: []world.Member{m}}
			}
			join := engine.Define(engine.Spec[countArgs, bool, joinResults]{
				Name: "join", Doc: "Joins.", Effect: engine.Change, Where: engine.Controller, Surveyed: true,
				Observe: func(context.Context, engine.Look, countArgs) (bool, error) { return false, nil },
				Plan: func(engine.Planning, countArgs, bool) (engine.Planned, joinResults) {
					return engine.Planned{Needed: true}, joinResults{}
				},
				Guard: func(_ string, _ countArgs, _ bool, w *world.World) world.Verdict {
					return world.Verdict{Checks: []world.Check{{ID: "Q9", Holds: w.Cluster.Budget().Healthy == 1, Text: "a voter is down"}}}
				},
				Apply: func(context.Context, engine.Hands, countArgs, bool) (joinResults, error) { return joinResults{}, nil },
				Settle: func(context.Context, engine.Look, countArgs, bool) (engine.Settlement, joinResults, error) {
					return engine.NotDone, joinResults{}, nil
				},
				Advance: func(string, string, countArgs, joinResults, *world.World) {},
			})
			p := b.program(&engine.Phase{Tasks: []*engine.Task{task(join, "in", map[string]engine.Expr{"key": str("4")})}})
			p.Cluster.Endpoints = []string{"http://127.0.0.1:2379"}
			plan, err := MakePlan(t.Context(), p, b.env)
			if err != nil {
				t.Fatal(err)
			}
			if got := len(plan.Failed) > 0; got != refused || looks != min(sick, observe.SurveysAgain)+1 {
				t.Errorf("refused %v after %d surveys, want %v", got, looks, refused)
			}
		})
	}
}

// Rounds of a parallel task that stop members count each other, in the plan and in the run.
func TestParallelStopsKeepTheQuorum(t *testing.T) {
	b := newBench(t)
	b.env.Survey = func(context.Context, engine.Look, []string) world.Cluster { return village(3) }
	var stopped atomic.Int32
	restart := b.site.addType(func(s *engine.Spec[addArgs, addState, addResults]) {
		s.Guard = func(host string, _ addArgs, _ addState, w *world.World) world.Verdict {
			v := w.Cluster.MayStop(host, "", false)
			v.Stops = true
			return v
		}
		s.Apply = func(_ context.Context, h engine.Hands, _ addArgs, _ addState) (addResults, error) {
			if stopped.Add(1) == 1 {
				<-h.Failed // the member is down until another round has ended
			}
			return addResults{}, engine.ErrDefinite
		}
	})
	all := task(restart, "all", map[string]engine.Expr{"key": str("one"), "value": str("v")})
	all.OnEach, all.Parallel = hosts("a", "b"), lit(cty.NumberIntVal(2))
	p := b.program(&engine.Phase{Tasks: []*engine.Task{all}})
	p.Cluster.Endpoints = []string{"http://127.0.0.1:2379"}
	plan, err := MakePlan(t.Context(), p, b.env)
	if err != nil || len(plan.Failed) != 1 || !strings.Contains(plan.Failed[0].Detail, "Q8: stopping b leaves 1 of 3") {
		t.Errorf("the plan: got %v, %v; want a refusal by Q8", plan.Failed, err)
	}
	Run(t.Context(), p, b.env, nil, RunOptions{StateDir: b.state})
	if got := stopped.Load(); got != 1 {
		t.Errorf("a run without a plan has stopped %d members, want 1", got)
	}
}
