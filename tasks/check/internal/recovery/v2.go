package recovery

// V2 says whether a machine's data has keys of the v2 API, and whether a new cluster can keep them. They are not in the
// database, so only a member's WAL does.
type V2 int

const (
	NoV2Keys     V2 = iota // none were seen
	V2Stranded             // its member cannot continue alone
	V2Unprepared           // it can, after a person has changed something on the host
	V2Ready
)

func hasV2Keys(m *Machine) bool { return m.V2 != NoV2Keys }

// forceQuorum says which member would continue alone.
func (v view) forceQuorum(m *Machine) choice {
	if !hasV2Keys(m) {
		return no("the host has no v2 keys")
	}
	if why := v.whyNoNewCluster(); why != "" {
		return no(why)
	}
	switch {
	case v.survivor != nil && v.keepsV2(v.survivor):
		return no("a recovery keeps the v2 keys too")
	case !canContinueAlone(m):
		return no("only a voter with intact data in a systemd unit can continue alone")
	case m != v.findBestWAL():
		return no("another member's WAL is at least as long")
	}
	return yes("no voter serves, and only this way keeps the v2 keys")
}

// keepsV2 reports whether a recovery from the database keeps the v2 keys.
func (v view) keepsV2(database *Machine) bool { return v.findSurvivor(database).Left.CanReplay() }

func canContinueAlone(m *Machine) bool { return m.isVoter() && m.isSound() && m.V2 >= V2Unprepared }

// findBestWAL returns the machine with the longest WAL that can continue alone. Of equal ones, it prefers one that is ready.
func (v view) findBestWAL() (best *Machine) {
	for _, m := range v.Machines {
		switch {
		case !canContinueAlone(m):
		case best == nil, m.HasLongerWAL(best):
			best = m
		case m.V2 > best.V2 && !best.HasLongerWAL(m):
			best = m
		}
	}
	return best
}

// HasLongerWAL compares two WALs as raft does.
func (m *Machine) HasLongerWAL(than *Machine) bool {
	if m.Copy.Term != than.Copy.Term {
		return m.Copy.Term > than.Copy.Term
	}
	return m.Copy.Index > than.Copy.Index
}

// doubtV2 leaves a cluster with v2 keys and without a quorum to a person, unless one way loses least of both kinds of keys.
func (v view) doubtV2(a Action, source *Machine) (Doubt, string) {
	hasMoreWrites := func(m *Machine) bool { return m.Copy.Revision > source.Copy.Revision || m.HasLongerWAL(source) }
	switch {
	case v.serves || !v.has(hasV2Keys), a == Recover && v.keepsV2(source):
		return Shown, ""
	case a != Force:
		return DropsV2, "this way loses the v2 keys"
	case v.has(hasMoreWrites):
		return DropsV3, "another host or the backup has more writes"
	case source.V2 == V2Unprepared:
		return Unprepared, "the host has to be prepared first"
	}
	return Shown, ""
}
