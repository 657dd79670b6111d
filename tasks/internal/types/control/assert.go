package control

import "github.com/etcdplay/etcdplay/engine"

// Assert checks a condition at its place in the order of tasks.
func Assert() *engine.Type {
	return engine.Define(engine.Spec[assertArgs, struct{}, struct{}]{
		Name: "assert", Role: engine.Assert,
		Doc: "Stops the run with a message unless a condition is true. With locked = true a site playbook cannot change it. " +
			"A condition that depends on values known only during the run is checked then.",
		Effect: engine.Control, Where: engine.Controller,
	})
}

type assertArgs struct {
	Condition    bool   `play:"condition,required" doc:"The condition that must be true."`
	ErrorMessage string `play:"error_message,required,nosecret" doc:"The message if the condition is false: what is wrong, and what to do."`
}
