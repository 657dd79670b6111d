package timers

import (
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/advice"
)

// ListTimeout limits how long a command waits for the host of a timer: no longer than for a member.
const ListTimeout = 3 * time.Second

// IsAmong reports whether the timer is in the List of its host.
func (o *Origin) IsAmong(list []Timer) bool {
	return slices.ContainsFunc(list, func(t Timer) bool { return t.Unit == o.Job().Name() })
}

// DescribeMissing returns a sentence about a timer that its host no longer has.
func (o *Origin) DescribeMissing() string {
	if o.IsContinuous() {
		return "The " + o.Title() + " is missing. The recorder of the continuous backup is installed together with that timer."
	}
	return "The " + o.Title() + " is missing, so that playbook is no longer run."
}

// Removal returns the command that removes the timer, and what Note has kept of it.
func (o *Origin) Removal(s advice.Selection) string {
	return s.Command("schedule", o.Playbook, "--on", o.On, "--remove")
}
