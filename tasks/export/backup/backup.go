// Package backup gives commands the names that they need for backups and recordings. The libraries in tasks/internal have
// the code and its comments. This package must not have code of its own.
package backup

import (
	"context"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

type (
	Contents       = backup.Contents
	Recording      = backup.Recording
	RecordingEvent = backup.RecordingEvent
	Range          = backup.Range
	Backup         = backup.Backup
	State          = backup.State
	Verification   = backup.Verification
	Fault          = backup.Fault
)

const (
	RebuildNeeds = backup.RebuildNeeds
	Complete     = backup.Complete
	Damaged      = backup.Damaged
	Newer        = backup.Newer
)

func NewAccount(places []backup.Contents, now time.Time) *backup.Account {
	return backup.NewAccount(places, now)
}

func OfCluster(all []backup.Backup, id string) []backup.Backup { return backup.OfCluster(all, id) }

func ReadPlaces(ctx context.Context, l engine.Look) []backup.Contents {
	return backup.ReadPlaces(ctx, l)
}

func IsChoice(text string) bool { return backup.IsChoice(text) }

func FetchSource(ctx context.Context, l engine.Look, name string, dir string) (backup.FetchedSource, error) {
	return backup.FetchSource(ctx, l, name, dir)
}

func ExtractFiles(ctx context.Context, l engine.Look, p engine.BackupPlace, b backup.Backup, dir string) error {
	return backup.ExtractFiles(ctx, l, p, b, dir)
}

func NewestGood(all []backup.Backup, now time.Time) *backup.Backup {
	return backup.NewestGood(all, now)
}

func KeepsLess(p engine.BackupPlace, former engine.BackupPlace) bool {
	return backup.KeepsLess(p, former)
}

func CountExtraDeletions(ctx context.Context, l engine.Look, p engine.BackupPlace, former engine.BackupPlace) (backups int, segments int, err error) {
	return backup.CountExtraDeletions(ctx, l, p, former)
}

func FindRecipients(p engine.BackupPlace) ([]string, error) { return backup.FindRecipients(p) }

func List(ctx context.Context, l engine.Look, places []engine.BackupPlace, cluster string) ([]backup.Backup, error) {
	return backup.List(ctx, l, places, cluster)
}

func NewestRestorable(all []backup.Range, id string) *backup.Range {
	return backup.NewestRestorable(all, id)
}

func MergeHashChecks(all []backup.Backup, clusterID string, now time.Time) (merged sources.HashCheck) {
	return backup.MergeHashChecks(all, clusterID, now)
}

func Tidy(stateDir string) error { return backup.Tidy(stateDir) }

func FindOnlyCopy(stateDir string, run string) string { return backup.FindOnlyCopy(stateDir, run) }

func Verify(ctx context.Context, l engine.Look) []backup.Verification {
	return backup.Verify(ctx, l)
}
