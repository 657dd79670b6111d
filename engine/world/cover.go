package world

import "cmp"

// Cover is the writes whose loss an answer of the operator accepts. The run journal has it beside that answer.
type Cover struct {
	WALs []WALEnd `json:"wals,omitempty" cty:"wals" play:"wals"`
	// Counted has the hosts whose writes the question has a number for. There, the answer covers nothing after WALs. On
	// other hosts, it also covers what clients write until its process ends.
	Counted []string `json:"counted,omitempty" cty:"counted" play:"counted"`
}

// IsCounted reports whether the question has a number.
func (c Cover) IsCounted() bool { return len(c.Counted) > 0 }

// WALEnd is the last entry that was read in a member's WAL.
type WALEnd struct {
	ClusterID string `json:"cluster_id" cty:"cluster_id" play:"cluster_id"`
	Term      uint64 `json:"term" cty:"term" play:"term"`
	Index     uint64 `json:"index" cty:"index" play:"index"`
}

// Compare orders the WALs of one cluster as raft does. A longer WAL of an earlier term has entries that were never committed.
func (e WALEnd) Compare(other WALEnd) int {
	return cmp.Or(cmp.Compare(e.Term, other.Term), cmp.Compare(e.Index, other.Index))
}

// IsAfter reports whether e is the more recent one.
func (e WALEnd) IsAfter(other WALEnd) bool { return e.Compare(other) > 0 }

// EndOf returns the end of the most recent WAL of a cluster. It is zero if none was read, so that no write is covered.
func (c Cover) EndOf(clusterID string) (end WALEnd) {
	for _, e := range c.WALs {
		if e.ClusterID == clusterID && e.IsAfter(end) {
			end = e
		}
	}
	return end
}
