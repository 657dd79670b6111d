package runs

import (
	"context"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

type leaderResults struct {
	Leader string `play:"leader"`
	Name   string `play:"name"`
}

type leadArgs struct {
	Who string `play:"who,required"`
}

// leaderTypes are a task that makes a member lead, and one that reads who leads.
func leaderTypes() (lead, read *engine.Type) {
	lead = engine.Define(engine.Spec[leadArgs, struct{}, struct{}]{
		Name: "lead", Doc: "Leads.", Effect: engine.Change, Where: engine.Controller,
		Plan: func(engine.Planning, leadArgs, struct{}) (engine.Planned, struct{}) {
			return engine.Planned{Needed: true}, struct{}{}
		},
		Apply:   func(context.Context, engine.Hands, leadArgs, struct{}) (struct{}, error) { return struct{}{}, nil },
		Advance: func(_, _ string, a leadArgs, _ struct{}, w *world.World) { w.Cluster.Leader = a.Who },
	})
	read = engine.Define(engine.Spec[struct{}, struct{}, leaderResults]{
		Name: "leader", Doc: "Reads.", Effect: engine.Read, Where: engine.Controller,
		Observe: func(context.Context, engine.Look, struct{}) (struct{}, error) { return struct{}{}, nil },
		Report:  func(struct{}, struct{}) leaderResults { return leaderResults{} },
		Model: func(_ string, _ struct{}, w *world.World) (leaderResults, []string, bool) {
			return leaderResults{Leader: w.Cluster.Leader, Name: "demo"}, nil, true
		},
	})
	return lead, read
}

// TestPerhapsChanged: after a change that is perhaps made, a plan states only what is so either
// way. Within a part that perhaps runs, its tasks follow each other.
func TestPerhapsChanged(t *testing.T) {
	b := newBench(t)
	lead, read := leaderTypes()
	makes := func(name, who string) *engine.Task {
		return task(lead, name, map[string]engine.Expr{"who": str(who)})
	}
	reads := func(name string) *engine.Task { return task(read, name, nil) }
	unknown := lit(cty.UnknownVal(cty.Bool))
	perhaps := makes("perhaps", "b")
	perhaps.When = unknown
	plan, err := MakePlan(context.Background(), b.program(
		&engine.Phase{Tasks: []*engine.Task{makes("first", "a"), reads("certain"), perhaps, reads("doubtful")}},
		&engine.Phase{When: unknown, Tasks: []*engine.Task{makes("within", "c"), reads("inside")}},
		&engine.Phase{Tasks: []*engine.Task{makes("last", "d"), reads("again")}},
	), b.env)
	if err != nil || len(plan.Failed) > 0 {
		t.Fatal(err, plan.Failed)
	}
	for name, want := range map[string]cty.Value{
		"certain": cty.StringVal("a"), "doubtful": cty.UnknownVal(cty.String).RefineNotNull(),
		"inside": cty.StringVal("c"), "again": cty.StringVal("d"),
	} {
		r := entryAt(t, plan, "task."+name).Results
		if got := r.GetAttr("leader"); !got.RawEquals(want) {
			t.Errorf("%s: the leader is %#v, want %#v", name, got, want)
		}
		if got := r.GetAttr("name"); !got.RawEquals(cty.StringVal("demo")) {
			t.Errorf("%s: the name is %#v, want what is so either way", name, got)
		}
	}
}

// TestUnknownLoopKeepsMembers: a playbook is called for each element of a list that is not known yet.
// If it changes no members, the plan still says how many are left while a later task stops one. Who
// leads is not known either way.
func TestUnknownLoopKeepsMembers(t *testing.T) {
	for _, keeps := range []bool{true, false} {
		b := newBench(t)
		b.env.Survey = func(context.Context, engine.Look, []string) world.Cluster {
			return world.Cluster{Known: true, Leader: "1", Members: []world.Member{
				{ID: "1", Host: "a", Health: world.Healthy}, {ID: "2", Host: "b", Health: world.Healthy}, {ID: "3", Host: "c", Health: world.Healthy},
			}}
		}
		_, read := leaderTypes()
		inner := b.site.addType(func(s *engine.Spec[addArgs, addState, addResults]) { s.KeepsMembers = keeps })
		stops := b.site.addType(func(s *engine.Spec[addArgs, addState, addResults]) {
			s.Guard = func(string, addArgs, addState, *world.World) world.Verdict { return world.Verdict{Stops: true} }
		})
		call := b.call("each", "k")
		call.ForEach = lit(cty.UnknownVal(cty.List(cty.String)))
		call.Call.Bind = func(cty.Value, *engine.Scope) (*engine.Program, engine.Diagnostics) {
			return b.program(&engine.Phase{Tasks: []*engine.Task{task(inner, "in", map[string]engine.Expr{"key": str("k"), "value": str("v")})}}), nil
		}
		stop := task(stops, "stop", map[string]engine.Expr{"key": str("s"), "value": str("v")})
		stop.On = onHost("b")
		p := b.program(&engine.Phase{Tasks: []*engine.Task{call, stop, task(read, "leader", nil)}})
		p.Cluster.Endpoints = []string{"http://127.0.0.1:2379"}
		plan, err := MakePlan(context.Background(), p, b.env)
		if err != nil || len(plan.Failed) > 0 {
			t.Fatal(err, plan.Failed)
		}
		during := entryAt(t, plan, "task.stop").During
		if want := (world.Budget{Known: true, Healthy: 2, Voters: 3, Quorum: 2}); keeps != (during != nil) || keeps && *during != want {
			t.Errorf("members are kept: %t: while one is stopped: got %v, want %v", keeps, during, want)
		}
		if entryAt(t, plan, "task.leader").Results.GetAttr("leader").IsKnown() {
			t.Errorf("members are kept: %t: the plan says who leads", keeps)
		}
	}
}
