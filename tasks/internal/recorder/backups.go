package recorder

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/segment"
)

// backups takes a backup whenever the newest segments could not be restored without one. It asks the destinations
// instead of remembering, so it also notices one that was emptied, replaced or added.
type backups struct {
	*recorder
	audit chan struct{}
}

func newBackups(r *recorder) *backups { return &backups{r, make(chan struct{}, 1)} }

// longestPause is between two attempts to take a backup. Each costs the cluster a snapshot, and applies retention.
const longestPause = 30 * time.Minute

func (b *backups) run(ctx context.Context) {
	trouble := b.watchTrouble("the recorded revisions cannot be restored, because no backup could be taken", "a backup was taken")
	pause := b.Pace.Probe
	for {
		select {
		case <-ctx.Done():
			return
		case <-b.audit:
		case <-time.After(b.Pace.Audit):
		}
		before := b.spool.read()
		why, isKnown := b.findNeed(ctx, before)
		if !isKnown {
			continue
		}
		if why == "" {
			pause = b.Pace.Probe
			trouble.end()
			continue
		}
		b.report(Detail, "taking a backup, because %s", why)
		err := b.TakeBackup(ctx)
		if err == nil {
			err = b.spool.update(nil, func(p *position) { p.OwesBackup = p.Users != before.Users })
		}
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			trouble.note(err)
		default:
			b.report(Detail, "the backup is stored")
		}
		// The next audit proves that the backup has helped. If it has not, the pauses grow.
		engine.Sleep(ctx, pause)
		pause = min(4*pause, longestPause)
		wake(b.audit)
	}
}

// findNeed says why a backup is needed; "" if none is. isKnown is false if a destination that does not answer may need one.
func (b *backups) findNeed(ctx context.Context, p position) (why string, isKnown bool) {
	if p.Part == 0 {
		return "", false
	}
	if p.OwesBackup {
		return "users or roles have changed, which a watch does not carry", true
	}
	isKnown = true
	for _, d := range b.Destinations {
		listing, cancel := context.WithTimeout(ctx, storeTimeout)
		waiting, _ := b.spool.list(d.Name) // before the listing, which then has those that are stored meanwhile
		names, bases, err := d.List(listing)
		cancel()
		if err != nil {
			isKnown = false
			continue // its uploader reports that, and asks for another audit afterwards
		}
		for _, part := range waiting {
			if !part.isStored {
				names = append(names, part.Name)
			}
		}
		if !canRestore(names, bases, p) {
			return fmt.Sprintf("%s has none from which the newest revisions can be restored", d.Name), true
		}
	}
	return "", isKnown
}

// canRestore reports whether the end of the chain can be restored, or can be once the recorder has reached a backup.
func canRestore(names []segment.Name, bases []segment.Base, p position) bool {
	ranges := slices.DeleteFunc(segment.ListRanges(names, bases), func(r segment.Range) bool { return r.Chain != p.Chain })
	if len(ranges) > 0 && len(ranges[len(ranges)-1].Bases) > 0 {
		return true
	}
	return slices.ContainsFunc(bases, func(b segment.Base) bool {
		return b.ClusterID == p.ClusterID && b.Revision >= p.Last && b.Taken.After(p.Until)
	})
}
