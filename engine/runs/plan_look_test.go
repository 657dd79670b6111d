package runs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
)

// TestLookTakesAsLongAsItsTask holds the time of a look in a plan against that of
// its task, and the time that a host has to answer against that of a plan: a
// snapshot of some GiB is read for minutes, and a dead host is told at once.
func TestLookTakesAsLongAsItsTask(t *testing.T) {
	b := newBench(t)
	left := func(ctx context.Context) time.Duration {
		deadline, ok := ctx.Deadline()
		if !ok {
			t.Error("a plan waits without end")
		}
		return time.Until(deadline)
	}
	var looks []time.Duration
	slow := engine.Define(engine.Spec[countArgs, int, countResults]{
		Name: "slow", Doc: "Reads for long.", Effect: engine.Read, Where: engine.OnHost, Timeout: 20 * time.Minute,
		Observe: func(ctx context.Context, l engine.Look, _ countArgs) (int, error) {
			looks = append(looks, left(ctx))
			if _, err := l.At(ctx, "b"); err != nil {
				return 0, err
			}
			l.Say("reading %s", "all")
			l.Progress(1, 2)
			return 1, nil
		},
		Report: func(_ countArgs, n int) countResults { return countResults{Count: n} },
	})
	var waits []time.Duration
	connect := b.env.Host
	b.env.Host = func(ctx context.Context, spec engine.HostSpec) (conn.Host, error) {
		waits = append(waits, left(ctx))
		return connect(ctx, spec)
	}
	var told []string
	b.env.Looking = func(e Event) {
		told = append(told, strings.TrimSpace(fmt.Sprintf("%s %s %s %s %d/%d", e.Kind, e.Address, e.Host, e.Message, e.Done, e.Total)))
	}
	first := b.onHost(task(slow, "first", map[string]engine.Expr{"key": str("k")}), "a")
	second := b.onHost(task(slow, "second", map[string]engine.Expr{"key": str("k")}), "a")
	second.Timeout = str("3h")
	if plan, err := MakePlan(t.Context(), b.program(&engine.Phase{Tasks: []*engine.Task{first, second}}), b.env); err != nil || len(plan.Failed) > 0 {
		t.Fatal(err, plan.Failed)
	}
	if len(looks) != 2 || looks[0] < 19*time.Minute || looks[0] > 20*time.Minute || looks[1] < 179*time.Minute {
		t.Errorf("looks may take %v, want 20m and 3h", looks)
	}
	if len(waits) != 2 || slices.Max(waits) > planner.ConnectTimeout {
		t.Errorf("hosts may take %v to answer, want at most %s each", waits, planner.ConnectTimeout)
	}
	want(t, "told", strings.Join(told[:4], "\n"), "task_start task.first a  0/0\ntask_progress task.first a reading all 0/0\n"+
		"task_progress task.first a  1/2\ntask_end task.first a  0/0")
}

// TestLookGivesUp ends a look when the time of its task is over, and says how long
// that was.
func TestLookGivesUp(t *testing.T) {
	b := newBench(t)
	stuck := engine.Define(engine.Spec[countArgs, int, countResults]{
		Name: "stuck", Doc: "Waits for what never comes.", Effect: engine.Read, Where: engine.Controller,
		Observe: func(ctx context.Context, _ engine.Look, _ countArgs) (int, error) {
			<-ctx.Done()
			return 0, ctx.Err()
		},
		Report: func(countArgs, int) countResults { return countResults{} },
	})
	it := task(stuck, "it", map[string]engine.Expr{"key": str("k")})
	it.Timeout = str("1ms")
	plan, err := MakePlan(t.Context(), b.program(&engine.Phase{Tasks: []*engine.Task{it}}), b.env)
	if err != nil || len(plan.Failed) != 1 || !strings.Contains(plan.Failed[0].Detail, "Timed out after 1ms") || !errors.Is(plan.Err(), context.DeadlineExceeded) {
		t.Errorf("got %v, %+v", err, plan)
	}
}

// TestLookTogether reads the hosts of a parallel loop at the same time, and plans them in order.
func TestLookTogether(t *testing.T) {
	b := newBench(t)
	var arrived sync.WaitGroup
	arrived.Add(2)
	meet := engine.Define(engine.Spec[countArgs, string, countResults]{
		Name: "meet", Doc: "Waits for the other host.", Effect: engine.Read, Where: engine.OnHost, Timeout: 10 * time.Second,
		Observe: func(ctx context.Context, l engine.Look, _ countArgs) (string, error) {
			if l.Host.Name() == "c" {
				return "", errors.New("no")
			}
			arrived.Done()
			met := make(chan struct{})
			go func() {
				defer close(met)
				arrived.Wait()
			}()
			select {
			case <-met:
				return l.Host.Name(), nil
			case <-ctx.Done():
				return "", errors.New("nobody came")
			}
		},
		Report: func(_ countArgs, name string) countResults { return countResults{Count: int(name[0])} },
	})
	each := task(meet, "each", map[string]engine.Expr{"key": str("k")})
	each.OnEach, each.Parallel = hosts("b", "a"), lit(cty.NumberIntVal(2))
	plan, err := MakePlan(t.Context(), b.program(&engine.Phase{Tasks: []*engine.Task{each}}), b.env)
	if err != nil || len(plan.Failed) > 0 {
		t.Fatal(err, plan.Failed)
	}
	var got []string
	for _, e := range plan.Entries {
		count, _ := e.Results.GetAttr("count").AsBigFloat().Int64()
		got = append(got, fmt.Sprint(e.Number, e.Host, " ", string(rune(count))))
	}
	want(t, "planned", strings.Join(got, "\n"), "1b b\n2a a")

	each.OnEach = hosts("c", "d")
	arrived.Add(1)
	plan, err = MakePlan(t.Context(), b.program(&engine.Phase{Tasks: []*engine.Task{each}}), b.env)
	if err != nil || len(plan.Failed) != 1 || plan.Failed[0].Detail != "On c: no." {
		t.Errorf("got %v, %v", plan.Failed, err)
	}
}
