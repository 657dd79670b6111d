package history

import (
	"github.com/etcdplay/etcdplay/engine"
)

// LossKey returns what a run journal has instead of a task's address, for the question about a loss.
func LossKey(loss engine.Loss) string { return "loss: " + loss.Typed }

// MustConfirm reports whether the operator has yet to confirm a loss in this run.
func (f *State) MustConfirm(loss engine.Loss) bool {
	return f.Head.ConfirmsLosses && loss.Typed != "" && !f.Answers[LossKey(loss)].Yes
}
