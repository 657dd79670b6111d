package runs

import (
	"encoding/json"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/event"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/lease"
	"github.com/etcdplay/etcdplay/engine/internal/managed"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
	"github.com/etcdplay/etcdplay/engine/internal/redact"
)

// The names of this file are defined in the packages below engine/internal. Their comments there describe the fields
// and the methods: go doc ./engine/internal/planner Entry.

// Types for a plan.
type (
	Plan          = planner.Plan
	Entry         = planner.Entry
	Outline       = planner.Outline
	Cleanup       = planner.Cleanup
	EntryKind     = planner.EntryKind
	PlannedOutput = planner.PlannedOutput
	Counts        = planner.Counts
	Headline      = planner.Headline
)

// The values of EntryKind.
const (
	PhaseEntry = planner.PhaseEntry
	TaskEntry  = planner.TaskEntry
	CallEntry  = planner.CallEntry
)

// CountRounds returns how many of the entries, from the first on, are rounds of one task that run at the same time.
func CountRounds(entries []Entry) int { return planner.CountRounds(entries) }

// Types for the events of a run.
type (
	Question  = event.Question
	Event     = event.Event
	Failure   = event.Failure
	EventKind = event.EventKind
	Follower  = event.Follower
)

// Types for what a run has changed in files that Ansible, Puppet or a similar tool manages.
type (
	CarriedValue  = managed.Value
	CarriedChange = managed.Change
)

// The values of CarriedChange.
const (
	SettingSet     = managed.SettingSet
	SettingRemoved = managed.SettingRemoved
	LinesChanged   = managed.LinesChanged
	FileRemoved    = managed.FileRemoved
)

// The values of EventKind.
const (
	RunStart     = event.RunStart
	PhaseStart   = event.PhaseStart
	TaskStart    = event.TaskStart
	TaskProgress = event.TaskProgress
	TaskEnd      = event.TaskEnd
	PhaseEnd     = event.PhaseEnd
	Asked        = event.Asked
	Finding      = event.Finding
	OutputsKnown = event.OutputsKnown
	Summary      = event.Summary
)

// Follow begins to follow a run.
func Follow(r *Record, planned []Entry) *Follower { return event.Follow(r, planned) }

// Types for how a task or a run ends.
type (
	Status      = outcome.Status
	How         = outcome.How
	LockedError = outcome.LockedError
	Holder      = outcome.Holder
)

// Codes of the diagnostics that this package makes.
const (
	CodeAssert    = outcome.CodeAssert
	CodeCondition = outcome.CodeCondition
	CodeRemains   = outcome.CodeRemains
)

// The values of Status.
const (
	OK          = outcome.OK
	Skipped     = outcome.Skipped
	Failed      = outcome.Failed
	Rescued     = outcome.Rescued
	UnknownEnd  = outcome.UnknownEnd
	Interrupted = outcome.Interrupted
	Refused     = outcome.Refused
)

// The values of How.
const (
	Executed   = outcome.Executed
	Already    = outcome.Already
	Reconciled = outcome.Reconciled
	LeftOut    = outcome.LeftOut
	Ignored    = outcome.Ignored
	Recorded   = outcome.Recorded
)

// Exit codes of the program.
const (
	ExitOK          = outcome.ExitOK
	ExitFailed      = outcome.ExitFailed
	ExitInput       = outcome.ExitInput
	ExitRefused     = outcome.ExitRefused
	ExitState       = outcome.ExitState
	ExitUnknown     = outcome.ExitUnknown
	ExitLocked      = outcome.ExitLocked
	ExitUnreachable = outcome.ExitUnreachable
	ExitChanges     = outcome.ExitChanges
	ExitPaused      = outcome.ExitPaused
	ExitInterrupted = outcome.ExitInterrupted
)

// The errors that decide on the exit code.
var (
	ErrInput         = outcome.ErrInput
	ErrState         = outcome.ErrState
	ErrDrift         = outcome.ErrDrift
	ErrUnknownEffect = outcome.ErrUnknownEffect
	ErrInterrupted   = outcome.ErrInterrupted
)

// ExitCode is the exit code of the program for an error of this package.
func ExitCode(err error) int { return outcome.ExitCode(err) }

// Types for recorded runs.
type (
	Contact          = history.Contact
	Invocation       = history.Invocation
	LeftHook         = history.LeftHook
	LeftHooks        = history.LeftHooks
	Record           = history.Record
	HostChange       = history.HostChange
	Process          = history.Process
	BudgetAt         = history.BudgetAt
	Answer           = history.Answer
	Approval         = history.Approval
	RecordedPlaybook = history.RecordedPlaybook
	RecordedInput    = history.RecordedInput
	RecordedTask     = history.RecordedTask
	Stage            = history.Stage
	OpenTask         = history.OpenTask
	RecordedFailure  = history.RecordedFailure
	RunState         = history.RunState
	OutsideTask      = history.OutsideTask
	TaskTime         = history.TaskTime
)

// NoteOwner writes into the folder of a mirrored run whose it is now.
func NoteOwner(stateDir, id, owner string) error { return history.NoteOwner(stateDir, id, owner) }

// Folder returns the folder of a run.
func Folder(stateDir, id string) string { return history.Folder(stateDir, id) }

// FindGoing returns the IDs of the runs that a process works on, newest first.
func FindGoing(stateDir string) ([]string, error) { return history.FindGoing(stateDir) }

// FindLeftHooks returns a warning for each run of ListLeftHooks.
func FindLeftHooks(stateDir, cluster string) (warnings engine.Diagnostics) {
	return history.FindLeftHooks(stateDir, cluster)
}

// ListLeftHooks returns what the newest runs on a cluster have left, unless a later run
// has used the same hook for the same member.
func ListLeftHooks(stateDir, cluster string) (all []LeftHooks) {
	return history.ListLeftHooks(stateDir, cluster)
}

// Import writes the folder of a run that was recorded on another machine, so that OpenRun finds it.
func Import(stateDir, id string, payloads []json.RawMessage, copies map[string][]byte, plan []byte) error {
	return history.Import(stateDir, id, payloads, copies, plan)
}

// MatchIDs returns those of the IDs that an operator may mean, in their order.
func MatchIDs(ids []string, given string) []string { return history.MatchIDs(ids, given) }

// The values of RunState.
const (
	RunGoing      = history.RunGoing
	RunOK         = history.RunOK
	RunFailed     = history.RunFailed
	RunStopped    = history.RunStopped
	RunUnknown    = history.RunUnknown
	RunAborted    = history.RunAborted
	RunRefused    = history.RunRefused
	RunUnreadable = history.RunUnreadable
	RunNotBegun   = history.RunNotBegun
)

// Runs lists the runs in the state folder, newest first.
func Runs(stateDir string) ([]*Record, error) { return history.Runs(stateDir) }

// RunsNamed is Runs for those whose IDs begin with prefix. It reads no more than the newest most.
func RunsNamed(stateDir, prefix string, most int) ([]*Record, error) {
	return history.RunsNamed(stateDir, prefix, most)
}

// FindInterrupted returns the newest run on a cluster that was interrupted, if no run there has ended well since.
func FindInterrupted(stateDir, cluster string) *Record {
	return history.FindInterrupted(stateDir, cluster)
}

// FindAllInterrupted returns what FindInterrupted returns for each cluster, and reads the folder once.
func FindAllInterrupted(stateDir string) map[string]*Record {
	return history.FindAllInterrupted(stateDir)
}

// OpenRun reads one run: by its ID, by a unique beginning or end of it, or with "" the last one.
func OpenRun(stateDir, id string) (*Record, error) { return history.OpenRun(stateDir, id) }

// ReadHostChanges reads a run as Runs does, and those of its changes whose lines in the run journal contain one of the texts.
func ReadHostChanges(stateDir, id string, texts []string) (*Record, []HostChange, error) {
	return history.ReadHostChanges(stateDir, id, texts)
}

// FindUser returns the ID of an unfinished run with a variable that names the run id; "" if there is none.
func FindUser(stateDir, id string) string { return history.FindUser(stateDir, id) }

// TaskTimes reads how long tasks took, from the newest runs on.
func TaskTimes(stateDir string) []TaskTime { return history.TaskTimes(stateDir) }

// CallPath returns the calls in an address.
func CallPath(address string) string { return evaluate.CallPath(address) }

// TaskName returns the name of a task in its own playbook.
func TaskName(address string) string { return evaluate.TaskName(address) }

// WithoutKeys returns an address without the keys of loops.
func WithoutKeys(address string) string { return evaluate.WithoutKeys(address) }

// IsHook reports whether an address is that of a hook's task.
func IsHook(address string) bool { return evaluate.IsHook(address) }

// ChangesCluster reports whether p may change the cluster, or anything that belongs to a member.
func ChangesCluster(p *engine.Program) bool { return evaluate.ChangesCluster(p) }

// MatchesPlan reports whether now equals planned in all parts that are known in planned.
func MatchesPlan(planned, now cty.Value) bool { return evaluate.MatchesPlan(planned, now) }

// Lease is an engine's exclusive right to change a cluster.
type Lease = lease.Lease

// Scrubber removes secrets from text.
type Scrubber = redact.Scrubber

// ScrubJSON applies scrub, such as Scrubber.String, to one or more JSON documents, and keeps them valid.
func ScrubJSON(documents string, scrub func(string) string) string {
	return redact.JSON(documents, scrub)
}

// DamagedError is the error of OpenRun for a run whose run journal is damaged or missing.
type DamagedError = history.DamagedError
