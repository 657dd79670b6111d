package runs

import (
	"slices"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Event is one thing that happened in a run. One stream of them feeds the
// terminal, --json and the report.
type Event struct {
	Time    time.Time
	Kind    EventKind
	RunID   string
	Phase   string
	Place   engine.Place
	Address string // of the task
	Type    string
	Effect  engine.Effect
	Host    string
	Attempt int
	Message string // one line
	Status  Status // of task_end, phase_end and summary
	How     How    // of task_end
	Changed bool
	Elapsed time.Duration // of task_end, phase_end and summary

	Done, Total   int64              // of task_progress: bytes; Total 0 if unknown
	Before, After *world.Budget      // of task_end: healthy voters and quorum, if the task changed them; After also of the summary of a run that restored a cluster
	Entry         *Entry             // of task_start: how the task looks now that its values are known
	Diagnostics   engine.Diagnostics // of diagnostic, of a failed task_end, and of the summary of a run that no task ended
	Outputs       []PlannedOutput
	Exposed       time.Duration // of summary: for how long the cluster could not tolerate a failure, from the run's beginning to its end, interruptions by a killed process included
	NoQuorum      time.Duration // of summary: the part of Exposed in which the cluster had no quorum
	Blind         bool          // of summary: for some time no member answered, so Exposed may be too small
	Failure       *Failure      // of summary; nil if the run was OK, but for an abort whose rescue is incomplete
}

// Failure is why a run stopped, and how to continue it.
type Failure struct {
	Address string        // of the task; "" if no task was running
	Host    string        // "" if none
	Subject *engine.Range // in the playbook; nil if none
	Cause   string        // one line
	Undone  []string      // addresses of the rescue and always tasks that changed something afterwards
	Owing   []string      // addresses of those that should have changed something and failed; resume runs them first
	Spared  []string      // addresses of those that were skipped because another run has added the member; GoOn closes the run then
	GoOn    string        // the command that continues the run; "" if there is none
}

// IsFailedCheck reports whether ev is the end of an assertion whose condition does not hold.
// An assertion can also fail because the condition has no value, or the journal no room.
func (ev Event) IsFailedCheck() bool {
	return slices.ContainsFunc(ev.Diagnostics, func(d engine.Diagnostic) bool { return d.Code == CodeAssert })
}

// EventKind says what an Event is about.
type EventKind string

const (
	RunStart     EventKind = "run_start"
	PhaseStart   EventKind = "phase_start"
	TaskStart    EventKind = "task_start"
	TaskProgress EventKind = "task_progress"
	TaskEnd      EventKind = "task_end"
	PhaseEnd     EventKind = "phase_end"
	Asked        EventKind = "question" // a task waits for an answer; only a Follower reports it
	Finding      EventKind = "diagnostic"
	OutputsKnown EventKind = "outputs"
	Summary      EventKind = "summary"
)

// Status is how a task, a phase or a run ended.
type Status string

const (
	OK          Status = "ok"
	Skipped     Status = "skipped"
	Failed      Status = "failed"
	Rescued     Status = "rescued" // a phase: it failed, and its rescue has run
	UnknownEnd  Status = "unknown" // whether the last task took effect is not known; resume checks it
	Interrupted Status = "interrupted"
	Refused     Status = "refused" // by a safety rule, or because the live state differs from the plan
)

// How says where a task's results come from.
type How string

const (
	Executed   How = "executed"
	Already    How = "already"    // nothing had to be changed
	Reconciled How = "reconciled" // the answer was lost, and the live state shows that the task took effect
	LeftOut    How = "left out"   // by a rehearsal, since a sandbox cannot contain it
	Recorded   How = "recorded"   // from the journal of the interrupted run
)

// Outcome is how a run ended.
type Outcome struct {
	RunID   string
	Status  Status
	Outputs map[string]cty.Value
	Exposed time.Duration
	Failure *Failure // nil exactly if Status is OK
	Err     error    // nil exactly if Status is OK
	// LeftHooks have not finished their after tasks. A run that is OK may have left a member stopped.
	LeftHooks []LeftHook
	// Voters are the hosts of the voters after an abort, if the run has added one that the inventory does not list.
	Voters []string

	sent bool // an effect was begun
}
