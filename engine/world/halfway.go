package world

import (
	"maps"
	"slices"
)

// Halfway is what somebody finds who observes the cluster at one point of a plan, as far as the
// plan has changed it until then.
type Halfway struct {
	Budget   Budget
	Stopped  []string          // hosts whose member the plan has stopped, or has yet to start
	Left     []string          // members that are no longer in the cluster
	Waiting  []string          // members that were added, and have no vote yet
	Aside    []string          // hosts whose data directory the plan has moved to another place
	Replaced []string          // hosts whose members have other data now, as after a restore
	Versions map[string]string // the release that each member runs, by its label, as far as known
}

// HalfwayFrom describes w beside begun, the cluster before the first change. A member runs as unit
// and has its data in dataDir.
func (w *World) HalfwayFrom(begun *Cluster, unit, dataDir string) Halfway {
	return w.HalfwayOn(begun, func(string) (string, string) { return unit, dataDir })
}

// HalfwayOn is HalfwayFrom for hosts that may differ.
func (w *World) HalfwayOn(begun *Cluster, setup func(host string) (unit, dataDir string)) Halfway {
	h := Halfway{Budget: w.Cluster.Budget(), Versions: map[string]string{}}
	for _, host := range slices.Sorted(maps.Keys(w.Hosts)) {
		unit, dataDir := setup(host)
		if s := w.Hosts[host].Units[unit]; s == "stopped" {
			h.Stopped = append(h.Stopped, host)
		}
		switch data, _, _ := w.Hosts[host].Look(dataDir); {
		case w.Hosts[host].hasMoved(dataDir), w.Hosts[host].hasMoved(dataDir + "/member"):
			h.Aside = append(h.Aside, host)
		case data == Moved || data == Opaque:
			h.Replaced = append(h.Replaced, host)
		}
	}
	for _, m := range w.Cluster.Members {
		if m.Learner {
			h.Waiting = append(h.Waiting, m.Label())
		}
		if m.Version != "" {
			h.Versions[m.Label()] = m.Version
		}
	}
	if w.Cluster.Replaced {
		return h
	}
	for _, m := range begun.Members {
		takesItsPlace := func(n Member) bool { return n.Label() == m.Label() || (m.Host != "" && n.Host == m.Host) }
		if !slices.ContainsFunc(w.Cluster.Members, takesItsPlace) {
			h.Left = append(h.Left, m.Label())
		}
	}
	return h
}

// hasMoved reports whether the plan has moved what was at a path of the real host.
func (h *Host) hasMoved(from string) bool {
	if h.Files == nil {
		return false
	}
	for _, e := range h.Files.entries {
		if e.state == Moved && e.origin == from {
			return true
		}
	}
	return false
}
