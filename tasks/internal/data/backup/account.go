package backup

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// Account is what all backup destinations of a cluster, and the recorders on this machine, have together. It is for the
// commands of etcdplay, and for one goroutine.
type Account struct {
	sources.List

	places    []engine.BackupPlace
	copies    []SegmentCopy
	ranges    []segment.Range
	backups   []Backup
	witnesses map[string]*witness // those that were read, by the name of a backup or of a last segment
}

// NewAccount takes the result of ReadPlaces. Backups whose time is far after now are left out.
func NewAccount(places []Contents, now time.Time) *Account {
	a := &Account{witnesses: map[string]*witness{}}
	var backups []Backup
	var listed []segment.Range
	for _, c := range places {
		a.places = append(a.places, c.Place)
		a.copies = append(a.copies, c.Copies...)
		backups = append(backups, c.Backups...)
		if len(c.Copies) == 0 { // the caller has filled it
			listed = append(listed, lists.Map(c.Ranges, Range.asSegments)...)
		}
	}
	a.copies = sortCopies(dropForeign(a.copies))
	slices.SortStableFunc(backups, CompareAge)
	names := lists.Map(a.copies, func(c SegmentCopy) segment.Name { return c.Name })
	a.ranges = append(newHoldings(Wanted{}, backups, names, nil).ranges, listed...)
	a.Breaks = listStoredBreaks(backups).Breaks
	a.backups = backups
	a.addBackups(backups, now)
	a.addRecordedBreaks()
	a.addRecordings()
	return a
}

func (r Range) asSegments() segment.Range {
	found := segment.Range{
		ClusterID: r.ClusterID,
		After:     r.FirstRevision, Last: r.LastRevision, From: r.From, Until: r.Until,
	}
	if r.Backup != "" {
		found.Bases = []segment.Base{{Name: r.Backup}}
	}
	return found
}

// listStoredBreaks returns a list that has only the breaks in the records of some backups.
func listStoredBreaks(backups []Backup) (l sources.List) {
	for _, b := range backups {
		for _, stored := range b.Breaks {
			l = l.AddBreak(stored)
		}
	}
	return l
}

const restorePlaybook = "restore-v3"

// addBackups takes them newest first.
func (a *Account) addBackups(backups []Backup, now time.Time) {
	hasNewer := map[string]bool{} // by cluster ID
	for _, b := range backups {
		if b.State != Complete || b.Taken.Sub(now) >= MaxAhead || a.findBackup(b.Name) != nil {
			continue
		}
		s := sources.Source{
			Kind: sources.Backup, Name: b.Name, Title: "the backup of " + b.Taken.UTC().Format(time.DateTime),
			ClusterID: b.ClusterID, MemberID: b.MemberID, Begin: b.Taken, End: b.Taken, Revision: b.Revision,
			Playbook: restorePlaybook, Vars: []string{"snapshot=" + b.Name},
			Version: b.Version, HasAlarm: b.HasAlarm, LacksV2Keys: b.V2Keys, LacksRevisions: b.MissingRevisions > 0,
			IsOfOddMember: b.IsOfOddMember(), Witness: b.AsWitness(), Skips: b.Skips,
		}
		if !hasNewer[b.ClusterID] {
			s.Latest = "snapshot=" + Latest
		}
		hasNewer[b.ClusterID] = true
		a.Sources = append(a.Sources, s)
	}
}

func (a *Account) findBackup(name string) *sources.Source {
	return lists.Find(a.Sources, func(s sources.Source) bool { return s.Kind == sources.Backup && s.Name == name })
}

// addRecordedBreaks adds a break for each chain that has begun because the cluster did not continue the one before it.
func (a *Account) addRecordedBreaks() {
	isSeen := map[segment.Chain]bool{}
	for _, r := range a.ranges {
		isBreak := r.Cause == segment.LostWrites || r.Cause == segment.OtherHistory
		if isBreak && !isSeen[r.Chain] {
			a.addBreakBefore(r)
		}
		isSeen[r.Chain] = true
	}
}

func (a *Account) addBreakBefore(next segment.Range) {
	b := sources.Break{ClusterID: next.ClusterID, FoundRevision: next.After, Found: next.From, IsUnconfirmed: next.Cause == segment.OtherHistory}
	noteEnd := func(clusterID string, revision int64, end time.Time) {
		if clusterID == b.ClusterID && end.After(b.Time) && end.Before(b.Found) {
			b.Revision, b.Time = revision, end
		}
	}
	for _, r := range a.ranges {
		noteEnd(r.ClusterID, r.Last, r.Until)
	}
	for _, s := range a.Sources {
		if s.Revision > next.After { // a timer has taken it while the recorder was stopped
			noteEnd(s.ClusterID, s.Revision, s.End)
		}
	}
	if !b.Time.IsZero() { // else all that was before it has expired
		a.List = a.AddBreak(b)
	}
}

func (a *Account) addRecordings() {
	for _, r := range a.ranges {
		if len(r.Bases) == 0 {
			continue
		}
		s := *cmp.Or(a.findBackup(r.Bases[len(r.Bases)-1].Name), &sources.Source{Playbook: restorePlaybook})
		s.Kind, s.Title = sources.Recording, "the continuous backup up to "+r.Until.UTC().Format(time.DateTime)
		s.ClusterID, s.Begin, s.End, s.Revision = r.ClusterID, r.From, r.Until, r.Last
		s.IsOfOddMember = !slices.ContainsFunc(r.Bases, isTrusted)
		s.Vars, s.Latest = []string{"at=" + r.Until.UTC().Format(time.RFC3339Nano)}, "at="+Latest
		hasLater := slices.ContainsFunc(a.ranges, func(other segment.Range) bool { return other.Until.After(r.Until) && other.Last != r.Last })
		if hasLater {
			s.Latest = fmt.Sprint("at=", r.Last)
		}
		if isOnlyWaiting(a.copies, r.Chain, r.Last) {
			s.Title += " (its last segments wait on this machine)"
		}
		a.Sources = append(a.Sources, s)
	}
}
