package operation

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// fullWait is the time-out of a survey, in trips.
const fullWait = int(3*time.Second/trip) + 1

var onSpare = []string{"failed=demo-etcd-2", "replacement=demo-etcd-4"}

func bootWithSpare(t *testing.T) *sandbox.Sandbox { return bootSandbox(t, 3, 1) }

func addressOfSecond(b *Binding) string {
	return strings.TrimPrefix(b.Program.Cluster.Endpoints[1], "http://")
}

// TestSilentMemberWaits counts full waits by the clock of a bubble: the plan has one, and the run has one before the removal.
func TestSilentMemberWaits(t *testing.T) {
	box := bootWithSpare(t)
	failed, err := box.Host(t.Context(), "demo-etcd-2")
	if err == nil {
		err = failed.Units().Stop(t.Context(), box.Unit())
	}
	if err != nil {
		t.Fatal(err)
	}
	b, line := bindFar(t, box, "replace-member", onSpare...)
	line.silent = addressOfSecond(b)
	countTrips(t, "replace", line, planAndRun(b, 40+fullWait, 120+fullWait))
}

// dropUntil drops the connections to the second member until isBack is set. Earlier attempts stay unanswered, so the
// pending request does not notice the return at once.
func dropUntil(b *Binding, isBack *atomic.Bool) runs.Env {
	env := b.Env()
	env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		if addr == addressOfSecond(b) && !isBack.Load() {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return b.Hosts.Dial(ctx, addr)
	}
	return env
}

func TestSilentMemberReturns(t *testing.T) {
	box := bootWithSpare(t)
	for _, c := range []struct {
		name, task string // the member returns when this task begins
		vars       []string
	}{
		{"before its stop", "task.stop", onSpare[:1]},
		{"before its removal", "task.old", onSpare},
	} {
		_, line := bindFar(t, box, "replace-member", c.vars...)
		line.settle()
		b, _ := bindFar(t, box, "replace-member", c.vars...) // without connections
		var isBack atomic.Bool
		env := dropUntil(b, &isBack)
		env.Emit = func(e runs.Event) {
			if e.Kind == runs.TaskStart && e.Address == c.task {
				isBack.Store(true)
			}
		}
		plan, err := runs.MakePlan(t.Context(), b.Program, env)
		if err != nil || len(plan.Failed) > 0 {
			t.Fatal("plan:", err, plan)
		}
		end := runs.Run(t.Context(), b.Program, env, plan, runs.RunOptions{StateDir: env.StateDir})
		if end.Err == nil || !strings.Contains(end.Err.Error(), "Q7") {
			t.Errorf("%s: got %v, want a refusal by Q7", c.name, end.Err)
		}
		if end.Failure != nil && strings.Contains(end.Err.Error(), "would stop it") && !strings.Contains(end.Failure.GoOn, "abort") {
			t.Errorf("%s: got the advice %q, want abort", c.name, end.Failure.GoOn)
		}
		record, err := runs.OpenRun(env.StateDir, end.RunID)
		if err != nil {
			t.Fatal(err)
		}
		end = runs.Resume(t.Context(), b.Program, env, record, runs.ResumeOptions{StateDir: env.StateDir})
		if end.Err == nil || !strings.Contains(end.Err.Error(), "Q7") {
			t.Errorf("%s, resumed: got %v, want a refusal by Q7", c.name, end.Err)
		}
		now := env.Survey(t.Context(), runs.ReadOnlyLook(b.Program, env), b.Program.Cluster.Endpoints)
		if m := now.Member(plan.Cluster.OnHost("demo-etcd-2").ID); m == nil || m.Health != world.Healthy {
			t.Fatalf("%s: got %+v, want the member to serve", c.name, m)
		}
	}
}

// TestSlowMemberRefusesNoPlan has a member answer only when the plan is about to be refused because of it.
func TestSlowMemberRefusesNoPlan(t *testing.T) {
	b, _ := bindFar(t, bootWithSpare(t), "replace-member", "failed=demo-etcd-3", "even_if_healthy=true")
	var isBack atomic.Bool
	env := dropUntil(b, &isBack)
	survey := env.Survey
	env.Survey = func(ctx context.Context, l engine.Look, endpoints []string) world.Cluster {
		isBack.Store(l.Silence == engine.AwaitSilent)
		return survey(ctx, l, endpoints)
	}
	plan, err := runs.MakePlan(t.Context(), b.Program, env)
	if err != nil {
		t.Fatal(err)
	}
	if len(plan.Failed) > 0 {
		t.Errorf("got %v, want no refusal", plan.Failed)
	}
}
