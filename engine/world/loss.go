package world

// Reach is how far the writes of a cluster can have come, by all that is left of it.
type Reach struct {
	Revision int64   // of the best database that is Readable; 0 if there is none
	Applied  uint64  // the last index of the log that this one includes
	Beyond   []int64 // for each of the copies of the data, how many writes its log can have beyond it; negative if it ends before
	Highest  int64   // the highest revision that the cluster can have had; 0 if that is not known
}

// FindReach never counts too few writes: an entry of a log raises the revision by one at most. A log counts also if
// its database is damaged.
func FindReach(all []Remains) (r Reach) {
	for _, c := range all {
		isNewer := c.Revision > r.Revision || (c.Revision == r.Revision && c.Applied > r.Applied)
		if c.Readable && isNewer {
			r.Revision, r.Applied = c.Revision, c.Applied
		}
	}
	var most int64
	for _, c := range all {
		beyond := int64(c.LastWrite) - int64(r.Applied)
		if c.Pending >= 0 && c.Revision == r.Revision {
			beyond = c.Pending
		}
		r.Beyond, most = append(r.Beyond, beyond), max(most, beyond)
	}
	if r.Revision > 0 {
		r.Highest = r.Revision + most
	}
	return r
}

// LostRevisions is how many revisions are lost when a cluster continues at the revision kept,
// and its last known revision was known. It is -1 if that is not known.
func LostRevisions(known, kept int64) int64 {
	if known <= 0 {
		return -1
	}
	return max(known-kept, 0)
}
