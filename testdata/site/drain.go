package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
)

type drainArgs struct {
	Path    string `play:"path,required,abspath,nosecret" doc:"The file that the load balancer looks for."`
	Drained bool   `play:"drained,required" doc:"Whether the member gets no new clients."`
}

// Drain returns the task type acme_drain. Its state is whether the file exists; it has no results.
func Drain() *engine.Type {
	return engine.Define(engine.Spec[drainArgs, bool, struct{}]{
		Name:   "acme_drain",
		Doc:    "Takes a member out of the load balancer, or puts it back. It is out while a file exists on its host.",
		Effect: engine.Change, Where: engine.OnHost, KeepsMembers: true, Usual: engine.Usual{Seconds: 0.05},

		Observe: isDrained,
		Plan: func(p engine.Planning, a drainArgs, drained bool) (engine.Planned, struct{}) {
			if !p.Observed {
				return engine.Planned{Needed: true}, struct{}{}
			}
			return engine.Planned{Needed: drained != a.Drained, Summary: fmt.Sprintf("drained: %t -> %t", drained, a.Drained)}, struct{}{}
		},
		Footprint: func(_ context.Context, _ engine.Look, a drainArgs, _ bool) engine.Footprint {
			return engine.FootprintOf(a.Path)
		},
		Apply: func(ctx context.Context, h engine.Hands, a drainArgs, drained bool) (r struct{}, err error) {
			if a.Drained && !drained {
				err = h.Host.WriteFile(ctx, a.Path, conn.TextFile("drained\n", conn.Attr{Mode: 0o644}))
			} else if !a.Drained && drained {
				err = h.Host.Remove(ctx, a.Path, false)
			}
			return r, err
		},
		// Settle tells a resumed run whether an interrupted Apply took effect.
		Settle: func(ctx context.Context, l engine.Look, a drainArgs, _ bool) (engine.Settlement, struct{}, error) {
			drained, err := isDrained(ctx, l, a)
			if drained != a.Drained {
				return engine.NotDone, struct{}{}, err
			}
			return engine.Done, struct{}{}, err
		},
		Verify: func(ctx context.Context, l engine.Look, a drainArgs, _ struct{}) error {
			drained, err := isDrained(ctx, l, a)
			if err == nil && drained != a.Drained {
				err = fmt.Errorf("somebody else has changed %s", a.Path)
			}
			return err
		},
		// Advance shows the change to the later tasks of a plan.
		Advance: func(host, _ string, a drainArgs, _ struct{}, w *world.World) {
			if a.Drained {
				w.Host(host).Write(a.Path, []byte("drained\n"))
			} else {
				w.Host(host).Remove(a.Path)
			}
		},
	})
}

func isDrained(ctx context.Context, l engine.Look, a drainArgs) (bool, error) {
	_, err := l.Host.ReadFile(ctx, a.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}
