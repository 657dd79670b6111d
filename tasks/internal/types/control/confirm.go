package control

import (
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Confirm asks the operator.
func Confirm() *engine.Type {
	return engine.Define(engine.Spec[confirmArgs, struct{}, confirmResults]{
		Name: "confirm", Role: engine.Confirm,
		Doc: "Asks the operator whether to continue, and stops the run unless the answer is yes. " +
			"With typed, the answer must be that text: --confirm=TEXT supplies it, --yes does not.",
		Effect: engine.Control, Where: engine.Controller,
	})
}

type confirmArgs struct {
	Message string  `play:"message,required,nosecret" doc:"The question, and its consequences."`
	Typed   *string `play:"typed,nosecret" doc:"The exact text that the operator must type, so that a dangerous step is not confirmed by habit." default:"yes, which --yes also supplies"`

	Covers *world.Cover `play:"covers,varies,nosecret" doc:"For a question that gives up the writes of a cluster: which ones, as etcd_restore_loss returns it. wals has the ends of the WALs that were read. On the hosts in counted, the answer covers no later entry; elsewhere it covers all until the command ends. A task that replaces the data asks about any other write." default:"after an interruption, all writes since the run's first question are asked about"`

	AskBefore *string `play:"ask_before,nosecret" doc:"The name of an earlier task that takes long. If the question is known by then, it is asked before that task, and here only if its text has changed. The confirm tasks directly above this one move with it." default:"it is asked here"`
}

type confirmResults struct {
	AnsweredBy   string `play:"answered_by" doc:"Who answered."`
	Confirmation string `play:"confirmation" doc:"Shows a later task, such as etcd_keys_delete, what the operator has typed; empty without the argument typed."`
}
