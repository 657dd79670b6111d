package backup

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/data/fetchdir"
	"github.com/etcdplay/etcdplay/tasks/internal/format/agekeys"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
)

// claimSnapshot keeps Tidy from a snapshot until the command ends, and tells it what to do then.
func claimSnapshot(l engine.Look, snapshot string) error {
	if l.StateDir == "" {
		return nil
	}
	p := backup.PendingBackup{Snapshot: snapshot, Recipients: map[string][]string{}}
	for _, place := range l.Cluster.Backups {
		if recipients, err := backup.FindRecipients(place); err == nil { // else nothing is stored there
			p.Recipients[place.Name] = recipients
		}
	}
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	file, err := fetchdir.Claim(l, fetchdir.BackupEnding)
	if err != nil {
		return err
	}
	return journal.ReplaceFile(file, text)
}

func markStored(a storeArgs) error {
	if !backup.IsOfBegin(a.Snapshot) {
		return nil
	}
	return os.WriteFile(backup.StoredMark(a.Snapshot, a.Place), nil, 0o600)
}

// reopenSnapshot brings back the plain snapshot of a resumed backup, if this machine has a private key. Without one,
// the packed files can still be stored.
func reopenSnapshot(ctx context.Context, l engine.Look, snapshot string) {
	record, _, err := snaprecord.Read(snapshot)
	if err != nil || backup.Exists(snapshot) {
		return
	}
	for _, place := range lists.Filter(l.Cluster.Backups, func(p engine.BackupPlace) bool { return len(p.IdentityFiles) > 0 }) {
		if reopenPacked(ctx, place, snapshot, backup.SavedSum(record)) == nil {
			return
		}
	}
	isPacked := func(p engine.BackupPlace) bool {
		return backup.Exists(backup.PackedFile(snapshot, p.Name))
	}
	if slices.ContainsFunc(l.Cluster.Backups, isPacked) {
		return
	}
	for _, place := range l.Cluster.Backups {
		if b, err := findBackup(ctx, l, place); err == nil && b != nil && backup.Unpack(ctx, l, place, *b, snapshot) == nil {
			return
		}
	}
}

func reopenPacked(ctx context.Context, place engine.BackupPlace, snapshot string, want backup.Sum) error {
	f, err := os.Open(backup.PackedFile(snapshot, place.Name))
	if err != nil {
		return err
	}
	defer f.Close()                              // nothing was written
	keys, _ := agekeys.Read(place.IdentityFiles) // without them, decode fails
	return journal.ReplaceFileWith(snapshot, 0o600, func(to *os.File) error {
		written := backup.NewCounter()
		_, err := backup.Decode(io.MultiWriter(to, written), backup.NewSource(ctx, f, func(int64) {}), keys, backup.Record{File: ".age", Snapshot: want})
		if err == nil && written.Sum() != want {
			err = errors.New("it has another snapshot")
		}
		return err
	})
}
