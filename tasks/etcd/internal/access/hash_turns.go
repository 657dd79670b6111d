package access

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine/world"
	slow "github.com/etcdplay/etcdplay/tasks/internal/progress"
)

// While a member computes HashKV, it cannot commit to its database, so it soon answers no client. It still takes part in
// raft. If all members read gigabytes from their disks at once, nobody serves for that long. So they take turns.

// endlessTurn lets no member begin before the one before it has answered or failed.
const endlessTurn time.Duration = math.MaxInt64

// findTurn returns how long a member may hash before the next one begins; zero for a small database. All have begun
// when half of the time is over, so a member that hangs does not cost the hashes of the others.
func findTurn(ctx context.Context, c world.Cluster) time.Duration {
	deadline, isLimited := ctx.Deadline()
	if !isLimited || LargestInUse(c) < slow.Large {
		return 0
	}
	return time.Until(deadline) / time.Duration(2*len(c.Members))
}

// askInTurns asks each member when the one before it has answered, or has had its turn.
func askInTurns[A any](members []world.Member, turn time.Duration, ask func(world.Member) A) []A {
	answers := make([]A, len(members))
	var all sync.WaitGroup
	for i, m := range members {
		answered := make(chan struct{})
		all.Go(func() {
			defer close(answered)
			answers[i] = ask(m)
		})
		select {
		case <-answered:
		case <-time.After(turn):
		}
	}
	all.Wait()
	return answers
}
