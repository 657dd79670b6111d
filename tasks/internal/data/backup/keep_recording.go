package backup

import (
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// This file decides what retention keeps of a continuous backup. It only keeps more than keep.go does.

// The default window is the time that keep covers, within these limits.
const shortestDefaultWindow, longestDefaultWindow = 24 * time.Hour, 7 * 24 * time.Hour

// findWindowLength returns for how long each recorded moment stays restorable in a place.
func findWindowLength(p engine.BackupPlace) time.Duration {
	keepsAll := p.Keep == engine.BackupKeep{}
	switch {
	case p.RecordingWindow > 0:
		return p.RecordingWindow
	case keepsAll, p.Keep.Weekly > 0, p.Keep.Monthly > 0:
		return longestDefaultWindow
	}
	covered := time.Duration(max(p.Keep.Hourly, 24*p.Keep.Daily)) * time.Hour
	return min(max(covered, shortestDefaultWindow), longestDefaultWindow)
}

// placeListing is what one place has of a cluster at a time.
type placeListing struct {
	place    engine.BackupPlace
	now      time.Time
	backups  []Backup // newest first
	Segments []segment.Name
	others   []string // the other files in the segments' folder
}

func (p placeListing) findWindow(backups []Backup) segment.Window {
	return segment.FindWindow(p.Segments, ListBases(backups, p.place.Name), findWindowLength(p.place), p.now)
}

// SpareWindow divides the backups that are past keep into those that go, and the names of those that the window needs.
func (p placeListing) SpareWindow(pastKeep []Backup) (old []Backup, spared []string) {
	window := p.findWindow(p.backups)
	for _, b := range pastKeep {
		if window.Bases[b.Name] {
			spared = append(spared, b.Name)
		} else {
			old = append(old, b)
		}
	}
	return old, spared
}

// ListExpiredSegments returns the segments that go when some backups are removed.
func (p placeListing) ListExpiredSegments(removed, spared []string) []segment.Name {
	kept, _ := p.splitBackups(removed)
	window := p.findWindow(kept)
	isUnowned := p.findUnowned(removed)
	// A spared backup must not cost the last backup of its chain that keep selects the segments between the two.
	isPastKeep := p.findUnowned(slices.Concat(removed, spared))
	return lists.Filter(p.Segments, func(n segment.Name) bool { return isUnowned[n] && isPastKeep[n] && !window.Segments[n] })
}

// findUnowned returns the segments that belong to no backup once some are removed.
func (p placeListing) findUnowned(removed []string) map[segment.Name]bool {
	kept, gone := p.splitBackups(removed)
	isUnowned := map[segment.Name]bool{}
	for _, n := range segment.ListExpired(p.Segments, ListBases(kept, p.place.Name), ListBases(gone, p.place.Name)) {
		isUnowned[n] = !mayServeUnreadBackup(n, kept)
	}
	return isUnowned
}

func (p placeListing) splitBackups(removed []string) (kept, gone []Backup) {
	isRemoved := func(b Backup) bool { return slices.Contains(removed, b.Name) }
	return slices.DeleteFunc(slices.Clone(p.backups), isRemoved), lists.Filter(p.backups, isRemoved)
}

// mayServeUnreadBackup reports whether the newest backup before a segment, or one during it, is of unknown use. It may
// be from a later release, or lack only its record. kept is sorted, newest first.
func mayServeUnreadBackup(n segment.Name, kept []Backup) bool {
	for _, b := range kept {
		switch {
		case b.Taken.After(n.Until):
		case b.State != Complete:
			return true
		case b.Taken.Before(n.From):
			return false
		}
	}
	return false
}
