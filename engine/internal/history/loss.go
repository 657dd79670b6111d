package history

import (
	"github.com/etcdplay/etcdplay/engine"
)

// LossKey returns what a run journal has instead of a task's address, for the question about a loss.
func LossKey(loss engine.Loss) string { return "loss: " + loss.Typed }

// LaterWritesPrefix begins the confirmation for writes that a cluster has accepted while a run was interrupted.
const LaterWritesPrefix = "lose the writes since "

// MustConfirm reports whether the operator has yet to confirm a loss in this run.
func (f *State) MustConfirm(loss engine.Loss) bool {
	return loss.Typed != "" && !f.Answers[LossKey(loss)].Yes
}
