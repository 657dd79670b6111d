package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/etcdplay/etcdplay/tasks/export/backup"
)

// BackupRecord is the data of a record of type backup.
type BackupRecord struct {
	Name      string       `json:"name"`
	Cluster   string       `json:"cluster"`
	Place     string       `json:"place"`
	State     backup.State `json:"state"` // complete, damaged, or newer: written by a later release
	Problem   string       `json:"problem,omitempty"`
	Taken     time.Time    `json:"taken"`
	Revision  int64        `json:"revision"`
	Size      int64        `json:"size"` // as it is stored, in bytes
	Snapshot  int64        `json:"snapshot_size"`
	SHA256    string       `json:"snapshot_sha256"`
	Tried     bool         `json:"tried"`
	Encrypted bool         `json:"encrypted"`
	Seconds   float64      `json:"seconds"` // how long the run took
	ClusterID string       `json:"cluster_id"`
	TotalKeys int64        `json:"total_keys"`
	Version   string       `json:"version"` // of the snapshot's storage; "" before etcd 3.6
	Small     bool         `json:"small"`   // empty, or much smaller than the good one before it
	Archived  bool         `json:"archived"`
	Server    string       `json:"server,omitempty"` // the version of the member's etcd, if the record has it

	KubernetesFiles  bool  `json:"kubernetes_files,omitempty"`  // it has what a rebuild of a control plane needs
	MissingRevisions int64 `json:"missing_revisions,omitempty"` // above its compaction
}

// BackupRecords returns a record for each backup.
func BackupRecords(all []backup.Backup) []Record {
	var records []Record
	for _, b := range all {
		r := Record{Level: "info", Message: b.Name + ": " + backupState(b), Type: "backup", Data: BackupRecord{
			Name: b.Name, Cluster: b.Cluster, Place: b.Place, State: b.State, Problem: b.Problem, Taken: b.Taken.UTC(), Revision: b.Revision,
			Size: b.Object.Size, Snapshot: b.Snapshot.Size, SHA256: b.Snapshot.SHA256, Tried: b.Trial != nil, Encrypted: len(b.Recipients) > 0, Seconds: b.Seconds,
			ClusterID: b.ClusterID, TotalKeys: b.TotalKeys, Version: b.Version, Small: b.SmallerThan != nil, Archived: b.Archived, Server: b.Server,
			KubernetesFiles: b.HasFiles(), MissingRevisions: b.MissingRevisions,
		}}
		if b.State == backup.Damaged || b.SizeWarning() != "" || b.IsOfOddMember() {
			r.Level = "warn"
		}
		records = append(records, r)
	}
	return records
}

// Backups lists backups, then what is wrong with some of them.
func (p Paint) Backups(all []backup.Backup, now time.Time) string {
	rows := [][]string{{"BACKUP", "CLUSTER", "TAKEN", "AGE", "REVISION", "SIZE", "DESTINATION", "STATE", "ENCRYPTED", "KEYS", "ETCD", "CLUSTER ID"}}
	for _, x := range all {
		revision, encrypted := fmt.Sprint(x.Revision), yesNo(len(x.Recipients) > 0)
		keys, etcd := fmt.Sprint(x.TotalKeys), cmp.Or(x.Server, strings.TrimSuffix(x.Version, ".0"), "<3.6")
		if x.Revision == 0 { // its record cannot be read
			revision, encrypted, keys, etcd = "-", "-", "-", "-"
		}
		rows = append(rows, []string{
			x.Name, x.Cluster, x.Taken.UTC().Format("2006-01-02 15:04Z"), strings.TrimSpace(humanize.RelTime(x.Taken, now, "", "ahead")),
			revision, sizeOrDash(x.Object.Size), x.Place, backupState(x), encrypted, keys, etcd, cmp.Or(x.ClusterID, "-"),
		})
	}
	lines := strings.Split(columns(rows), "\n")
	for i, x := range all {
		if x.State == backup.Damaged {
			lines[i+1] = p.red(lines[i+1])
		}
	}
	for _, x := range slices.DeleteFunc(slices.Clone(all), func(x backup.Backup) bool { return x.Problem == "" }) {
		lines = append(lines, fmt.Sprintf("%s in %s: %s", x.Name, x.Place, x.Problem))
	}
	return strings.TrimSpace(strings.Join(lines, "\n")) + "\n"
}

// backupState says in a few words how far a backup can be relied on.
func backupState(b backup.Backup) string {
	switch {
	case b.State == backup.Newer:
		return "from a newer etcdplay"
	case b.State != backup.Complete:
		return string(b.State)
	}
	state := "verified"
	if b.Trial == nil {
		state = "not verified"
	}
	if b.MissingRevisions > 0 {
		state = "lacks revisions"
	}
	if b.SmallerThan != nil {
		state += ", small"
	}
	if b.IsOfOddMember() {
		state += ", member differed"
	}
	if b.HasFiles() {
		state += ", with files"
	}
	if b.Archived {
		state += ", archived"
	}
	return state
}
