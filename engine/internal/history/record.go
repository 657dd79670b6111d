package history

import (
	"maps"
	"slices"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Record is a run according to its journal. It is read without a lock, so the run may still
// be going on.
type Record struct {
	Identity   engine.Identity
	Dir        string // the run's folder
	Invocation Invocation
	Playbook   RecordedPlaybook
	Cluster    string
	Inventory  string            // digest
	Templates  map[string]string // path to digest
	Inputs     []RecordedInput
	Changes    []engine.SiteChange // by site playbooks, as the run began
	Apart      bool                // it changes nothing that another run depends on, such as a backup
	Fleet      string              // ID of the fleet run that it is a part of; "" if none
	Mirrored   bool                // the folder is only a copy: see RefuseCopy
	State      RunState
	Tasks      []RecordedTask // finished ones, in the order in which they ended
	// History is every task that ended, also failed attempts, attempts that ended with their
	// process, and tasks that count as not run since their phase failed.
	History   []RecordedTask
	Open      *OpenTask // begun and not ended; nil if none
	Failure   *RecordedFailure
	Phase     string // the current or last phase
	Started   time.Time
	Ended     time.Time // of the last record
	Exposed   time.Duration
	NoQuorum  time.Duration        // the part of Exposed in which the cluster had no quorum
	Outputs   map[string]cty.Value // of a run that succeeded
	Overrides []string             // warnings and differences that the operator accepted, with the user
	Contacts  []Contact            // the machines that the run has connected to, by name
	Processes []Process            // that have worked on it, in order
	Budgets   []BudgetAt           // how the healthy voters and the quorum changed, in order
	Answers   []Answer             // of the operator
	Stages    []Stage              // of phases, in order
	PlanHash  string               // of the plan that it carried out; "" if the run journal has none
	Approvals []Approval           // of that plan
	Outside   []OutsideTask        // of a rehearsal
	LeftHooks []LeftHook           // also of a run that has ended: resume runs them
	Remains   []string             // of an aborted run: the tasks whose changes may be left
	// ClusterID and PeerURLs are those of the voters that the run expects after its last task. They are
	// empty if it has not seen them, or has replaced the cluster.
	ClusterID string
	PeerURLs  []string
	// TakenOverBy is nil unless this machine has learned from the hosts that the run was taken over. Such a run can
	// only be aborted.
	TakenOverBy *Takeover
	// IsOfEarlyBuild says that a process has not recorded its readings, as no build before 621338df does. It is then not
	// known which values its changes have used, so the run can only be closed: see CloseWithoutCleanup.
	IsOfEarlyBuild bool

	pairs HookPairs
}

// Process is one that has worked on a run.
type Process struct {
	Operation string // "run", "resume", "abort"
	User      string
	PID       int       // on its own machine
	At        time.Time // when it began
	Ended     time.Time // of its last record
}

// BudgetAt is the budget from a moment on.
type BudgetAt struct {
	At time.Time
	world.Budget
}

// Answer is the operator's answer to a question.
type Answer struct {
	Task, Question, Answer, By string
	Yes                        bool
	At                         time.Time
}

// Approval is a person's approval of a plan, whose signature was checked before the run.
type Approval struct {
	By  string `json:"by"`  // as the file of allowed signers names the person
	Key string `json:"key"` // fingerprint, "SHA256:…"
}

// RecordedPlaybook is the playbook of a run.
type RecordedPlaybook struct {
	Name, Version, File, Digest string
	Language                    int
}

// RecordedInput is the value of a variable. Of a sensitive one only a keyed
// hash is kept; Value is then null.
type RecordedInput struct {
	Name      string
	Value     cty.Value
	Source    string
	Sensitive bool
}

// HasEnded reports whether the run has succeeded or was aborted.
func (r *Record) HasEnded() bool { return r.State == RunOK || r.State == RunAborted }

// HasTrueVariable reports whether the run has a variable of this name with the value true.
func (r *Record) HasTrueVariable(name string) bool {
	return slices.ContainsFunc(r.Inputs, func(in RecordedInput) bool { return in.Name == name && in.Value.RawEquals(cty.True) })
}

// RecordedTask is one finished task.
type RecordedTask struct {
	Address string
	Type    string
	Effect  engine.Effect
	Host    string
	Status  outcome.Status
	How     outcome.How
	Changed bool
	Results cty.Value // sensitive parts null
	At      time.Time
	Elapsed time.Duration
	Phase   string
	Place   engine.Place
	Message string // of a failed attempt, why
	Attempt int    // from 1; zero if it has none
	// Rules are the safety rules, as they were checked immediately before the change.
	Rules []world.Check
	// State is what a failed attempt had observed before its change, as JSON; "" if it has begun none.
	State string
}

// Stage is a state of a phase: "begun", "rescuing", "failed", "ok", "skipped".
type Stage struct {
	Key   string // `phase[0]`; in a called playbook `task.join["b"]/phase[0]`
	Name  string
	State string
	Task  string // which failed
	At    time.Time
}

// OpenTask is a task that was begun and whose end is not recorded.
type OpenTask struct {
	Address string
	Type    string
	Host    string
	Attempt int
	At      time.Time
}

// RecordedFailure is why a run stopped.
type RecordedFailure struct {
	Address string
	Host    string
	Message string
	Status  outcome.Status
}

// RunState is the state of a run.
type RunState string

const (
	RunGoing      RunState = "running"     // a process is working on it
	RunOK         RunState = "ok"          // ended well
	RunFailed     RunState = "failed"      // stopped by a failure; can be resumed
	RunStopped    RunState = "interrupted" // stopped by the operator, or its process died; can be resumed
	RunUnknown    RunState = "unknown"     // whether a task took effect is not known; resume checks it
	RunAborted    RunState = "aborted"     // closed for good
	RunRefused    RunState = "refused"     // stopped by a safety rule or by drift; can be resumed
	RunUnreadable RunState = "unreadable"  // its journal is damaged
	RunNotBegun   RunState = "not begun"   // its process died before it did anything; nothing to resume
)

// newRecord returns the run's state for other packages.
func (f *State) newRecord(dir string) (*Record, error) {
	h := f.Head
	r := &Record{
		Identity: engine.Identity{ID: h.ID, StartedAt: h.StartedAt, User: h.User, Rehearsal: h.Rehearsal}, Dir: dir, Invocation: h.Invocation,
		Playbook: RecordedPlaybook{
			Name: h.Playbook.Name, Version: h.Playbook.Version, File: h.Playbook.File,
			Digest: h.Playbook.Digest, Language: h.Playbook.Language,
		},
		Cluster: h.Cluster, Inventory: h.Inventory, Templates: h.Templates, Changes: h.Changes, Apart: h.Apart, Phase: f.phase,
		Started: h.StartedAt, Ended: f.Last, Exposed: f.Exposed, NoQuorum: f.Outage, Overrides: f.overrides, Contacts: sortedValues(f.Contacts),
		Fleet: h.Fleet, Mirrored: h.Mirrored, Outside: f.outside, LeftHooks: f.Pairs.ListLeft(), pairs: f.Pairs,
		PlanHash: h.PlanHash, Approvals: h.Approvals, Processes: f.Processes, Budgets: f.Budgets, Answers: f.asked, Stages: f.stages,
		IsOfEarlyBuild: f.hasEarlyProcess,
	}
	if f.End != nil && f.End.State == RunAborted {
		r.Remains = f.DescribeChanges(nil)
	}
	if len(f.Processes) > 0 { // the time in the run's ID may be days before, when the plan was made
		r.Started = f.Processes[0].At
	}
	for _, in := range h.Inputs {
		v, err := in.Value.Decode()
		if err != nil {
			return nil, outcome.Errorf(outcome.ErrState, "variable %s: %w", in.Name, err)
		}
		r.Inputs = append(r.Inputs, RecordedInput{Name: in.Name, Value: v, Source: in.Source, Sensitive: in.Sensitive})
	}
	for _, address := range f.Order {
		t, err := f.Done[address].task()
		if err != nil {
			return nil, err
		}
		r.Tasks = append(r.Tasks, t)
	}
	for _, a := range f.Attempts {
		t, err := a.Task()
		if err != nil {
			return nil, err
		}
		r.History = append(r.History, t)
	}
	for _, address := range slices.Sorted(maps.Keys(f.Open)) {
		l := f.Open[address]
		if r.Open == nil || l.At.After(r.Open.At) {
			r.Open = &OpenTask{Address: address, Type: l.Type, Host: l.Host, Attempt: l.Attempt, At: l.At}
		}
	}
	f.addMembers(r)
	if err := f.addOutputs(r); err != nil {
		return nil, err
	}
	r.State = f.runState(dir, r)
	r.addTakeover()
	return r, nil
}

func (l DoneLine) task() (RecordedTask, error) {
	v, err := l.Results.Decode()
	if err != nil {
		return RecordedTask{}, outcome.Errorf(outcome.ErrState, "results of %s: %w", l.Task, err)
	}
	return RecordedTask{
		Address: l.Task, Type: l.Type, Effect: l.Effect, Host: l.Host, Status: l.Status, How: l.How,
		Changed: l.Changed, Results: v, At: l.At, Elapsed: l.Elapsed, Phase: l.Phase, Place: l.Place, Message: l.Message,
	}, nil
}

func (f *State) addOutputs(r *Record) error {
	if f.End == nil || f.End.Outputs == nil {
		return nil
	}
	v, err := f.End.Outputs.Decode()
	if err != nil {
		return outcome.Errorf(outcome.ErrState, "outputs: %w", err)
	}
	r.Outputs = evaluate.Attributes(v)
	return nil
}

const resumeChecks = "; resume checks whether the task took effect"

// runState returns the state of the run, and sets r.Failure if it stopped.
func (f *State) runState(dir string, r *Record) RunState {
	if f.End != nil {
		r.Open = nil
		return f.End.State
	}
	if journal.InUse(dir) {
		return RunGoing
	}
	if f.Stop == nil {
		why := "its process died"
		if note := journal.Note(dir); note != "" {
			why = "its run journal could not be written (" + prose.OneLine(note) + "); fix the cause before you continue"
		}
		if r.Open != nil {
			r.Failure = &RecordedFailure{
				Address: r.Open.Address, Host: r.Open.Host, Status: outcome.UnknownEnd,
				Message: why + resumeChecks,
			}
			return RunUnknown
		}
		r.Failure = &RecordedFailure{Status: outcome.Interrupted, Message: why}
		return RunStopped
	}
	r.Failure = &RecordedFailure{
		Address: f.Stop.Task, Host: f.Stop.Host, Message: f.Stop.Message, Status: f.Stop.Status,
	}
	switch f.Stop.Status {
	case outcome.Interrupted:
		return RunStopped
	case outcome.UnknownEnd:
		return RunUnknown
	case outcome.Refused:
		return RunRefused
	}
	return RunFailed
}

// Invocation is how a run was started: everything that is needed to build its Program again.
type Invocation struct {
	Tool      string   `json:"tool"`      // version of etcdplay
	Dir       string   `json:"dir"`       // working directory, absolute
	Playbook  string   `json:"playbook"`  // path as given
	Inventory string   `json:"inventory"` // path as given
	Cluster   string   `json:"cluster"`   // name, where the inventory has several
	Vars      []string `json:"vars"`      // --var as given; the caller leaves out sensitive values
	VarsFiles []string `json:"vars_files"`
	// AbsolutePaths says that the playbook asks for its own folder, which it gets as an absolute path.
	AbsolutePaths bool `json:"absolute_paths,omitempty"`
	// Installations is what was read from the members' hosts to complete the inventory,
	// by the name of the host.
	Installations map[string]engine.Installation `json:"installations,omitempty"`
	// ListenURLs has the URLs to listen on that were derived from a DNS name, by the name of the host. They have the
	// addresses that the name was resolved to, or still the name if the run does not need them.
	ListenURLs map[string]engine.MemberSpec `json:"listen_urls,omitempty"`
	// Leaving are the hosts that the run counts as members although the inventory no longer lists them.
	Leaving []string `json:"leaving,omitempty"`
	// SkipHooks says that the inventory has hooks, and the program was made without them.
	SkipHooks bool `json:"skip_hooks,omitempty"`
}

// OutsideTask is a task of a rehearsal that a sandbox cannot contain.
type OutsideTask struct {
	Task string `json:"task"`
	Type string `json:"type"`
	Host string `json:"host,omitempty"`
	Does string `json:"does"`          // "runs a command"
	Ran  bool   `json:"ran,omitempty"` // it has asked for that; else it was left out
}
