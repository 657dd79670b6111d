package diagnose

import (
	"cmp"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/recovery"
)

// listSalvageable returns the hosts whose WAL may have writes that no usable database has, the longest WAL first. It
// returns none while a quorum may still have its data.
func (j *judge) listSalvageable() []string {
	if j.HasQuorum() || !j.state.SortVoters().AreTooFew() {
		return nil
	}
	hosts := j.hostsThat(func(h *facts.Host) bool { return j.hasWALWithoutDatabase(h) && !j.isCoveredByDatabase(h) })
	slices.SortStableFunc(hosts, func(a, b string) int { return cmp.Compare(j.Host(b).Data.LastWrite, j.Host(a).Data.LastWrite) })
	return hosts
}

// hasWALWithoutDatabase reports whether a host has a WAL of this cluster, and no database that etcd could continue with it.
func (j *judge) hasWALWithoutDatabase(h *facts.Host) bool {
	d := h.Data
	switch {
	case !j.isOwnData(h), !d.LogReadable, d.Removed:
		return false
	case d.Locked:
		return h.Loops
	}
	return !d.Whole || d.Missing.Count > 0 || d.Applied < d.Snap
}

// isCoveredByDatabase reports whether a recovery loses no more than a salvage of the host. An intact member counts with
// its WAL, so that its recovery stays the remedy, with the usual confirmation.
func (j *judge) isCoveredByDatabase(h *facts.Host) bool {
	return slices.ContainsFunc(j.state.Machines, func(m *recovery.Machine) bool {
		reach := m.Copy.Applied
		if m.Data == recovery.Own || m.Data == recovery.Behind {
			reach = max(reach, m.Copy.LastWrite)
		}
		return m.Role != recovery.Backup && m.Copy.Readable && reach >= h.Data.LastWrite
	})
}

// ListUntriedSalvages returns those of Salvageable that no salvage was tried on.
func (d *Diagnosis) ListUntriedSalvages() []string {
	return lists.Filter(d.Salvageable, func(host string) bool { return d.Host(host).Salvage == nil })
}
