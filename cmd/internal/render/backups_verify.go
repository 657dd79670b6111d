package render

import (
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
)

// verificationRecord is the data of a record of type backup_verification.
type verificationRecord struct {
	Cluster  string         `json:"cluster"`
	Place    string         `json:"place"`
	State    string         `json:"state"`
	Backups  int            `json:"intact_backups"`
	Segments int            `json:"intact_segments"`
	Bytes    int64          `json:"intact_bytes"`
	Faults   []backup.Fault `json:"faults"`
}

// mostFaultsShown is for each destination. One that fails midway has a fault for each further file.
const mostFaultsShown = 10

// Verification says what is wrong in a destination and what can be restored from it, as text and as records.
func (p Paint) Verification(v backup.Verification) (string, []Record) {
	state, verdict := "intact", "is intact"
	switch {
	case v.IsDamaged():
		state, verdict = "damaged", "has damaged or missing files"
	case len(v.Faults) > 0:
		state, verdict = "unknown", "could not be verified"
	}
	head := fmt.Sprintf("Destination %s of cluster %s %s.", v.Place.Name, v.Cluster, verdict)
	data := verificationRecord{v.Cluster, v.Place.Name, state, len(v.Backups), v.Segments, v.Bytes, append([]backup.Fault{}, v.Faults...)}
	summary := Record{Level: "info", Message: head, Type: "backup_verification", Data: data}
	if len(v.Faults) > 0 {
		summary.Level = "warn"
		head = p.red(head)
	}
	var text strings.Builder
	fmt.Fprintln(&text, head)
	for i, f := range v.Faults {
		if i == mostFaultsShown && !p.Verbose {
			fmt.Fprintf(&text, "  and %d more, which --verbose lists\n", len(v.Faults)-i)
			break
		}
		fmt.Fprintf(&text, "  %s\n", f.Text)
	}
	places := []backup.Contents{v.Contents}
	switch {
	case len(v.Backups) > 0:
		fmt.Fprintf(&text, "The checksums of %s and %s match (%s). What can be restored:\n\n",
			prose.Count(len(v.Backups), "backup"), prose.Count(v.Segments, "segment"), size.Format(v.Bytes))
		text.WriteString(p.Backups(v.Backups, v.Listed) + p.Ranges(places, v.Listed))
	case v.Err == nil:
		text.WriteString("Nothing can be restored from this destination alone.\n")
	}
	records := append(BackupRecords(v.Backups), RangeRecords(places, v.Listed)...)
	return text.String(), append(records, summary)
}
