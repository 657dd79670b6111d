package gather

import (
	"context"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// Backups is what the backup destinations had when they were read last. A watched cluster is checked
// every few seconds, and a backup is made once a night.
type Backups struct {
	places  []backup.Contents
	account *backup.Account
	at      time.Time

	isRepetition bool
	hasTimedOut  bool
}

const (
	// backupsTimeout limits how long a check waits for the destinations: no longer than for a member.
	backupsTimeout  = 3 * time.Second
	backupsInterval = time.Minute
	// repeatedBackupsTimeout is the limit in a repetition. It outlasts the retries of a request to S3.
	repeatedBackupsTimeout = 30 * time.Second
)

func (b *Backups) timeout() time.Duration {
	if b.isRepetition {
		return repeatedBackupsTimeout
	}
	return backupsTimeout
}

// listDestinations is read for a check. A repetition does not accept an earlier reading that has run out of time.
func (b *Backups) listDestinations(ctx context.Context, l engine.Look, isRepetition bool) []facts.Destination {
	b.isRepetition = isRepetition
	if isRepetition && b.hasTimedOut {
		b.at = time.Time{}
	}
	return lists.Map(b.read(ctx, l), func(c backup.Contents) facts.Destination {
		d := facts.NewDestination(c)
		if b.hasTimedOut && classifyUnread(c.Err) != facts.OtherCause {
			d.NotRead.Cause = facts.TimedOut
		}
		return d
	})
}

// read returns what the destinations have, or had within the last minute.
func (b *Backups) read(ctx context.Context, l engine.Look) []backup.Contents {
	if time.Since(b.at) > backupsInterval {
		ctx, cancel := context.WithTimeout(ctx, b.timeout())
		defer cancel()
		b.places = backup.ReadPlaces(ctx, l)
		b.hasTimedOut = ctx.Err() != nil
		b.at = time.Now()
		b.account = backup.NewAccount(b.places, b.at)
	}
	return b.places
}

// listSources follows read. It finds out whether a cluster with a quorum continues the history of its backups.
func (b *Backups) listSources(ctx context.Context, l engine.Look, f *facts.Facts) sources.List {
	if !f.HasQuorum() {
		return b.account.List
	}
	ctx, cancel := context.WithTimeout(ctx, 2*b.timeout())
	defer cancel()
	revision, _ := f.Progress()
	list := b.account.Compare(ctx, l, backup.Sighting{ClusterID: f.Cluster.ID, Revision: revision, Time: f.Now})
	if err := ctx.Err(); err != nil {
		f.NotRead = append(f.NotRead, newNotRead(ctx, facts.BackupHistory, "", err))
	}
	return list
}
