package access

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/memo"
	slow "github.com/etcdplay/etcdplay/tasks/internal/progress"
)

// HashKV reads the whole key space of a member, and reports no progress. So its time follows from the size.

// hashTimeout is for a small database.
const hashTimeout = time.Minute

// LargestInUse returns the most bytes that the keys of a member take, with their history.
func LargestInUse(c world.Cluster) (bytes int64) {
	for _, m := range c.Members {
		bytes = max(bytes, m.InUse)
	}
	return bytes
}

// extensions counts how often a task has got more time for a hash.
type extensions int

// mostExtensions is enough for the tries of one comparison. A task that waits for equal hashes has to end.
const mostExtensions = 3

// limitHash returns the context for one hash of all voters, and gives the task that time too.
func (a *Cluster) limitHash(ctx context.Context, c world.Cluster) (context.Context, context.CancelFunc) {
	l, bytes := a.Look, LargestInUse(c)
	if n, _ := memo.Get[extensions](l.Kept, l.Task); n < mostExtensions {
		memo.Put(l.Kept, l.Task, n+1)
		slow.Allow(l, bytes)
	}
	if bytes >= slow.Large && l.Say != nil {
		l.Say("comparing the data of the members; each reads up to %s", size.Format(bytes))
	}
	return context.WithTimeout(ctx, hashTimeout+slow.AtSlowRate(bytes))
}

// explainEnd returns the error of a comparison whose context had the error err after so long.
func (h *Hashes) explainEnd(err error, c world.Cluster, took time.Duration) error {
	if !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	if len(h.Missing) == 0 {
		return nil
	}
	return fmt.Errorf("no HashKV from %s within %s (%w); %s shows whether a disk is slow",
		strings.Join(MemberLabels(c, h.Missing), ", "), took.Round(time.Second), err, advice.Inline("check", "--slow"))
}
