package backup

import (
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/prose"
)

// Larger is the good backup before one that is empty or much smaller.
type Larger struct {
	Name      string `json:"name"`
	TotalKeys int64  `json:"total_keys"`
}

// smallFor is how long a cluster has to be much smaller until that counts as intended.
const smallFor = 7 * 24 * time.Hour

// IsMuchSmaller reports whether all keys are gone, or more than half of them. A few keys more or less
// are usual in a cluster that has only some.
func IsMuchSmaller(keys, before int64) bool {
	const few = 5
	lostAll := keys == 0 && before > 0
	lostMost := 2*keys < before && before-keys >= few
	return lostAll || lostMost
}

// MarkSmall sets SmallerThan of the backups that may be of a cluster that has lost its keys: those that
// are much smaller than the last good one, for smallFor, and those that are empty for as long as they are.
// all is sorted, newest first.
func MarkSmall(all []Backup) {
	type history struct {
		good  Larger
		since time.Time // of the first small one after it; zero if there is none
	}
	clusters := map[[2]string]history{}
	for i, b := range slices.Backward(all) {
		if b.State != Complete {
			continue
		}
		cluster := [2]string{b.Cluster, b.ClusterID}
		h := clusters[cluster]
		if h.since.IsZero() {
			h.since = b.Taken
		}
		all[i].SmallerThan = nil
		if IsMuchSmaller(b.TotalKeys, h.good.TotalKeys) && (b.TotalKeys == 0 || b.Taken.Sub(h.since) < smallFor) {
			all[i].SmallerThan = &h.good
		} else if b.MissingRevisions == 0 && !b.IsOfOddMember() {
			h = history{good: Larger{b.Name, b.TotalKeys}}
		}
		clusters[cluster] = h
	}
}

// lastLoss returns the names of the two backups between which the cluster has last lost most of its keys;
// none if it never has. all is of one cluster, marked and sorted, newest first.
func lastLoss(all []Backup) []string {
	var names []string
	for _, b := range all {
		if b.SmallerThan != nil && (names == nil || names[0] == b.SmallerThan.Name) {
			names = []string{b.SmallerThan.Name, b.Name}
		}
	}
	return names
}

// MayLackKeys reports whether the backup must not take the place of another one.
func (b Backup) MayLackKeys() bool {
	return b.SmallerThan != nil || b.MissingRevisions > 0 || b.IsOfOddMember()
}

// SizeWarning says by how much the backup is smaller than the good one before it, or that it lacks revisions; else "".
func (b Backup) SizeWarning() string {
	if b.MissingRevisions > 0 {
		return fmt.Sprintf("backup %s lacks %s that no compaction has removed, so the member's database is damaged and has probably lost keys",
			b.Name, prose.Count(int(b.MissingRevisions), "revision"))
	}
	if b.SmallerThan == nil {
		return ""
	}
	return fmt.Sprintf("backup %s has %s, and %s before it has %d", b.Name, KeyCount(b.TotalKeys), b.SmallerThan.Name, b.SmallerThan.TotalKeys)
}

func KeyCount(n int64) string { return prose.Count(int(n), "key") }
