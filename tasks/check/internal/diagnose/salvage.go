package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/check/internal/recovery"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// listSalvageable returns the hosts whose WAL may have writes that no usable database has, the most complete WAL first. It
// returns none while a quorum may still have its data.
func (j *judge) listSalvageable() []string {
	if j.HasQuorum() || !j.state.SortVoters().AreTooFew() {
		return nil
	}
	best := j.state.Rank().Best
	// A recovery would apply such a WAL, but only its replay shows whether it goes beyond the backup.
	mayBeatBackup := func(h *facts.Host) bool {
		return best != nil && best.Source != nil && j.isOwnData(h) && h.Data.Ahead > 0
	}
	hosts := j.hostsThat(func(h *facts.Host) bool {
		return mayBeatBackup(h) || (j.hasWALWithoutDatabase(h) && !j.isCoveredByDatabase(h))
	})
	foreseen := lists.Map(hosts, func(host string) sources.Source { return j.Host(host).ForeseeSalvage() })
	return lists.Map(sources.List{}.Sort(foreseen), func(s sources.Source) string { return s.Name })
}

// hasWALWithoutDatabase reports whether a host has a WAL of this cluster, and no database that etcd could continue with it.
// A WAL that etcd refuses counts too, because the salvage reads past the damage.
func (j *judge) hasWALWithoutDatabase(h *facts.Host) bool {
	d := h.Data
	switch {
	case d == nil, !d.Exists, d.Removed:
		return false
	case !j.isOwnData(h) && !j.hasUnidentifiedData(h):
		return false
	case d.Locked:
		return h.Loops
	}
	return !d.IsUsable() || d.Applied < d.Snap
}

// isCoveredByDatabase reports whether a recovery loses no more than a salvage of the host. An intact member counts with
// its WAL, so that its recovery stays the remedy, with the usual confirmation.
func (j *judge) isCoveredByDatabase(h *facts.Host) bool {
	return slices.ContainsFunc(j.state.Machines, func(m *recovery.Machine) bool {
		database := sources.OfDatabase(m.Copy, m.WAL)
		isIntact := m.Data == recovery.Own || m.Data == recovery.Behind
		if isIntact && m.WAL != nil {
			database = database.WithWholeWAL()
		}
		return m.Role != recovery.Backup && m.Copy.Readable && sources.Compare(database, h.ForeseeSalvage(), sources.Evidence{}).Covers()
	})
}

// ListUntriedSalvages returns those of Salvageable that no salvage was tried on.
func (d *Diagnosis) ListUntriedSalvages() []string {
	return lists.Filter(d.Salvageable, func(host string) bool { return d.Host(host).Salvage == nil })
}
