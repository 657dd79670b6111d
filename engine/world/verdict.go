package world

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// Verdict is the result of checking one intended change against the safety rules.
// The zero Verdict allows it.
type Verdict struct {
	Checks []Check `json:"checks,omitempty"`
	// Stops says that the change stops the member on its host while it is made.
	Stops bool `json:"stops,omitempty"`
	// Interrupts is the host of a voter that serves, and that the change keeps from serving without a stop.
	Interrupts string `json:"interrupts,omitempty"`
}

// Check is the result of one rule.
type Check struct {
	ID    string `json:"id"`    // of the rule, "Q6"; a task type may have a check of its own, "unit-exists"
	Holds bool   `json:"holds"` // false refuses the change
	Text  string `json:"text"`  // what was found and counted, whether the check holds or not
	Help  string `json:"help"`  // when refused: what to do instead
	// NeedsAbort says that the refusal is final for this run, so that a resume cannot help.
	NeedsAbort bool `json:"-"`
}

// OK reports whether every check holds.
func (v Verdict) OK() bool {
	return !slices.ContainsFunc(v.Checks, func(c Check) bool { return !c.Holds })
}

// CountsVoters reports whether the verdict depends on how many voters serve at this moment.
func (v Verdict) CountsVoters() bool {
	return slices.ContainsFunc(v.Checks, func(c Check) bool { return slices.Contains([]string{"Q3", "Q5", "Q6", "Q8"}, c.ID) })
}

// Err returns nil for an OK verdict, else a *Refusal with the checks that failed.
func (v Verdict) Err() error {
	if v.OK() {
		return nil
	}
	return &Refusal{Failed: lists.Filter(v.Checks, func(c Check) bool { return !c.Holds })}
}

// Refusal is the error of a change that a check refused. Nothing was changed.
type Refusal struct {
	Failed []Check
}

func (r *Refusal) Error() string {
	parts := lists.Map(r.Failed, func(c Check) string { return c.ID + ": " + c.Text })
	return "refused: " + strings.Join(parts, "; ")
}
