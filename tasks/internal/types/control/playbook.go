package control

import (
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// Playbook runs another playbook as one task of this one.
func Playbook() *engine.Type {
	return engine.Define(engine.Spec[playbookArgs, struct{}, struct{}]{
		Name: "playbook", Role: engine.Calls,
		Doc: "Runs another playbook as one task of this one, with the same cluster and inventory. Its results are " +
			"the outputs of that playbook.",
		Effect: engine.Change, Where: engine.Controller,
	})
}

type playbookArgs struct {
	Source string    `play:"source,required,nosecret" doc:"The playbook's file, relative to the file of this task. It must be a string literal, since the playbook is read before anything runs."`
	With   cty.Value `play:"with" doc:"Values of its variables." default:"their defaults"`

	WayBack *string `play:"way_back,nosecret" doc:"In a rescue: makes this call the rollback of the playbook, and says in a few words what it does. It runs after the ordinary rescue if this phase or a later one fails or is aborted. After the rollback, the run cannot be resumed." default:"an ordinary call"`
}
