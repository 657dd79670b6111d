package systemd

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startlimit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

type unitState struct {
	Active     string `json:"active"` // ActiveState; "" if not observed
	Sub        string `json:"sub"`
	Invocation string `json:"invocation"`
	PID        int    `json:"pid"`
	NeedReload bool   `json:"need_reload"`
	Notifies   bool   `json:"tells"`             // it becomes active only when its process reports that it is ready
	Member     bool   `json:"member"`            // it is the unit that the cluster's members run as
	Forces     string `json:"forces"`            // the setting that would force a new cluster; "" if there is none
	Unclear    string `json:"unclear,omitempty"` // why that cannot be determined; "" if it can
	Initial    string `json:"initial,omitempty"` // initial-cluster-state of the next start; "" if it is absent
	Read       bool   `json:"read,omitempty"`    // Initial is known
	Masked     bool   `json:"masked,omitempty"`
	Disabled   bool   `json:"disabled,omitempty"` // it has a section [Install], and no boot starts it
	Held       bool   `json:"held,omitempty"`     // until systemd has read the mask
	Result     string `json:"result,omitempty"`   // how its last process ended; success while it runs

	Data world.Data `json:"data"` // of the member's data directory; read only if the member is to be started
	Next nextStart  `json:"next"` // likewise, and if it has run before

	// DataCopy is where the data is kept if the start needs a copy. It has the name of the result, so that purge also
	// finds the copy of an attempt that has failed.
	DataCopy string `json:"data_copy,omitempty"`

	stored   startData      // Data, and where it was read
	risk     *overwriteRisk // nil if the start cannot overwrite anything
	start    etcdunit.Start
	mask     string // the file of this program's mask
	onlyMask string // why a member must not be unmasked; see whyOnlyMask

	limit      time.Duration // for a start; zero if there is none
	isLifted   bool          // a drop-in of etcdplay has lifted that limit
	isUnloaded bool          // systemd has not read its files, so the limit is not known
}

// phase is what a unit's states in systemd mean for a task.
type phase int

const (
	stopped  phase = iota // no process; a failed unit counts as stopped
	running               // active
	starting              // has a process that has not reported yet that it is ready
	looping               // has failed, and systemd will start it again
	stopping
)

func (s unitState) phase() phase {
	switch s.Active {
	case "active", "reloading", "refreshing":
		return running
	case "activating":
		if s.Sub == "auto-restart" || s.Sub == "auto-restart-queued" {
			return looping
		}
		return starting
	case "inactive", "failed", "maintenance":
		if s.PID == 0 {
			return stopped
		}
	}
	return stopping
}

// describe returns the state as a plan shows it.
func (s unitState) describe() string {
	switch {
	case s.phase() == running && s.Sub != engine.Parked:
		return "started"
	case s.Active == "inactive" && s.Masked:
		return "masked"
	case s.Active == "inactive":
		return "stopped"
	case s.Active == "failed":
		return "failed"
	}
	return s.Active + " (" + s.Sub + ")"
}

// satisfies reports whether the unit is in the wanted state.
func (s unitState) satisfies(a unitArgs) bool {
	switch a.State {
	case "started":
		runs := s.phase() == running && s.Sub != engine.Parked
		return runs || (s.phase() == starting && !a.waits())
	case "stopped":
		return s.phase() == stopped
	case "masked":
		return s.phase() == stopped && s.Masked && (!s.NeedReload || s.Held) // else the mask may be gone after a reload
	case "unmasked":
		return !s.Masked
	case "enabled":
		return !s.Disabled
	}
	return false // a restart or a reload is always needed
}

func (s unitState) results(changed bool) unitResults {
	return unitResults{ActiveState: s.Active, Changed: changed, InvocationID: s.Invocation, SubState: s.Sub}
}

// resultsAfter returns the results of a change that began in the state before.
func (s unitState) resultsAfter(before unitState) unitResults {
	r := s.results(true)
	r.Version, r.Release = before.Next.Version, releases.Minor(before.Next.Version)
	return r
}

func stateOf(u conn.Unit) unitState {
	return unitState{
		Active: u.ActiveState, Sub: u.SubState, Invocation: u.InvocationID, PID: u.MainPID, NeedReload: u.NeedDaemonReload, Held: u.Held,
		Result: u.Result, Disabled: u.UnitFileState == "disabled",
		Notifies: u.Type == "notify" || u.Type == "notify-reload",
		limit:    u.TimeoutStart, isLifted: startlimit.IsLifted(u), isUnloaded: u.Type == "",
	}
}

func observeUnit(ctx context.Context, l engine.Look, a unitArgs) (unitState, error) {
	_, s, err := observeUnitState(ctx, l, a)
	return s, err
}

func observeUnitState(ctx context.Context, l engine.Look, a unitArgs) (conn.Unit, unitState, error) {
	u, err := readUnit(ctx, l.Host, a.Unit)
	s := a.stateIn(l.Cluster, u)
	if err == nil && a.State == "unmasked" && !s.Masked && s.NeedReload && etcdunit.TraitsOf(a.Unit).IsUnit {
		s.Masked, err = hasUnreadMask(ctx, l.Host, a.Unit)
	}
	return u, s, err
}

func (a unitArgs) stateIn(c engine.Cluster, u conn.Unit) unitState {
	s := stateOf(u)
	s.Member, s.Masked, s.mask = a.Unit == c.Unit, etcdunit.IsMasked(u), etcdunit.FindMask(u)
	return s
}

// observeStart also reads the settings and the data that a member would start with.
// An unmasked member may be started by the next boot.
func observeStart(ctx context.Context, l engine.Look, a unitArgs) (unitState, error) {
	if traits := etcdunit.TraitsOf(a.Unit); traits.NeedsTransientUnits && (a.starts() || a.stops()) {
		if err := inspect.CheckSystemdRelease(ctx, l.Host, "stopping and starting "+traits.Kind); err != nil {
			return unitState{}, err
		}
	}
	if a.Unit != l.Cluster.Unit || a.stops() {
		return observeUnit(ctx, l, a)
	}
	var data startData
	var dataErr error
	var reading sync.WaitGroup
	if a.starts() {
		reading.Go(func() { data, dataErr = readDefaultData(ctx, l, a.State == "started") })
	}
	u, s, err := observeUnitState(ctx, l, a)
	if err == nil && !s.satisfies(a) {
		err = s.readSettings(ctx, l, a, u)
	}
	if err == nil && a.State == "restarted" && len(s.start.Argv) > 0 { // while the data is read
		s.Next, err = readNextStart(ctx, l.Host, a.Unit, u, s.start)
	}
	reading.Wait()
	if err != nil || s.satisfies(a) {
		return s, err
	} else if dataErr != nil {
		return s, dataErr
	}
	if a.starts() {
		if data, err = data.followSettings(ctx, l, s.start); err != nil {
			return s, err
		}
	}
	s.Data, s.stored = data.Data, data
	switch starts := len(s.start.Argv) > 0; {
	case starts && ((a.State == "started" && data.Present) || a.checksUnmasked()): // without data it is a new member
		s.Next, err = readNextStart(ctx, l.Host, a.Unit, u, s.start)
	case !starts && a.State == "unmasked":
		s.onlyMask, err = whyOnlyMask(ctx, l.Host, u, a.Unit)
		err = plans.IgnoreImagined(err)
	}
	if err == nil {
		err = s.observeRisk(ctx, l, a)
	}
	if err == nil && a.KeepRelease {
		s.Next.readClusterVersion(ctx, l)
	}
	return s, err
}

// readSettings determines whether the next start would force a new cluster. If the
// plan changes the files first, this is known only during the run.
func (s *unitState) readSettings(ctx context.Context, l engine.Look, a unitArgs, u conn.Unit) error {
	var start etcdunit.Start
	var err error
	if u.LoadState == "masked" && !a.checksUnmasked() { // systemctl mask hides its files
		start, err = etcdunit.Read(ctx, l.Host, u)
	} else {
		start, err = etcdunit.ReadUnmasked(ctx, l.Host, u, l.Cluster.Unit)
	}
	if errors.Is(err, engine.ErrImagined) {
		return nil
	}
	etcdunit.ElectionsOf(l).Note(start)
	s.Forces, s.Unclear = start.ForcesNewCluster()
	state, why := start.Setting("initial-cluster-state")
	s.Initial, s.Read = state.Value, err == nil && why == ""
	s.start = start
	return err
}
