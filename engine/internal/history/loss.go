package history

import (
	"cmp"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// LossKey returns what a run journal has instead of a task's address, for the question about a loss.
func LossKey(loss engine.Loss) string { return "loss: " + loss.Typed }

// MustConfirm reports whether the operator has yet to confirm a loss in this run.
func (f *State) MustConfirm(loss engine.Loss) bool {
	return loss.Typed != "" && !f.Answers[LossKey(loss)].Yes
}

// givenConsent is an answer, and the index of the process that got it.
type givenConsent struct {
	AnswerLine
	process int
}

// noteConsent keeps the last yes that says what it covers. A playbook need not say that.
// The first yes then stands in, because it is the one that covers least.
func (f *State) noteConsent(l AnswerLine) {
	if l.Yes && (l.Covers != nil || f.consent == nil) && len(f.Processes) > 0 {
		f.consent = &givenConsent{l, len(f.Processes) - 1}
	}
}

// FindConsent is engine.Look.Consent. isRunning says that the last process is the one that asks.
func (f *State) FindConsent(isRunning bool) *engine.Consent {
	given := f.consent
	if given == nil {
		return nil
	}
	cover := *cmp.Or(given.Covers, &world.Cover{})
	isOfThisProcess := isRunning && given.process == len(f.Processes)-1
	if cover.IsCounted() { // no WAL was counted before the run began
		return &engine.Consent{Cover: cover, IsOfThisProcess: isOfThisProcess, Until: given.At, CoversFilesBefore: f.Processes[0].At}
	}
	if isOfThisProcess {
		return nil
	}
	ended := f.Processes[given.process].Ended
	return &engine.Consent{Cover: cover, Until: ended, CoversFilesBefore: ended}
}
