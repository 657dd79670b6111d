package gather

import (
	"context"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/backup"
)

// Backups is what the backup destinations had when they were read last. A watched cluster is checked
// every few seconds, and a backup is made once a night.
type Backups struct {
	places []backup.Contents
	at     time.Time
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
	}
	return b.places
}
