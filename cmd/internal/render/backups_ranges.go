package render

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
)

// rangeRecord is the data of a record of type backup_range.
type rangeRecord struct {
	Cluster string `json:"cluster"`
	backup.Range
	State string `json:"state"`
}

// rangeState says whether the range at an index of a place can be restored, and for the newest whether it still grows.
func rangeState(all []backup.Range, i int, now time.Time) (state string, isProblem bool) {
	r, isNewest := all[i], i == len(all)-1
	switch {
	case r.Backup == "":
		return "no backup", true
	case !isNewest, r.Ended:
		return "ended", false
	case r.IsStale(now):
		return "stopped", true
	}
	return "recording", false
}

// RangeRecords returns a record for each range of a continuous backup.
func RangeRecords(places []backup.Contents, now time.Time) (records []Record) {
	for _, place := range places {
		for i, r := range place.Ranges {
			state, isProblem := rangeState(place.Ranges, i, now)
			message := fmt.Sprintf("%s: revisions %d to %d, %s", r.Place, r.FirstRevision, r.LastRevision, state)
			record := Record{Level: "info", Message: message, Type: "backup_range", Data: rangeRecord{place.Cluster, r, state}}
			if isProblem {
				record.Level = "warn"
			}
			records = append(records, record)
		}
	}
	return records
}

// Ranges lists the ranges of a continuous backup, and then the gaps between them. It is "" if there are none.
func (p Paint) Ranges(places []backup.Contents, now time.Time) string {
	rows := [][]string{{"RECORDED FROM", "UNTIL", "REVISIONS", "CLUSTER", "DESTINATION", "STATE", "CLUSTER ID"}}
	var notes []string
	var problems []int // indexes of rows
	for _, place := range places {
		for i, r := range slices.Backward(place.Ranges) {
			state, isProblem := rangeState(place.Ranges, i, now)
			if isProblem {
				problems = append(problems, len(rows))
			}
			revisions := fmt.Sprintf("%d-%d", r.FirstRevision, r.LastRevision)
			rows = append(rows, []string{showBeginning(r), showSecond(r.Until), revisions, place.Cluster, r.Place, state, r.ClusterID})
			notes = append(notes, describeRange(r, backup.NewestRestorable(place.Ranges[:i], ""))...)
		}
	}
	if len(rows) == 1 {
		return ""
	}
	lines := strings.Split(strings.TrimSpace(columns(rows)), "\n")
	for _, i := range problems {
		lines[i] = p.red(lines[i])
	}
	return "\n" + strings.Join(append(lines, notes...), "\n") + "\n"
}

// describeRange says what cannot be restored before a range, or within it. before is the last restorable one before it.
func describeRange(r backup.Range, before *backup.Range) (notes []string) {
	switch {
	case r.Backup == "":
		notes = append(notes, fmt.Sprintf("%s: revisions %d to %d are recorded, but cannot be restored, since no backup is among them. They begin there because %s.",
			r.Place, r.FirstRevision, r.LastRevision, r.Cause))
	case before != nil && before.Until.Before(r.From):
		notes = append(notes, fmt.Sprintf("%s: gap from %s to %s, after revision %d, because %s.",
			r.Place, showSecond(before.Until), showBeginning(r), before.LastRevision, r.Cause))
	}
	if len(r.ClockJumps) > 0 {
		revisions := lists.Map(r.ClockJumps, func(n int64) string { return fmt.Sprint(n) })
		notes = append(notes, fmt.Sprintf("%s: the recorder's clock jumped after revision %s, so some of these times are wrong.", r.Place, strings.Join(revisions, ", ")))
	}
	return notes
}

// showBeginning returns the first whole second of a range, since the one before it cannot be restored.
func showBeginning(r backup.Range) string {
	if first := r.From.Add(time.Second - 1).Truncate(time.Second); !first.After(r.Until) {
		return showSecond(first)
	}
	return showSecond(r.From)
}

// showSecond returns a time as the variable at takes it.
func showSecond(t time.Time) string { return t.UTC().Format(time.RFC3339) }
