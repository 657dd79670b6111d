package engine

import "context"

// LongWork is a check that takes too long for a plan, such as one that reads all data. The plan only announces it: see
// Look.Postpone.
type LongWork struct {
	// Text says what the run will do, such as "compare the members' data". The plan shows each text once.
	Text    string
	Seconds float64 // that it usually takes
	// First does the work before the run stops, adds or removes a member. The run asks about the loss that it finds, and
	// an error ends the run. If First is nil, the task does the work itself, and Text says when.
	First func(context.Context, Look) (Loss, error)
}
