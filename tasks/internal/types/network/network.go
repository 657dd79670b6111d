// Package network has the task types that talk to a site's other systems: http, and wait. They connect
// from the task's host. The package must not know what these systems are. Begin reading at HTTP.
package network

import (
	"github.com/etcdplay/etcdplay/engine"
)

// Types lists the task types of this package.
func Types() []*engine.Type { return []*engine.Type{HTTP(), Wait()} }
