package facts

import (
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// LeftRun is a run that has not reached its end, holds no run lock, and cannot be resumed on this machine. The notes on
// the hosts show it. Facts.Runs has the same run as a closed one.
type LeftRun struct {
	ID, Playbook  string
	User, Machine string
	Began         time.Time
	Hosts         []string // that it concerns
	NewMembers    []string // of the cluster that it builds, if that leaves out a host
	HasHooks      bool
	HasSiteSteps  bool
	IsDamaged     bool `json:",omitempty"` // this machine has its run journal, which cannot be believed
	IsTakenOver   bool // a repair has begun, and may need further steps
}

// Leftovers is what a LeftRun has on one host, apart from a mask and restored data.
type Leftovers struct {
	Run       string
	Settings  []string // in which the old files that it keeps differ from the present ones
	HasBinary bool     // it still keeps the old binary
}

// FindLeftRun returns nil unless the run is a LeftRun.
func (f *Facts) FindLeftRun(id string) *LeftRun {
	return lists.Find(f.LeftRuns, func(r LeftRun) bool { return r.ID == id })
}
