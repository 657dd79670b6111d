package world

// Reach is how far the writes of a cluster can have come, by all that is left of it.
type Reach struct {
	Revision int64  // of the best database that is Readable; 0 if there is none
	Applied  uint64 // the last index of the log that this one includes
	Highest  int64  // the highest revision that the cluster can have had; 0 if that is not known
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
		switch {
		case c.Pending < 0:
		case c.Readable && c.Applied < r.Applied: // it has counted the entries in between too, but only those that may write
			beyond = min(beyond, c.Pending)
			if c.Revision == r.Revision { // the best database then lacks those writes too
				beyond = max(beyond, 0) + c.countSkipped()
			}
		case c.Revision == r.Revision:
			beyond = c.Pending
		}
		most = max(most, beyond)
	}
	if r.Revision > 0 {
		r.Highest = r.Revision + most
	}
	return r
}

// countSkipped returns how many of the Pending writes a database lacks although it counts their entries as applied, at least.
func (c Remains) countSkipped() int64 {
	unapplied := max(int64(c.LastWrite)-int64(c.Applied), 0)
	return max(c.Pending-unapplied, 0)
}
