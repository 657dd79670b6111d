package engine

import "context"

// LongWork is a check that takes too long for a plan, such as one that reads all data. The plan only announces it: see
// Look.Postpone.
type LongWork struct {
	// Text says what the run will do, such as "compare the members' data". The plan shows each text once.
	Text    string
	Seconds float64 // that it usually takes
	// First does the work before the first change of the run. The run asks about the loss that it finds, and an error
	// ends the run. If First is nil, the task does the work itself.
	First func(context.Context, Look) (Loss, error)
	// Name may be empty. With work of the same name and without First, a later task offers to do this work instead, and
	// its Text says when. The plan takes the offers only if the run then has nothing left to do first.
	Name string
}
