package backup

import (
	"cmp"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// ListExpired returns the backups that a place does not have to keep once it has stored, newest
// first. all is the backups of one place and one cluster name, with or without stored.
//
// For each count n of keep, the newest backup of each of the last n hours, days, weeks or months
// stays. The calendar is that of UTC, and weeks begin on Monday. A period without a backup does not
// use up a count. All other rules only keep more:
//
//   - stored, and the newest one that was tried, always stay.
//   - Without a count of hours, those of the last 24 hours stay: one that was made by hand before a
//     change may be the last one with the old data.
//   - The counts are applied to the tried ones alone, and then to all. So a backup that was not tried
//     never takes the place of a tried one.
//   - The same holds for those that lack revisions, or are empty or much smaller: see markSmall. The last good one before
//     the small ones, and the first of them, stay until the cluster loses most of its keys again.
//   - Those from before a loss of writes stay until the operator has accepted that loss. If the lost data has come
//     back, that holds for those with the writes in between.
//   - Those from a member whose data has differed never take the place of good ones.
//   - Those of the last hour that were stored after the snapshot of stored was taken stay: their runs
//     may not have ended.
//   - Those that are newer than stored stay and use up no count. If the clock was wrong at one backup,
//     that costs none of the others: neither a clock that is behind now, nor one that was ahead once.
//   - Those that are damaged, or of a later format, stay: a person has to look at them. So do those of
//     another cluster with the same name, since the old data may be needed if the new cluster was
//     made by mistake.
//
// A continuous backup may still need some of the result: see spareWindow.
func ListExpired(all []Backup, stored Backup, keep engine.BackupKeep) []Backup {
	if keep == (engine.BackupKeep{}) {
		return nil
	}
	counted := lists.Filter(all, func(b Backup) bool {
		return b.Name != stored.Name && b.State == Complete && b.ClusterID == stored.ClusterID && !b.Taken.After(stored.Taken)
	})
	counted = append(counted, stored)
	slices.SortFunc(counted, CompareAge)
	MarkSuspects(counted)
	MarkSmall(counted)
	kept := map[string]bool{stored.Name: true}
	for _, name := range lastLoss(counted) {
		kept[name] = true
	}
	tried := slices.DeleteFunc(slices.Clone(counted), func(b Backup) bool { return b.Trial == nil })
	good := slices.DeleteFunc(slices.Clone(tried), Backup.MayLackKeys)
	for _, some := range [][]Backup{good, tried} {
		if len(some) > 0 {
			kept[some[0].Name] = true
		}
	}
	history := listStoredBreaks(counted)
	loss := history.FindLoss(stored.ClusterID)
	for _, b := range counted {
		if b.hasInterimWrites(history) {
			kept[b.Name] = true
		}
		if loss != nil && !b.Taken.After(loss.Time) {
			kept[b.Name] = true
		}
		if keep.Hourly == 0 && stored.Taken.Sub(b.Taken) < 24*time.Hour {
			kept[b.Name] = true
		}
		if b.Stored.After(stored.Taken) && stored.Taken.Sub(b.Taken) < time.Hour {
			kept[b.Name] = true
		}
	}
	for _, p := range []struct {
		count int
		begin func(time.Time) time.Time
	}{
		{keep.Hourly, func(t time.Time) time.Time { return t.Truncate(time.Hour) }},
		{keep.Daily, func(t time.Time) time.Time { return t.Truncate(24 * time.Hour) }},
		{keep.Weekly, func(t time.Time) time.Time { return t.Truncate(7 * 24 * time.Hour) }}, // the zero time is a Monday
		{keep.Monthly, func(t time.Time) time.Time { return time.Date(t.Year(), t.Month(), 1, 0, 0, 0, 0, time.UTC) }},
	} {
		markNewest(kept, good, p.count, p.begin)
		markNewest(kept, tried, p.count, p.begin)
		markNewest(kept, counted, p.count, p.begin)
	}
	return slices.DeleteFunc(counted, func(b Backup) bool { return kept[b.Name] })
}

func (b Backup) hasInterimWrites(history sources.List) bool {
	return slices.ContainsFunc(history.Breaks, func(ended sources.Break) bool {
		return ended.HasInterimWrites() && ended.HasInInterim(sources.Source{ClusterID: b.ClusterID, Begin: b.Taken})
	})
}

// ListHalfDeleted returns the records without an object that would have expired if they were complete.
// An interrupted removal leaves such a record.
func ListHalfDeleted(all []Backup, stored Backup, keep engine.BackupKeep) []Backup {
	whole := slices.Clone(all)
	for i, b := range whole {
		if b.LostObject {
			whole[i].State = Complete
		}
	}
	return slices.DeleteFunc(ListExpired(whole, stored, keep), func(b Backup) bool { return !b.LostObject })
}

// CompareAge sorts backups, newest first. Of two that were taken at the same time, the one with the
// later name is first.
func CompareAge(a, b Backup) int {
	return cmp.Or(b.Taken.Compare(a.Taken), cmp.Compare(b.Name, a.Name))
}

// markNewest marks the newest backup of each of the last count periods that have one; in a period
// with tried ones, the newest of these. The backups are sorted, newest first.
func markNewest(kept map[string]bool, backups []Backup, count int, begin func(time.Time) time.Time) {
	var newest []Backup
	for _, b := range backups {
		last := len(newest) - 1
		switch {
		case last < 0 || !begin(b.Taken.UTC()).Equal(begin(newest[last].Taken.UTC())):
			newest = append(newest, b)
		case newest[last].Trial == nil && b.Trial != nil:
			newest[last] = b
		}
	}
	for _, b := range newest[:min(count, len(newest))] {
		kept[b.Name] = true
	}
}

// MaxAhead is how far the clock that gave a backup its time may be ahead of this machine's.
const MaxAhead = time.Hour

// NewestGood returns the newest of some backups that can be restored; nil if there is none. A time in
// the future is wrong: such a backup would seem new for as long.
func NewestGood(all []Backup, now time.Time) *Backup {
	var newest *Backup
	for i, b := range all {
		if b.State == Complete && b.Taken.Sub(now) < MaxAhead && (newest == nil || CompareAge(b, *newest) < 0) {
			newest = &all[i]
		}
	}
	return newest
}

// Expired is a backup to delete.
type Expired struct {
	Name  string    `json:"name"`
	File  string    `json:"file"` // "" if its record cannot be read
	Taken time.Time `json:"taken"`
}

func (x Expired) Detail() engine.Detail {
	return engine.Detail{Name: x.Name, Value: "taken " + x.Taken.UTC().Format("2006-01-02 15:04Z")}
}

// ListExpiredBackups returns the backups to delete once the place has stored, newest first, and the names of those that
// only the window of a continuous backup keeps.
func (p placeListing) ListExpiredBackups(stored Backup) (_ []Expired, spared []string) {
	old := slices.Concat(ListExpired(p.backups, stored, p.place.Keep), ListHalfDeleted(p.backups, stored, p.place.Keep))
	slices.SortFunc(old, CompareAge)
	old, spared = p.SpareWindow(old)
	return lists.Map(old, func(b Backup) Expired { return Expired{b.Name, b.File, b.Taken} }), spared
}

// ImagineBackup returns the backup that a run will store which is planned now. It belongs to the same
// cluster as the latest one, and is as large.
func ImagineBackup(name string, all []Backup) Backup {
	b := Backup{State: Complete, Name: name, Trial: &Trial{}}
	if i := slices.IndexFunc(all, func(b Backup) bool { return b.State == Complete }); i >= 0 {
		b.ClusterID, b.TotalKeys = all[i].ClusterID, all[i].TotalKeys
	}
	b.Taken = time.Now().UTC() // the time in its name may be days before, when the plan was made
	return b
}
