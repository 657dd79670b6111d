package backup

import (
	"context"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

func checkAcceptance(a storeArgs) error {
	if a.AcceptLoss == "" {
		return nil
	}
	until, err := time.Parse(time.RFC3339, a.AcceptLoss)
	if err != nil || time.Until(until) > backup.MaxAhead {
		text := fmt.Sprintf("%q is not the time of a loss in the past. %s prints the value to pass.", a.AcceptLoss, advice.Inline("check"))
		return &engine.ArgError{Arg: "accept_loss", Text: text}
	}
	return nil
}

// breaksTimeout keeps the comparison with old backups from costing the new one.
const breaksTimeout = time.Minute

// addComparisons completes the record of a snapshot that is stored in a destination. It cannot fail.
func addComparisons(ctx context.Context, h engine.Hands, r *backup.Record, p engine.BackupPlace, a storeArgs) {
	l := h.Look
	listing, cancel := context.WithTimeout(ctx, breaksTimeout)
	defer cancel()
	place := backup.ReadPlace(listing, l, p)
	r.Breaks = findBreaks(ctx, l, place, *r, a.AcceptLoss)
	comparing, end := context.WithCancel(ctx)
	defer end()
	go func() { // a run that is stopped still writes the record, and the next backup compares again
		select {
		case <-h.Stop:
			end()
		case <-comparing.Done():
		}
	}()
	r.Hashes = findHashes(comparing, l, place, *r, a.Snapshot)
}

// findBreaks returns the Breaks of a record that is being stored. Without them, a backup of an emptied cluster would hide
// that the cluster has lost writes.
func findBreaks(ctx context.Context, l engine.Look, place backup.Contents, r backup.Record, acceptLoss string) []sources.Break {
	ctx, cancel := context.WithTimeout(ctx, breaksTimeout+progress.AtSlowRate(r.Snapshot.Size))
	defer cancel()
	account := backup.NewAccount([]backup.Contents{place}, r.Taken)
	all := account.Compare(ctx, l, backup.Sighting{ClusterID: r.ClusterID, Revision: r.Revision, Time: r.Taken, Skips: r.Skips})
	accepted, _ := time.Parse(time.RFC3339, acceptLoss) // without a time, nothing is accepted
	for i, b := range all.Breaks {
		all.Breaks[i].IsAccepted = b.IsAccepted || !b.Time.After(accepted)
		all.Breaks[i].MayHaveEnded = false
	}
	if loss := all.FindLoss(r.ClusterID); loss != nil && l.Warn != nil {
		l.Warn("The cluster has lost writes", fmt.Sprintf("It does not continue its history up to %s, so %s keeps the backups from before then. Run %s.",
			backup.Moment{Revision: loss.Revision, Time: loss.Time}, place.Place.Name, advice.Inline("check")))
	}
	return lists.Filter(all.ListBreaks(r.ClusterID), func(b sources.Break) bool { return b.IsAccepted || !b.IsUnconfirmed })
}
