package main

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

type parkArgs struct {
	Parked bool `play:"parked,required" doc:"Whether the member is out of service."`
	Force  bool `play:"force" doc:"Park the member even if the cluster loses its quorum." default:"false"`
}

// Park returns the task type acme_park, which stops and starts etcd. Its Deed gives it the words in the summary, the
// quorum rule and the run note of systemd_unit.
func Park() *engine.Type {
	return engine.Define(engine.Spec[parkArgs, struct{}, struct{}]{
		Name:   "acme_park",
		Doc:    "Takes the member on a host out of service, or puts it back.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true,

		Purpose: engine.RunsUnit,
		DeedOf: func(a parkArgs, unknown map[string]bool) engine.Deed {
			switch {
			case unknown["parked"]:
				return engine.Deed{}
			case a.Parked:
				return engine.Deed{State: engine.UnitStopped, AllowsDowntime: a.Force}
			}
			return engine.Deed{State: engine.UnitStarted}
		},
		Apply: func(ctx context.Context, h engine.Hands, a parkArgs, _ struct{}) (r struct{}, err error) {
			runner := etcdunit.RunnerOf(h.Cluster.Unit)
			if a.Parked {
				return r, runner.Stop(ctx, h.Host)
			}
			return r, runner.Start(ctx, h.Host, true)
		},
	})
}
