package dbrows

import (
	"fmt"
)

// Missing counts the revisions above the compaction that have no row. etcd writes at least one for each revision, so a
// lost page has taken them away. It has usually taken older keys too, which nothing in the file shows.
type Missing struct {
	Count int64 `json:"count"`
	First int64 `json:"first"`
	Last  int64 `json:"last"`
}

// addStep takes a row, and the revision of the row before it or of the compaction.
func (m *Missing) addStep(before int64, r Row) {
	isRaise := len(r.Key) == 0 // a restore has skipped the revisions before it
	if r.Revision <= before+1 || isRaise {
		return
	}
	if m.Count == 0 {
		m.First = before + 1
	}
	m.Count += r.Revision - before - 1
	m.Last = r.Revision - 1
}

// String returns the revisions for a sentence, such as: revisions 7 to 9.
func (m Missing) String() string {
	switch m.Count {
	case 1:
		return fmt.Sprint("revision ", m.First)
	case m.Last - m.First + 1:
		return fmt.Sprintf("revisions %d to %d", m.First, m.Last)
	}
	return fmt.Sprintf("%d of the revisions from %d to %d", m.Count, m.First, m.Last)
}
