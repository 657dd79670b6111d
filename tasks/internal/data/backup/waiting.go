package backup

import (
	"path/filepath"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/recorder"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// serviceStates matches the state directories of the services that schedule installs. Only root and their user can read them.
const serviceStates = "/var/lib/etcdplay-*/etcdplay"

func LocateRecorder(stateDir, cluster string) string {
	return filepath.Join(stateDir, "recorder", cluster)
}

// listWaiting returns the segments that recorders on this machine have not stored in a place yet.
func listWaiting(l engine.Look, p engine.BackupPlace) (all []SegmentCopy) {
	states, _ := filepath.Glob(serviceStates) // the pattern is valid
	if l.StateDir != "" && !slices.Contains(states, l.StateDir) {
		states = append(states, l.StateDir)
	}
	for _, state := range states {
		for path, n := range recorder.ListWaiting(LocateRecorder(state, l.Cluster.Name), p.Name) {
			all = append(all, SegmentCopy{Name: n, place: p.Name, waitsAt: path})
		}
	}
	return all
}

// dropForeign leaves out the waiting segments of cluster IDs of which none is stored. Another inventory may use the same names.
func dropForeign(all []SegmentCopy) []SegmentCopy {
	isStored := map[string]bool{}
	for _, c := range all {
		isStored[c.ClusterID] = isStored[c.ClusterID] || c.waitsAt == ""
	}
	return slices.DeleteFunc(all, func(c SegmentCopy) bool { return !isStored[c.ClusterID] })
}

// isOnlyWaiting reports whether a revision of a chain is recorded, but in no destination.
func isOnlyWaiting(copies []SegmentCopy, chain segment.Chain, revision int64) (waits bool) {
	for _, c := range copies {
		if c.Chain != chain || c.Last < revision {
			continue
		}
		if c.waitsAt == "" {
			return false
		}
		waits = true
	}
	return waits
}
