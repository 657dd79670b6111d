package history

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// A process of a run applies each line that it writes to its State, beginning with its IncarnationLine. A plan applies
// the lines that the process would write. So "this process" is the one of the last IncarnationLine, and this file
// answers what the earlier ones have left to it.

// sending has the numbers of the processes that have written the first and the last intent of a round.
type sending struct{ first, last int }

// Apply adds a line, exactly as if it was read from the run journal.
func (f *State) Apply(line any) error {
	payload, err := json.Marshal(line)
	if err != nil {
		return err
	}
	return f.AddLine(payload)
}

// Lines returns the payloads that the state consists of. The caller must not change them.
func (f *State) Lines() []json.RawMessage { return slices.Clip(f.lines) }

func (f *State) beginProcess(l IncarnationLine) {
	f.leftOnlyVoterDown = f.hasStoppedOnlyVoter()
	f.ProcessCount++
	f.hasEarlyProcess = f.hasEarlyProcess || !l.RecordsReadings
	f.Stop, f.previousStop = nil, f.Stop
	f.Processes = append(f.Processes, Process{Operation: l.Operation, User: l.User, PID: l.PID, At: l.At, Ended: l.At})
}

// IsResumed reports whether another process has worked on the run before this one.
func (f *State) IsResumed() bool { return f.ProcessCount > 1 }

// PreviousProcess returns the operation of the process before this one, and its last line. That is nil if the process
// was killed.
func (f *State) PreviousProcess() (operation string, stop *StopLine) {
	if !f.IsResumed() {
		return "", nil
	}
	return f.Processes[len(f.Processes)-2].Operation, f.previousStop
}

// LeftOpen returns the intent of a change that an earlier process has begun, and whose end is not recorded.
func (f *State) LeftOpen(address string) (IntentLine, bool) {
	l, isOpen := f.Open[address]
	return l, isOpen && f.sent[address].last < f.ProcessCount
}

// ListLeftOpen returns the addresses of LeftOpen, sorted.
func (f *State) ListLeftOpen() []string {
	return lists.Filter(slices.Sorted(maps.Keys(f.Open)), func(address string) bool {
		_, isLeftOpen := f.LeftOpen(address)
		return isLeftOpen
	})
}

// HasIntent reports whether any process has begun a change for the task, a round of it, or a task that it calls.
func (f *State) HasIntent(task string) bool { return hasTask(f.sent, task) }

// WasSent reports whether an earlier process has begun the change of a round.
func (f *State) WasSent(address string) bool {
	s, isSent := f.sent[address]
	return isSent && s.first < f.ProcessCount
}

// WasAnySent reports whether an earlier process has begun any change.
func (f *State) WasAnySent() bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(f.sent)), f.WasSent)
}

// ListEarlierChanges returns the tasks of phases by which earlier processes have changed something, the oldest first.
func (f *State) ListEarlierChanges() []string {
	return lists.Filter(f.ListChanges(), func(address string) bool {
		return f.Done[address].Place == engine.InPhase && f.doneBy[address] < f.ProcessCount
	})
}

// IsAssumedDone reports whether the round is a command that was sent, and is among those that the operator has named.
func (f *State) IsAssumedDone(t *engine.Task, address string, named []string) bool {
	return t.Type.IsCommand() && evaluate.BelongsTo(address, named) && f.WasSent(address)
}

// AssumeRescued is for a plan. It applies the line that ends the rescue of a phase, and assumes that the rescue has
// settled all of the phase's tasks. What it leaves in place is decided when the phase begins again.
func (f *State) AssumeRescued(failed PhaseLine) {
	f.addPhase(failed)
	deleteTasks(f.Open, failed.Tasks)
	deleteTasks(f.Done, failed.Tasks)
	past := f.Failed[failed.Key]
	past.isAssumedRescued = true
	f.Failed[failed.Key] = past
}

// IsRefusedAgain reports whether the last process was refused at the same task, and for the same cause, as the one before it.
func (f *State) IsRefusedAgain() bool {
	now, before := f.Stop, f.previousStop
	if now == nil || before == nil {
		return false
	}
	isSameStop := now.Task == before.Task && now.Message == before.Message
	return isSameStop && now.Status == outcome.Refused
}
