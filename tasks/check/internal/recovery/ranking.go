package recovery

import (
	"cmp"
	"math"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// Ranking is what sources.Compare says about the databases, salvages and backups of a cluster without a quorum.
type Ranking struct {
	Best      *Machine // no other source contains it; nil if there is no source
	Conflicts []Conflict
}

// Conflict is a source that has, or may have, writes that the best source lacks.
type Conflict struct {
	With               *Machine
	sources.Comparison // of the best source with this source
}

// Rank compares all sources.
func (s State) Rank() Ranking { return s.rank(s.listCandidates()) }

func (s State) rank(candidates []*Machine) Ranking {
	if len(candidates) == 0 {
		return Ranking{}
	}
	best, conflicts := s.History.Pick(lists.Map(candidates, s.SourceOf))
	r := Ranking{Best: candidates[best]}
	for _, c := range conflicts {
		m := candidates[c.Index]
		other := s.SourceOf(m)
		isOfReplacedCluster := !other.MayBeOf(s.SourceOf(r.Best).ClusterID)
		isLeftToPlaybook := other.Revision == 0 // its database was not read
		if !isOfReplacedCluster && !isLeftToPlaybook {
			r.Conflicts = append(r.Conflicts, Conflict{With: m, Comparison: c.Comparison})
		}
	}
	return r
}

// IsDiverged reports whether a person has to choose the source.
func (r Ranking) IsDiverged() bool {
	return slices.ContainsFunc(r.Conflicts, func(c Conflict) bool { return c.Relation == sources.Diverged })
}

func (r Ranking) conflictsWith(m *Machine) bool {
	return slices.ContainsFunc(r.Conflicts, func(c Conflict) bool { return c.With == m })
}

// isChoice reports whether the machine has one of the sources between which a person has to choose.
func (r Ranking) isChoice(m *Machine) bool {
	return r.IsDiverged() && (m == r.Best || r.conflictsWith(m))
}

// listCandidates returns the machines of which a new cluster can be made, in the order that decides if their relation is
// equal or unknown: writes that the cluster has lost, then the higher revision, then a database before a backup.
func (s State) listCandidates() []*Machine {
	var usual *Machine
	var candidates []*Machine
	if i := world.BestRemains(s.listDatabases()); i >= 0 {
		usual = s.Machines[i]
		candidates = append(candidates, usual)
	}
	for _, m := range s.Machines {
		if m != usual && m.Copy.Readable && !m.Copy.Removed {
			candidates = append(candidates, m)
		}
	}
	weigh := func(m *Machine) int64 {
		switch {
		case m.HasLostWrites:
			return math.MaxInt64
		case m == usual && m.Copy.Revision == 0: // no database was read, so nothing shows that a backup is newer
			return math.MaxInt64 - 1
		}
		return m.Copy.Revision - s.countOverruled(m)
	}
	slices.SortStableFunc(candidates, func(a, b *Machine) int { return cmp.Compare(weigh(b), weigh(a)) })
	return candidates
}

// countOverruled returns how many revisions of a salvage may not be writes.
func (s State) countOverruled(m *Machine) (most int64) {
	if m.Source == nil {
		return 0
	}
	for _, other := range s.Machines {
		most = max(most, m.Source.CountOverruled(other.WAL))
	}
	return most
}

// SourceOf describes the machine's Copy.
func (s State) SourceOf(m *Machine) sources.Source {
	if m.Source != nil {
		return *m.Source
	}
	source := sources.OfDatabase(m.Copy, m.WAL)
	source.ClusterID, source.MemberID, source.KeepsWAL = s.ClusterID, m.Stored.Member, m.Left.CanReplay()
	if source.KeysHash == m.Copy.Host {
		source.KeysHash = ""
	}
	return source
}

func (s State) compare(a, b *Machine) sources.Comparison {
	return sources.Compare(s.SourceOf(a), s.SourceOf(b), sources.Evidence{History: s.History})
}

// areForked reports whether the WALs prove that the databases of two machines have diverged.
func (s State) areForked(machines []*Machine) bool {
	withWAL := lists.Filter(machines, func(m *Machine) bool { return m.WAL != nil && m.Copy.Readable })
	return slices.ContainsFunc(s.rank(withWAL).Conflicts, func(c Conflict) bool {
		return c.Relation == sources.Diverged && c.OnlyFirst.Requests > 0
	})
}

// IsBehind reports whether safety rule Q13 allows a recovery from the machine's database only with consent.
func (s State) IsBehind(m *Machine) bool {
	return !world.MaySurvive(m.Member.Host, s.listDatabases(), false).OK()
}

func isBackup(m *Machine) bool { return m.Role == Backup }

func isHost(m *Machine) bool { return m.Role != Backup }
