package backup

import (
	"time"

	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// This file compares the members' data once a day. It is part of etcd_backup_store, so that copies of the playbook do it too.

// MergeHashChecks returns what the backups with a cluster ID know of the members' hashes. It ignores times far after now.
func MergeHashChecks(all []Backup, clusterID string, now time.Time) (merged sources.HashCheck) {
	for _, b := range all {
		if b.ClusterID == clusterID && b.Hashes.Attempted.Sub(now) < MaxAhead {
			merged = merged.Merge(b.Hashes)
		}
	}
	return merged
}

// MarkSuspects sets isSuspect for the backups that were taken from a member between the last equal comparison and the one
// in which that member differed. all is sorted, newest first.
func MarkSuspects(all []Backup) {
	type member struct{ cluster, clusterID, id string }
	lastEqual := map[member]time.Time{}
	for i, b := range all {
		since := lastEqual[member{b.Cluster, b.ClusterID, b.MemberID}]
		all[i].isSuspect = !since.IsZero() && b.Taken.After(since)
		if d := b.Hashes.Difference; d != nil {
			for _, id := range d.Members {
				lastEqual[member{b.Cluster, b.ClusterID, id}] = b.Hashes.LastEqual
			}
		}
	}
}

// IsOfOddMember reports whether the backup is from a member whose data has differed from that of other members.
func (b Backup) IsOfOddMember() bool { return b.isSuspect || b.Hashes.Suspects(b.MemberID) }
