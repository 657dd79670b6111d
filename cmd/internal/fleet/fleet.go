// Package fleet runs one playbook on many clusters: a canary, then waves. It knows which cluster
// comes next, how a process of etcdplay is started for one, and what may be tried again. It must not
// know Temporal, HCL, or what a run does.
//
// Begin reading with Fleet.Next, Fleet.NextGate and Fleet.Apply, which decide everything, both for Local and
// for the workflow in cmd/etcdplay-fleet. Runner.Run is the work on one cluster.
package fleet

import (
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/planfile"
)

// Spec is what a fleet run does on each of its clusters. It has no sensitive value.
type Spec struct {
	ID      string    `json:"id"`
	Created time.Time `json:"created"`
	User    string    `json:"user"`
	Name    string    `json:"name"` // of the playbook

	Dir       string   `json:"dir"` // the folder in which it was started; relative paths begin there
	Playbook  string   `json:"playbook"`
	Inventory string   `json:"inventory"`
	Vars      []string `json:"vars,omitempty"`
	VarsFiles []string `json:"vars_files,omitempty"` // may have {cluster}
	Confirm   []string `json:"confirm,omitempty"`
	// Secrets has the names of the sensitive variables, and whether the environment must have a value.
	Secrets map[string]bool `json:"secrets,omitempty"`
	Digest  string          `json:"digest"` // of the site's own files of the playbook

	Changes   bool `json:"changes"` // the playbook may change a cluster; a backup does not
	Parallel  int  `json:"parallel"`
	Pause     bool `json:"pause,omitempty"`      // after the canary
	KeepGoing bool `json:"keep_going,omitempty"` // after a failure outside the canary
	Dry       bool `json:"dry,omitempty"`        // only plan

	Between    time.Duration `json:"between,omitempty"` // the wait between two waves
	Recheck    bool          `json:"recheck,omitempty"` // of the clusters that are done, before each wave
	SkipHooks  bool          `json:"skip_hooks,omitempty"`
	SavesPlans bool          `json:"saves_plans,omitempty"` // with Dry: each job writes its plan to PlanPath
	Plan       string        `json:"plan,omitempty"`        // the hash of the saved plan that it carries out
	Flags      []string      `json:"flags,omitempty"`       // by which a command finds it at Temporal
}

// Files are texts by their paths.
type Files = map[string][]byte

// Inputs are the files that runs read instead of those on disk.
type Inputs struct {
	Playbook Files            `json:"playbook,omitempty"` // none if it comes with the program
	Clusters map[string]Files `json:"clusters,omitempty"` // inventory and values, by cluster
	// Shared is what the main file of the inventory says for all clusters, if it has a notify block.
	Shared Files  `json:"shared,omitempty"`
	Saved  *Saved `json:"saved,omitempty"` // nil unless Spec.Plan is set
}

// Saved is a saved plan of a fleet run. Its documents are texts, since their hashes depend on each byte.
type Saved struct {
	Manifest  string               `json:"manifest"` // has the hash of each cluster's plan; people sign its own hash
	Approvals []planfile.Signature `json:"approvals,omitempty"`
	Plans     map[string]SavedPlan `json:"plans"` // by cluster
}

// SavedPlan is the plan for one cluster.
type SavedPlan struct {
	Identity engine.Identity `json:"identity"` // of its run
	Document string          `json:"document"`
}

// State is the state of a cluster or of a whole fleet run.
type State string

// The states. Only a cluster can be Waiting or Skipped, and only a fleet run Paused, Stopped or Aborted.
const (
	Waiting     State = "waiting"
	Running     State = "running"
	OK          State = "ok"
	Failed      State = "failed"
	Interrupted State = "interrupted" // its process died, or got a signal
	Skipped     State = "skipped"     // by a person
	Paused      State = "paused"      // after the canary
	Stopped     State = "stopped"     // by a person
	Aborted     State = "aborted"
)

// IsFinal reports whether nothing is left to resume.
func (s State) IsFinal() bool { return s == OK || s == Skipped || s == Aborted }

// Outcome is how the work on a cluster has ended, or how far it is.
type Outcome struct {
	State  State  `json:"state"`
	Run    string `json:"run,omitempty"`  // ID; "" if there is no journal
	Exit   int    `json:"exit,omitempty"` // the exit code, as of etcdplay run
	Note   string `json:"note,omitempty"` // what it does now, why it has failed, or what is left to do
	Worker string `json:"worker,omitempty"`
	// Later gates compare the cluster with these; see AddBaseline.
	Serving   int    `json:"serving,omitempty"`    // the most voters that served before or during the run
	ClusterID string `json:"cluster_id,omitempty"` // when the run was planned
}

// Accepts is what a person has allowed for a run that has stopped.
type Accepts struct {
	Drift   bool `json:"drift,omitempty"`
	Changes bool `json:"changes,omitempty"`
	Repeat  bool `json:"repeat,omitempty"` // a task whose effect cannot be checked
}

// Cluster is one cluster in a fleet run.
type Cluster struct {
	Name string `json:"name"`
	Wave int    `json:"wave"` // 0 is the canary
	Outcome
	Began   time.Time `json:"began,omitzero"`
	Ended   time.Time `json:"ended,omitzero"`
	Abort   bool      `json:"abort,omitempty"` // its run is to be aborted
	Accepts Accepts   `json:"accepts,omitzero"`
	Values  string    `json:"values,omitempty"` // a digest of its values; "" if they are not known
	// IsUnwell means that it has failed a check before a wave, after its run had succeeded.
	IsUnwell bool `json:"unwell,omitempty"`
}

// Fleet is the present state of a fleet run. Apply keeps it up to date.
type Fleet struct {
	Spec
	Clusters   []Cluster `json:"clusters"`              // in the order of their waves
	Resumes    int       `json:"resumes,omitempty"`     // how many decisions were applied
	ApprovedBy string    `json:"approved_by,omitempty"` // who ended the pause after the canary
	IsStopped  bool      `json:"stopped,omitempty"`
	IsAborted  bool      `json:"aborted,omitempty"`
	Cleared    int       `json:"cleared,omitempty"` // the last wave whose Gate was passed
	Why        string    `json:"why,omitempty"`     // it has stopped or ended, if no cluster and no person is the cause
	// IsUnattended means that no process runs its waves. It is not stored; Read sets it.
	IsUnattended bool `json:"-"`
}

// Next returns the cluster to begin now; nil if there is none, or if others have to end first.
func (f *Fleet) Next() *Cluster {
	if next := f.findNext(); next != nil && f.findGate(next) == nil {
		return next
	}
	return nil
}

// findNext is Next without regard to gates.
func (f *Fleet) findNext() *Cluster {
	at := slices.IndexFunc(f.Clusters, func(c Cluster) bool { return c.State == Waiting })
	if at < 0 || f.IsHeld() || f.Count(Running) >= f.Parallel {
		return nil
	}
	next := &f.Clusters[at]
	needsApproval := f.Pause && f.ApprovedBy == "" && next.Wave > 0
	earlierWaveRuns := slices.ContainsFunc(f.Clusters[:at], func(c Cluster) bool { return c.State == Running && c.Wave < next.Wave })
	if needsApproval || earlierWaveRuns {
		return nil
	}
	return next
}

// IsHeld reports whether no further cluster may be begun before a person resumes the fleet run.
func (f *Fleet) IsHeld() bool {
	return f.IsStopped || slices.ContainsFunc(f.Clusters, func(c Cluster) bool {
		return (c.State == Failed || c.State == Interrupted) && (c.Wave == 0 || !f.KeepGoing) && !f.Dry && !f.IsAborted
	})
}

// Count returns how many clusters have a state.
func (f *Fleet) Count(s State) (n int) {
	for i := range f.Clusters {
		if f.Clusters[i].State == s {
			n++
		}
	}
	return n
}

// ListUnfinished returns the names of the clusters that resume would work on.
func (f *Fleet) ListUnfinished() (names []string) {
	for _, c := range f.Clusters {
		if !c.State.IsFinal() {
			names = append(names, c.Name)
		}
	}
	return names
}

// State returns the state of the whole fleet run.
func (f *Fleet) State() State {
	isOver := f.Count(OK)+f.Count(Skipped) == len(f.Clusters)
	hasWork := f.Count(Running) > 0 || f.findNext() != nil
	switch {
	case isOver && f.IsAborted:
		return Aborted
	case isOver:
		return OK
	case hasWork && !f.IsUnattended:
		return Running
	case f.Count(Failed) > 0:
		return Failed
	case hasWork, f.Count(Interrupted) > 0:
		return Interrupted
	case f.IsStopped:
		return Stopped
	}
	return Paused
}
