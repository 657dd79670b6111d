package network

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// longestWait is the default timeout of the tasks of this package.
const longestWait = 10 * time.Minute

// Wait waits for some time, or for a port.
func Wait() *engine.Type {
	return engine.Define(engine.Spec[waitArgs, struct{}, struct{}]{
		Name: "wait",
		Doc: "Waits for some time, or until a TCP port accepts connections. A plan does not wait. A rehearsal skips " +
			"the wait for a port. To wait for a URL or a command, use http or exec with read_only and a retry block.",
		Example: `task "wait" "clients_move" {
  duration = "30s"
}

task "wait" "database" {
  address = "db1.example.com:5432"
  timeout = "2m"
}`,
		Effect: engine.Read, Where: engine.Either, Timeout: longestWait,
		UsualOf: func(a waitArgs) engine.Usual { return engine.Usual{Seconds: plans.DurationOr(a.Duration, 0).Seconds()} },
		ReachOf: reachOfWait, Check: checkWait, Observe: observeWait, Plan: planWait, Precheck: precheckWait,
		Report: func(waitArgs, struct{}) struct{} { return struct{}{} },
	})
}

type waitArgs struct {
	Duration *string `play:"duration,duration,nosecret" doc:"How long to wait. It must be shorter than timeout. Set either duration or address."`
	Address  *string `play:"address,nosecret" doc:"The port to wait for, as HOST:PORT. Set either address or duration."`
}

func reachOfWait(a waitArgs) engine.Reach {
	if a.Duration != nil {
		return engine.Reach{}
	}
	return engine.Reach{Does: "connects to a port"}
}

func checkWait(a waitArgs) error {
	if (a.Duration == nil) == (a.Address == nil) {
		return &engine.ArgError{Arg: "duration", Text: `Set either duration = "30s" or address = "HOST:PORT".`}
	}
	if a.Address == nil {
		return nil
	}
	host, port, _ := net.SplitHostPort(*a.Address) // both are empty after an error
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || host == "" {
		return &engine.ArgError{Arg: "address", Text: fmt.Sprintf(`%q is not a host and a port. Write for example "db1:5432".`, *a.Address)}
	}
	return nil
}

func observeWait(ctx context.Context, l engine.Look, a waitArgs) (s struct{}, err error) {
	d := plans.DurationOr(a.Duration, 0)
	if end, ok := ctx.Deadline(); ok && d > 0 && d >= time.Until(end) {
		return s, fmt.Errorf("the task would time out before its duration of %s is over; set a longer timeout", *a.Duration)
	}
	if l.Began.IsZero() { // a plan does not wait
		return s, engine.ErrImagined
	}
	l.Say("waiting for %s", a.describe())
	if a.Address == nil {
		engine.Sleep(ctx, d)
		return s, ctx.Err()
	}
	return s, engine.Poll(ctx, time.Second, func(ctx context.Context) (bool, error) {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		c, err := dial(ctx, l.Host, *a.Address)
		if err != nil {
			return false, fmt.Errorf("%s accepts no connection: %w", *a.Address, err)
		}
		_ = c.Close() // nothing was sent
		return true, nil
	})
}

func precheckWait(ctx context.Context, l engine.Look, a waitArgs, _ *world.World) error {
	return route.CheckForwarding(ctx, l, "//"+plans.ValueOr(a.Address, ""))
}

func planWait(_ engine.Planning, a waitArgs, _ struct{}) (engine.Planned, struct{}) {
	return engine.Planned{Summary: "wait for " + a.describe()}, struct{}{}
}

func (a waitArgs) describe() string {
	return plans.ValueOr(cmp.Or(a.Duration, a.Address), plans.KnownLater)
}
