package runs

import (
	"context"
	"net"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Env is what a plan or a run needs from its caller: connections, a view of the cluster,
// and the operator.
type Env struct {
	Identity engine.Identity
	Operator string // who runs this process; "" means the user of Identity
	StateDir string // see engine.Look
	Version  string // of etcdplay
	// Scenario says that this is a site's test. Like a rehearsal it leaves out what a sandbox cannot
	// contain, unless that is replaced (see engine.Reach). But the playbook cannot tell, nor ask to run it.
	Scenario bool
	// Host returns the connection to a host of the program's inventory. It may
	// be called often and from several goroutines; connections are shared.
	Host func(ctx context.Context, spec engine.HostSpec) (conn.Host, error)
	// Prepare begins to connect to a host that is going to be needed, and to its systemd
	// if units is set. It returns at once. It may be nil.
	Prepare func(ctx context.Context, spec engine.HostSpec, units bool)
	// Dial connects to an address of the cluster, if necessary through a host.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Survey reads the cluster: members, health, versions. If no member answers, it
	// returns a Cluster that is not Known, and no error.
	Survey func(ctx context.Context, l engine.Look, endpoints []string) world.Cluster
	// Data reads whose data the data directory of the Look's host holds. It may be nil.
	Data func(ctx context.Context, l engine.Look) (world.Data, error)
	// AwaitDependents waits until what stops and starts with etcd on the Look's host works. It may be nil.
	AwaitDependents func(ctx context.Context, l engine.Look) error
	// SimpleTokens reports whether the restart of a member of a surveyed cluster logs clients out. It may be nil.
	SimpleTokens func(ctx context.Context, l engine.Look, c world.Cluster) bool
	// GuardNeighbours is asked before each change of a host, with the units and paths that the task names. It returns a
	// *world.Refusal if they belong to a member of another cluster than c. It may be nil.
	GuardNeighbours func(ctx context.Context, l engine.Look, c world.Cluster, t *engine.Type, units, paths []string) error
	// MaskedBy returns the ID of the run that has masked a unit; "" if none has. It may be nil.
	MaskedBy func(ctx context.Context, host conn.Reader, unit string) (string, error)
	// Types are all task types, since the journal has only their names. Without them, no restart is proved,
	// and a failed phase keeps nothing that a called playbook has achieved.
	Types []*engine.Type

	// Prober tries the start of a new member before the old one is removed. It may be nil.
	Prober engine.StartProber

	// Contacts returns what was learnt about machines since its last call, in that
	// order, for every host that Host has connected to. It may be nil.
	Contacts func() []Contact
	// Kept is shared by the tasks; the caller closes it. Nil keeps nothing.
	Kept *engine.Kept
	// Lease keeps other engines off the cluster while a run changes it. It may be nil.
	Lease *Lease
	// Fleet is zero unless the run is a part of a fleet run.
	Fleet Fleet
	// Approved is the plan that people have approved, or with which a run began that needs approval
	// for each change. The run makes no change that it does not have. It may be nil.
	Approved *Plan
	// AssumeDone has the addresses of commands that have taken effect, and that a resume must not run again.
	AssumeDone []string
	// AcceptsDrift is ResumeOptions.AcceptDrift, for PlanResume.
	AcceptsDrift bool
	// Emit receives every event, one at a time, in order.
	Emit func(Event)
	// ShowsOutput says that the latest line of a long command is wanted as task_progress.
	ShowsOutput bool
	// Looking receives what a plan reads: task_start and task_end around each task that
	// is observed, and task_progress as in a run. Observing may take as long as the task.
	// Looking may be called from several goroutines, and it may be nil.
	Looking func(Event)
	// Ask puts a question to the operator and returns what was typed, and
	// whether it means yes. An error stops the run.
	Ask func(ctx context.Context, q Question) (answer string, yes bool, err error)
	// Now is the clock for events and for the journal; no decision depends on it.
	Now func() time.Time

	decisions *engine.Decisions // of the run; set by newRunner
}

// RunOptions is what a run needs besides program and environment.
type RunOptions struct {
	StateDir    string // absolute; made if absent
	AcceptDrift bool   // go on although the live state differs from the plan
	// Stop, when closed, lets the running task finish, then runs rescue and
	// always, and ends the run as interrupted: the first Ctrl-C. The second is
	// the end of the run's context. May be nil.
	Stop       <-chan struct{}
	Invocation Invocation
	// Copies are the source files as read, by name; the run's folder keeps them.
	Copies map[string][]byte
	// PlanFile is the saved form of the plan, which the run's folder keeps too, and PlanHash its
	// hash. Approvals are those whose signatures were checked.
	PlanFile  []byte
	PlanHash  string
	Approvals []Approval
	// TakesOver has the IDs of unfinished runs whose job this run finishes or undoes. The hosts record that at its first
	// change, or else at its successful end. Those runs can then no longer be resumed.
	TakesOver []string
	// Scrub, if not nil, is applied to every text and event besides the values
	// that the engine itself finds to be sensitive.
	Scrub *Scrubber
}

// ResumeOptions is RunOptions for a resumed or aborted run.
type ResumeOptions struct {
	StateDir string
	// AcceptChanges goes on although the playbook or a template has changed, as
	// long as every recorded task is still there with its type and no new task
	// comes before the last of them. It is recorded as an override. Another cluster
	// or a changed input is always refused; a changed inventory is, if a finished task
	// has used what was changed.
	AcceptChanges bool
	// AcceptDrift goes on although the cluster's members have changed since the run
	// stopped. It is recorded as an override. Another cluster is always refused.
	AcceptDrift bool
	Stop        <-chan struct{}
	Invocation  Invocation
	Scrub       *Scrubber
	// Losses are those of the plan for the rest of the run. Resume asks about them before it changes anything.
	Losses []engine.Loss
	// Plan is that plan; it may be nil. Unless it shows that no task would fail, Resume plans again before it puts a
	// member at risk. Its decisions replace those with the same keys in the run journal.
	Plan *Plan
}

// Fleet is the fleet run that a run is a part of.
type Fleet struct {
	ID string
	// Mirror is that of journal.Journal; nil if only this machine has the journal. With one, another
	// machine may take the run over at any time, and the folder here is only a copy.
	Mirror func(payload []byte) error
}
