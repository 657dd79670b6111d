// Package network has the task types that talk to a site's other systems: http, and wait. They connect
// from the task's host. The package must not know what these systems are. Begin reading at HTTP.
package network

import (
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

// Types lists the task types of this package.
func Types() []*engine.Type { return []*engine.Type{HTTP(), Wait()} }

// knownLater stands in a plan for an argument that is not known yet.
const knownLater = "(known during the run)"

// durationOr returns an argument of the kind duration, or else its default.
func durationOr(text *string, usual time.Duration) time.Duration {
	if text == nil {
		return usual
	}
	d, _ := time.ParseDuration(*text) // its kind was checked
	return d
}
