package control

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// debugType shows a message.
func debugType() *engine.Type {
	return engine.Define(engine.Spec[debugArgs, struct{}, struct{}]{
		Name: "debug", Purpose: engine.Informs,
		Doc: "Shows a message to the operator, and records it for the report. The run does not wait; to ask a question, use confirm.",
		Example: `task "debug" "reminder" {
  msg = "Tell the database team that the work on ${cluster.name} is done."
}`,
		Effect: engine.Read, Where: engine.Controller, Usual: engine.Usual{Seconds: 0.001},
		Observe: func(context.Context, engine.Look, debugArgs) (struct{}, error) { return struct{}{}, nil },
		Report:  func(debugArgs, struct{}) struct{} { return struct{}{} },
		Plan:    planDebug,
	})
}

type debugArgs struct {
	Msg string `play:"msg,required,nosecret" doc:"The message. To show a list or an object, use jsonencode() or yamlencode()."`
}

func planDebug(p engine.Planning, a debugArgs, _ struct{}) (engine.Planned, struct{}) {
	if p.Unknown["msg"] {
		a.Msg = plans.KnownLater
	}
	return engine.Planned{Summary: "show a message", Details: []engine.Detail{{Name: "msg", Value: firstLine(a.Msg)}}}, struct{}{}
}
