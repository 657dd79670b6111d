package gather

import (
	"context"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/backup"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/sources"
)

// Backups is what the backup destinations had when they were read last. A watched cluster is checked
// every few seconds, and a backup is made once a night.
type Backups struct {
	places  []backup.Contents
	account *backup.Account
	at      time.Time
}

const (
	// backupsTimeout limits how long a check waits for the destinations: no longer than for a member.
	backupsTimeout  = 3 * time.Second
	backupsInterval = time.Minute
)

// read returns what the destinations have, or had within the last minute.
func (b *Backups) read(ctx context.Context, l engine.Look) []backup.Contents {
	if time.Since(b.at) > backupsInterval {
		ctx, cancel := context.WithTimeout(ctx, backupsTimeout)
		defer cancel()
		b.places = backup.ReadPlaces(ctx, l)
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
	ctx, cancel := context.WithTimeout(ctx, 2*backupsTimeout)
	defer cancel()
	revision, _ := f.Progress()
	return b.account.Compare(ctx, l, backup.Sighting{ClusterID: f.Cluster.ID, Revision: revision, Time: f.Now})
}
