package planner

import (
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Plan is what a run would do, as far as that is known before.
type Plan struct {
	Program  *engine.Program
	Identity engine.Identity // of the run
	Before   world.Budget    // of the cluster now
	Cluster  world.Cluster   // now; Before is its budget
	Entries  []Entry         // in the order in which they would run
	Outputs  []PlannedOutput
	Counts   Counts
	Headline Headline      // zero if the playbook states none, and for the rest of a past run
	Losses   []engine.Loss // that are certain, and that the operator has yet to confirm
	// Decisions are what its tasks have decided for the run; see engine.Decision.
	Decisions engine.Decided
	// Failed is the first thing that would stop the run: a condition that does not hold,
	// a refusal, an unreachable host. Entries ends there.
	Failed engine.Diagnostics
	Notes  engine.Diagnostics // warnings
	// Later says which long checks the run makes, and when. See engine.LongWork.
	Later []string
	// GoOn is the command that leads on if a resume is refused, and Advice is the sentence before it.
	Advice, GoOn string

	announcements engine.Diagnostics // see ListAnnouncements

	cause          error // why Failed is set, for the exit code; nil if it is not
	removesUnknown bool  // see RemovesUnknownMember
	longWork       []engine.LongWork
	obstacle       *Obstacle // see FindCertainObstacle
	rejected       []Entry   // tasks whose results fail their postconditions
}

// ListAnnouncements returns the warnings of the prechecks. They tell the operator what the plan's decisions mean.
func ListAnnouncements(p *Plan) engine.Diagnostics { return p.announcements }

// ListEvaluated returns the entries, the changes in their outlines, and the tasks whose results only a finding may
// quote. All may have secrets.
func ListEvaluated(p *Plan) []Entry {
	all := slices.Concat(p.Entries, p.rejected)
	for i := range p.Entries {
		if o := p.Entries[i].Outline; o != nil {
			all = append(all, o.Changes...)
		}
	}
	return all
}

// RemovesUnknownMember reports whether the plan removes a member whose ID it does not know, and that may be one which
// it has added. It cannot judge the tasks after that.
func RemovesUnknownMember(p *Plan) bool { return p.removesUnknown }

// ChangesSomething reports whether the run would change anything if no task of it fails.
func (p *Plan) ChangesSomething() bool {
	for e := range p.usualEntries() {
		if e.hasOutlinedChanges() || (e.mayChange() && (e.Needed || e.Open)) {
			return true
		}
	}
	return false
}

// MayChange reports whether the run could change anything: also after a failure, and where
// nothing has to be changed now.
func (p *Plan) MayChange() bool {
	return slices.ContainsFunc(p.Entries, func(e Entry) bool {
		isOpenTask := e.Kind == TaskEntry && e.Open
		isNewChange := e.mayChange() && !e.Closes
		return isOpenTask || isNewChange || e.hasOutlinedChanges()
	})
}

// FirstObstacle returns the first task that the plan has gone past although it would fail or be refused in the
// present state, and why; nil if there is none. A plan goes past a task that only perhaps runs, and past any
// task of a past run.
func (p *Plan) FirstObstacle() (e *Entry, why string) {
	for e := range p.usualEntries() {
		if refusal := e.Verdict.Err(); refusal != nil && !e.Skipped {
			return e, prose.OneLine(refusal.Error())
		}
		if e.Doubt != "" {
			return e, e.Doubt
		}
	}
	return nil, ""
}

// Deed returns what the entry's task does; zero for a phase, and in a plan that was read from a file.
func (e *Entry) Deed() engine.Deed {
	if e.Definition == nil {
		return engine.Deed{}
	}
	return e.Definition.DeedOf(e.Args)
}

// mayChange reports whether the entry is a task of this run that is there to change something.
func (e *Entry) mayChange() bool {
	isDue := e.Kind == TaskEntry && !e.Skipped && !e.Recorded
	return isDue && (e.Effect == engine.Change || e.Effect == engine.Destroy)
}

// usualEntries returns the entries without those that only follow a failure: the tasks of rescue,
// and those of the playbooks that these call.
func (p *Plan) usualEntries() iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		rescue := ""
		for i := range p.Entries {
			e := &p.Entries[i]
			switch {
			case rescue != "" && strings.HasPrefix(e.Address, rescue+"/"):
			case e.Place == engine.InRescue && e.Perhaps:
				rescue = e.Address
			case !yield(e):
				return
			}
		}
	}
}

// Entry is one task or heading of a plan.
type Entry struct {
	Kind    EntryKind
	Depth   int    // 0, or one more for each playbook called
	Number  int    // of a task, counted within its playbook
	Address string // `task.join["b"]/task.add`
	Name    string // what to show: `task.stop["demo-etcd-1"]`; of a phase its name
	Type    string
	Effect  engine.Effect
	Role    engine.Role
	Adapts  bool   // what it does depends on what changes by itself; see engine.Type
	Host    string // "" if none
	Place   engine.Place
	Perhaps bool // whether it runs is known only during the run
	Skipped bool // its when is false
	Needed  bool // of a change: false if nothing has to be changed
	ByModel bool // a read that the model answers, after a planned change
	Later   bool // a read whose answer is known only during the run
	// The next fields are set in the plan of a resume or an abort only.
	Recorded      bool          // done, according to the journal
	Open          bool          // begun, and its end is not recorded
	Owed          bool          // a phase whose rescue is finished first
	Closes        bool          // a phase whose rescue runs before an abort closes the run, or an open task of it
	Others        string        // skipped, because this member was added by somebody else
	Doubt         string        // why it would fail in the present state
	Summary       string        // one line
	Action        engine.Action // for the top of the plan
	Also          string        // see engine.Planned
	IsPreparation bool          // likewise
	// Own marks a command, or a step that a site has added. Unjudged marks a command on a member's host:
	// how many failures the cluster tolerates meanwhile is not known.
	Own, Unjudged bool
	LeftOut       string // what it would do, if a rehearsal leaves it out
	Evidence      bool   // a read that the operator needs to see
	Details       []engine.Detail
	Lists         map[string][]string // see engine.Planned
	Diff          *engine.Diff
	Diffs         []engine.Diff // of a task that writes several files
	Waits         []string      // addresses of the tasks whose results its arguments wait for
	Checks        []string      // "postcondition is checked during the run"
	Verdict       world.Verdict
	// Before and After are the healthy voters and the quorum around a change of the
	// members, or a stop or start of one; nil for other tasks.
	Before, After *world.Budget
	// During is the budget while the task has a healthy member stopped or paused; nil if it has none.
	During *world.Budget
	// Outline is set if the fields above cannot say all that the step may do. It then replaces Action and the budgets.
	Outline *Outline

	Timeout  time.Duration // after which the task is given up; zero if it never is
	Parallel int           // how many rounds of the task run at the same time; zero means one
	Bytes    int64         // of the largest database, for what takes longer with more data; zero if not known
	Usual    engine.Usual  // see engine.Planned
	// WithoutProgress says that Timeout counts only the time without progress.
	WithoutProgress bool
	// Halfway is the cluster after the change, nil for a task that changes nothing; Cleanup is
	// what an abort would run if the run ended at this task.
	Halfway *world.Halfway
	Cleanup []Cleanup

	Args    cty.Value // as planned, to compare the run with it; unknown where not known yet
	Results cty.Value // as predicted
	Secrets []string  // see engine.Planned

	Definition *engine.Type // the type that Type names; nil for a phase, and in a plan that was read from a file

	loss      engine.Loss
	hooks     hookMoment
	probe     engine.StartProbe
	drafted   cty.Value // Args with drafts; see draftArguments
	managed   []managedFile
	templates []templateUse

	lacksBudget  bool // a change before or after which the model does not know the budget
	lacksTarget  bool // see planWalk.lacksTarget
	hidesMembers bool // it may add or remove members that the model cannot identify

	probeIsProvisional bool // see HasProvisionalProbe
	isLeftToRun        bool // a read of the cluster that takes too long for a plan, so that the model answers what it can
	isRefusedForGood   bool // see planWalk.isRefusedForGood
}

// Cleanup is a task of rescue or always that runs if a run is aborted.
type Cleanup struct {
	Address string
	Host    string
	Starts  bool // it starts a member that the plan has stopped
	Perhaps bool // whether it runs depends on how far the run had come
}

// EntryKind tells headings from tasks.
type EntryKind string

const (
	PhaseEntry EntryKind = "phase"
	TaskEntry  EntryKind = "task"
	CallEntry  EntryKind = "call" // a task of type playbook; its own tasks follow, one deeper
)

// PlannedOutput is one output of the playbook; unknown if it is known only during the run.
type PlannedOutput struct {
	Name      string
	Value     cty.Value
	Sensitive bool
	Waits     []string // addresses of the tasks it waits for
}

// Counts sums up what the run does if no task fails. A change that is already there is not counted.
type Counts struct {
	Reads       int `json:"reads"`
	Checks      int `json:"checks"`
	Changes     int `json:"changes"`
	Destructive int `json:"destructive"`
	Questions   int `json:"questions"`
	// Done is the tasks that a resume finds done, Open those that it finds begun. An open
	// task is counted by its effect too.
	Done int `json:"done,omitempty"`
	Open int `json:"open,omitempty"`
}

// ExitCode is the exit code of the program that made this plan and no more.
func (p *Plan) ExitCode() int { return outcome.ExitCode(p.cause) }

// Err returns why the plan cannot be run; nil if it can.
func (p *Plan) Err() error { return p.cause }

// MaskDetails returns details without the values of those that have the name of a secret.
func MaskDetails(details []engine.Detail) []engine.Detail {
	details = slices.Clone(details)
	for i, d := range details {
		if secret.IsName(d.Name) {
			details[i].Value = secret.Masked
		}
	}
	return details
}
