package control

import (
	"context"
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

// Clock reads the time.
func Clock() *engine.Type {
	return engine.Define(engine.Spec[struct{}, clockResults, clockResults]{
		Name: "clock",
		Doc: "Reads the time of this machine. It is known only during the run, so a plan that uses it is still valid days " +
			"later. A resumed run keeps the time that was recorded.",
		Example: `task "clock" "start" {}

task "http" "silence" {
  url = "https://alertmanager.example.com/api/v2/silences"
  body = jsonencode({
    matchers  = [{ name = "job", value = "etcd", isRegex = false }]
    startsAt  = task.start.now
    endsAt    = timeadd(task.start.now, "2h")
    createdBy = run.user
    comment   = "etcdplay run ${run.id}"
  })
}`,
		Effect: engine.Read, Where: engine.Controller, Usual: engine.Usual{Seconds: 0.001},
		Observe: func(_ context.Context, l engine.Look, _ struct{}) (clockResults, error) {
			if l.Began.IsZero() { // in a plan
				return clockResults{}, engine.ErrImagined
			}
			return clockResults{time.Now().UTC().Format(time.RFC3339)}, nil
		},
		Report: func(_ struct{}, r clockResults) clockResults { return r },
		Plan: func(engine.Planning, struct{}, clockResults) (engine.Planned, clockResults) {
			return engine.Planned{Summary: "the time"}, clockResults{}
		},
	})
}

type clockResults struct {
	Now string `play:"now" doc:"The time in UTC, such as \"2026-11-22T09:55:00Z\"."`
}
