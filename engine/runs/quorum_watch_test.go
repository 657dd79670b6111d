package runs

import (
	"context"
	"encoding/json"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/maxage"
	"github.com/etcdplay/etcdplay/engine/world"
)

// village is a cluster of three on the hosts a, b and c; the first so many are
// healthy.
func village(healthy int) world.Cluster {
	c := world.Cluster{Known: true, ID: "c1"}
	for i, host := range []string{"a", "b", "c"} {
		m := world.Member{ID: host, Name: host, Host: host, Health: world.Unhealthy}
		if i < healthy {
			m.Health = world.Healthy
		}
		c.Members = append(c.Members, m)
	}
	return c
}

// The time in which a task has a member down counts, also where all is as before
// when it ends.
func TestExposureWhileAMemberRestarts(t *testing.T) {
	b := newBench(t)
	now := b.env.Identity.StartedAt
	b.env.Now = func() time.Time { return now }
	b.env.Survey = func(context.Context, engine.Look, []string) world.Cluster { return village(3) }
	restart := b.site.addType(func(s *engine.Spec[addArgs, addState, addResults]) {
		apply := s.Apply
		s.Guard = func(string, addArgs, addState, *world.World) world.Verdict { return world.Verdict{Stops: true} }
		s.Apply = func(ctx context.Context, h engine.Hands, a addArgs, st addState) (addResults, error) {
			now = now.Add(5 * time.Second)
			return apply(ctx, h, a, st)
		}
	})
	first := task(restart, "first", map[string]engine.Expr{"key": str("one"), "value": str("v")})
	first.On = onHost("a")
	p := b.program(&engine.Phase{Tasks: []*engine.Task{first}})
	p.Cluster.Endpoints = []string{"http://127.0.0.1:2379"}
	o := b.run(p)
	wantCode(t, o, ExitOK)
	if o.Exposed != 5*time.Second {
		t.Errorf("exposed: got %s, want 5s", o.Exposed)
	}
}

func TestOutageOfAnAbortCountsOnce(t *testing.T) {
	b := newBench(t)
	var seconds atomic.Int64
	began := b.env.Identity.StartedAt
	b.env.Now = func() time.Time { return began.Add(time.Duration(seconds.Load()) * time.Second) }
	b.env.Survey = func(context.Context, engine.Look, []string) world.Cluster { return village(1) }
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	b.site.after = func(key string) error {
		seconds.Add(5)
		if key == "one" {
			interrupt()
			return ctx.Err()
		}
		return nil
	}
	p := b.program(&engine.Phase{Tasks: []*engine.Task{b.add("one", "one"), b.add("two", "two")}, Rescue: []*engine.Task{b.add("undo", "undone")}})
	p.Cluster.Endpoints = []string{"http://127.0.0.1:2379"}
	wantCode(t, Run(ctx, p, b.env, nil, RunOptions{StateDir: b.state}), ExitInterrupted)
	wantCode(t, Abort(t.Context(), p, b.env, b.record(), ResumeOptions{StateDir: b.state}), ExitOK)
	if end := b.events[len(b.events)-1]; end.NoQuorum != 10*time.Second || end.Exposed != end.NoQuorum {
		t.Errorf("got %s without a quorum of %s, want 10s of 10s", end.NoQuorum, end.Exposed)
	}
}

// What a killed process has measured is in the times of its lines. The lines of
// the first case are as version 0.1.0 wrote them.
func TestExposureOfAKilledProcess(t *testing.T) {
	const (
		three = `{"known":true,"voters":3,"quorum":2,"healthy":3}`
		two   = `{"known":true,"voters":3,"quorum":2,"healthy":2}`
		begin = `{"t":"incarnation","n":%d,"at":"2026-11-22T09:55:%02dZ"}`
		q8    = `{"checks":[{"id":"Q8","holds":true,"text":"stopping a leaves 2 of 3 voters healthy, quorum 2","help":""}]}`
	)
	at := func(kind string, second int, more string) string {
		return fmt.Sprintf(`{"t":%q,"task":"task.x","at":"2026-11-22T09:55:%02dZ"%s}`, kind, second, more)
	}
	for name, c := range map[string]struct {
		lines []string
		want  time.Duration
		died  bool // it left the cluster unable to lose a member
	}{
		"a restart": {[]string{
			fmt.Sprintf(begin, 1, 0), at("intent", 1, `,"budget":`+three+`,"verdict":`+q8), at("done", 5, ""), at("answer", 9, ""),
		}, 4 * time.Second, false},
		"killed while it restarts": {[]string{
			fmt.Sprintf(begin, 1, 0), at("intent", 1, `,"budget":`+three+`,"meanwhile":`+two), at("loop", 3, ""),
		}, 2 * time.Second, true},
		"a stop, and a resume that is killed too": {[]string{
			fmt.Sprintf(begin, 1, 0), at("intent", 1, `,"budget":`+three+`,"verdict":`+q8), at("done", 2, `,"budget":`+two), at("answer", 4, ""),
			fmt.Sprintf(begin, 2, 10), at("intent", 11, `,"budget":`+two), at("done", 12, `,"budget":`+three),
		}, 11 * time.Second, false},
		"a stop that was over when it was resumed": {[]string{
			fmt.Sprintf(begin, 1, 0), at("intent", 1, `,"budget":`+two), at("answer", 4, ""),
			fmt.Sprintf(begin, 2, 10), at("intent", 11, `,"budget":`+three), at("done", 12, ""),
		}, 3 * time.Second, false},
		"seen by a look of its own": {[]string{
			fmt.Sprintf(begin, 1, 0), at("spare", 3, `,"budget":`+two), at("spare", 5, `,"budget":`+three), at("answer", 7, ""),
		}, 2 * time.Second, false},
		"a process that told it": {[]string{
			fmt.Sprintf(begin, 1, 0), at("intent", 1, `,"budget":`+two), at("stop", 4, `,"exposed_ns":3500000000`),
			fmt.Sprintf(begin, 2, 10), at("intent", 11, `,"budget":`+two), at("end", 12, `,"exposed_ns":1000000000`),
		}, 4500 * time.Millisecond, false},
	} {
		t.Run(name, func(t *testing.T) {
			var payloads []json.RawMessage
			for _, l := range c.lines {
				payloads = append(payloads, json.RawMessage(l))
			}
			f, err := history.ReadLines(payloads)
			if err != nil {
				t.Fatal(err)
			}
			if f.Exposed != c.want || f.Died.IsZero() == c.died {
				t.Errorf("got %s, died %s; want %s, died %t", f.Exposed, f.Died, c.want, c.died)
			}
		})
	}
}

// Silence does not end what was so before.
func TestExposureInSilence(t *testing.T) {
	var x history.Exposure
	now := time.Date(2026, 11, 22, 9, 55, 0, 0, time.UTC)
	for i, c := range []world.Cluster{village(3), village(1), {}, {}, village(3), {}} {
		x.Note(c.Budget(), now.Add(time.Duration(i)*time.Second))
	}
	if got := x.End(now.Add(time.Minute)); got != 3*time.Second {
		t.Errorf("got %s, want 3s", got)
	}
}

// A member fails while the host of another one is read. The guard had passed on the survey before that.
func TestGuardLooksAgainAfterASlowLook(t *testing.T) {
	b := newBench(t)
	var healthy atomic.Int32
	var running, applied atomic.Bool
	healthy.Store(3)
	surveyed := make(chan struct{}, 100)
	b.env.Survey = func(context.Context, engine.Look, []string) world.Cluster {
		c := village(int(healthy.Load()))
		surveyed <- struct{}{}
		return c
	}
	b.env.Emit = func(e Event) {
		if e.Kind == PhaseStart {
			for len(surveyed) > 0 {
				<-surveyed
			}
			running.Store(true)
		}
	}
	stop := b.site.addType(func(s *engine.Spec[addArgs, addState, addResults]) {
		observe := s.Observe
		s.Surveyed = true
		s.Observe = func(ctx context.Context, l engine.Look, a addArgs) (addState, error) {
			if running.Swap(false) {
				<-surveyed
				healthy.Store(2)
				time.Sleep(2 * maxage.SurveyInRun)
			}
			return observe(ctx, l, a)
		}
		s.Guard = func(host string, _ addArgs, _ addState, w *world.World) world.Verdict {
			v := w.Cluster.MayStop(host, "", false)
			v.Stops = true
			return v
		}
		s.Apply = func(context.Context, engine.Hands, addArgs, addState) (addResults, error) {
			applied.Store(true)
			return addResults{}, nil
		}
	})
	first := task(stop, "first", map[string]engine.Expr{"key": str("one"), "value": str("v")})
	first.On = onHost("a")
	p := b.program(&engine.Phase{Name: "stop", Tasks: []*engine.Task{first}})
	p.Cluster.Endpoints = []string{"http://127.0.0.1:2379"}
	wantCode(t, b.run(p), ExitRefused)
	if applied.Load() {
		t.Error("the member was stopped")
	}
}
