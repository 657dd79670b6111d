package backup

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// KeepsLess reports whether the retention of p is shorter than that of former, in any count of keep or in the window of a
// continuous backup.
func KeepsLess(p, former engine.BackupPlace) bool {
	var keepsAll engine.BackupKeep
	switch {
	case p.Keep == keepsAll:
		return false
	case former.Keep == keepsAll:
		return true
	case p.Keep.Hourly > 0 && former.Keep.Hourly == 0: // without a count of hours, all backups of the last 24 hours stay
		return true
	case p.Keep.Hourly < former.Keep.Hourly, p.Keep.Daily < former.Keep.Daily:
		return true
	case p.Keep.Weekly < former.Keep.Weekly, p.Keep.Monthly < former.Keep.Monthly:
		return true
	}
	return findWindowLength(p) < findWindowLength(former)
}

// CountExtraDeletions returns how many backups and segments a backup that is taken now would delete from p, although the
// retention of former would keep them. It changes nothing.
func CountExtraDeletions(ctx context.Context, l engine.Look, p, former engine.BackupPlace) (backups, segments int, err error) {
	all, err := List(ctx, l, []engine.BackupPlace{p}, l.Cluster.Name)
	if err != nil {
		return 0, 0, err
	}
	listing, err := ReadListing(ctx, l, p, all)
	if err != nil {
		return 0, 0, err
	}
	stored := ImagineBackup(l.RunID, OfCluster(all, l.Cluster.ID))
	newBackups, newSegments := listing.nameDeletions(stored)
	listing.place.Keep, listing.place.RecordingWindow = former.Keep, former.RecordingWindow
	formerBackups, formerSegments := listing.nameDeletions(stored)
	return len(lists.Without(newBackups, formerBackups...)), len(lists.Without(newSegments, formerSegments...)), nil
}

// nameDeletions returns the backups and the segments that retention deletes once the place has stored.
func (p placeListing) nameDeletions(stored Backup) (backups, segments []string) {
	if p.place.Keep == (engine.BackupKeep{}) {
		return nil, nil
	}
	old, spared := p.ListExpiredBackups(stored)
	backups = NameExpired(old)
	return backups, lists.Map(p.ListExpiredSegments(backups, spared), SegmentFile)
}
