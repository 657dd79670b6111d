package sources

// reach is how far the writes of a cluster can have come, by all that is left of it.
type reach struct {
	best    Progress // the most recent database; zero if none was read
	missed  int64    // writes that this database counts as applied, and lacks
	highest int64    // revision that the cluster can have had; 0 if that is not known
}

// findReach never counts too few writes: an entry of a WAL raises the revision by one at most. A WAL counts also if its
// database is damaged. known is a database that is known from elsewhere.
func findReach(copies []Copy, known Progress) reach {
	best := known
	for _, c := range copies {
		if c.Revision > best.Revision || (c.Revision == best.Revision && c.Applied > best.Applied) {
			best = Progress{c.Revision, c.Applied}
		}
	}
	if best.Revision == 0 {
		return reach{}
	}
	var missed, later int64
	for _, c := range copies {
		if c.Revision == best.Revision { // the best database then lacks these writes too
			missed = max(missed, c.Missed)
		}
		later = max(later, c.countWritesAfter(best.Applied))
	}
	return reach{best, missed, best.Revision + missed + later}
}

// countWritesAfter returns how many writes the WAL has after an index, at most.
func (c Copy) countWritesAfter(index uint64) int64 {
	entries := int64(c.LastWrite) - int64(index)
	hasCountedThem := c.Revision > 0 && c.Pending >= 0 && c.Applied <= index
	if hasCountedThem {
		return min(entries, c.Pending-c.Missed)
	}
	return entries
}
