// Package sshrules has the rules of SSH connections for packages that must not import the SSH client: which user names
// are valid, and when a dial has to be repeated. It must not know hosts or the network.
package sshrules

import (
	"context"
	"errors"
)

// UserPattern is a regular expression, without anchors, for an SSH user. The user may belong to a domain:
// admin@corp.example, CORP\admin or CORP+admin.
const UserPattern = `\w[\w.@+-]*(\\\w[\w.@+-]*)?`

// mostRelayStarts allows for the relay that all members share, and then for the member's own.
const mostRelayStarts = 2

// RepeatAfterRelayStart calls try, which has a time limit of its own. If its error says that a relay was still starting
// on a host without forwarding, it waits for that relay and calls try again.
func RepeatAfterRelayStart(ctx context.Context, try func() error) {
	err := try()
	for range mostRelayStarts {
		var starting interface{ AwaitRelay(context.Context) bool }
		if !errors.As(err, &starting) || !starting.AwaitRelay(ctx) {
			return
		}
		err = try()
	}
}
