// Package operation plans and runs playbooks. It is the one sequence for new runs, saved plans,
// resumes, aborts, rehearsals and the jobs of fleet runs:
//
//	Open    reads and checks all files; no host is contacted
//	Plan    reads the cluster and its hosts
//	Check   says whether the plan may be run; then the caller shows it and asks
//	Run     takes the lease and carries the plan out
//	Close   ends the connections and waits for notices
//
// Every guarantee above the engine is here: approvals, the comparison with a saved plan, the scrubbing
// of secrets, notices, and the removal of fetched backups. It prints nothing, catches no signal, and
// changes nothing of the process. Begin reading with Open.
package operation

import (
	"errors"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/reenact"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Request says what to do.
type Request struct {
	// Playbook is the name of a shipped playbook, the file of another one, or a saved plan.
	Playbook string
	site.Target
	Advised bool // see Source
	// Timeouts are values, as NAME=VALUE, that the playbook gets only if it declares their variables.
	Timeouts []string
	// Past is the run to resume, or with Abort to close. Playbook and target are then those of that
	// run: the request has only new timeouts, and sensitive Vars, which the journal lacks.
	Past  *runs.Record
	Abort bool
	// IsLastRun says that the operator has not named the run to close, so there is a question in any case.
	IsLastRun bool

	// TakesOver has the IDs of the unfinished runs that a new run takes over, see runs.RunOptions. They need no note.
	// `etcdplay run --take-over ID` sets it, so a command that repair prints should have that flag.
	TakesOver []string

	Dry       bool // only plan: Run refuses, and no notices are sent
	SavesPlan bool // with Dry: the plan has its saved form all the same

	AcceptDrift, AcceptChanges bool     // see runs.ResumeOptions
	AssumeDone                 []string // see runs.Env

	// SkipHooks leaves out the hooks of the inventory. A run or a saved plan that began so stays so.
	SkipHooks bool

	// AskValues returns what the playbook lacks, as NAME=VALUE. If it is nil, that is an error.
	AskValues func(*Missing) ([]string, error)

	Yes     bool     // answers ordinary questions
	Confirm []string // each answers a question that requires typing this text
	// Doubts are typed questions about the request itself. A typed answer replaces the ordinary question after the plan,
	// and a plan is not saved without their answers either, since its run would not ask them.
	Doubts []runs.Question
	// PlanCommand is what a refusal for lack of approvals advises instead of etcdplay plan, which would not ask the Doubts.
	PlanCommand string
	// IsChosenRun says that the program has chosen Past, and not the operator. See Operation.TextToResume.
	IsChosenRun bool
	// WritesInventory lets Run correct the inventory without a question, see Result.Inventory.
	WritesInventory bool
	// KeepsMembers says that the members in the inventory are the wanted ones, which later runs bring about.
	KeepsMembers bool

	// NeedsNoApproval is set for a shipped playbook that does not change the cluster itself.
	NeedsNoApproval bool
	// Rehearsal is set for a run on a sandbox that is removed afterwards. It needs no approval, sends no
	// notices, answers its own questions, and leaves nothing to do. Any other cluster is refused.
	Rehearsal bool
	// Stage makes a rehearsal stop as another run did. Such a run has no plan.
	Stage *reenact.Stage
	// Job is what this process does for a fleet run; nil if an operator has started it.
	Job *Job
}

// Job is the work on one cluster of a fleet run.
type Job struct {
	*fleet.Link
	Scrub runs.Scrubber
	Note  string // for the table of clusters, if all goes well
}

// ErrMayRepeat is the answer of a job to the question whether to repeat a task.
var ErrMayRepeat = errors.New("look at the host; fleet resume --repeat runs the task again")

// ErrUnconfirmed is in the error of a run that has stopped at a question that has to be typed.
var ErrUnconfirmed = errors.New("nobody has typed the confirmation")

// ErrDone is the error of Open for a past run that was successful.
var ErrDone = errors.New("the run was successful, so there is nothing to do")
