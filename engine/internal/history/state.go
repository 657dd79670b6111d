// Package history is what is recorded of runs. It knows the state folder, the lines of a journal, and the State
// that they add up to. It must not know hosts, nor when a line is written: package runs does that.
package history

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// State is the state of a run after all lines of its journal. Only a further line changes it: see AddLine.
type State struct {
	Head         runLine
	ProcessCount int // processes that have worked on the run
	Processes    []Process
	Done         map[string]DoneLine
	Order        []string // addresses of done, in the order in which they ended
	Attempts     []Attempt
	Open         map[string]IntentLine
	Args         map[string]journal.Value // of the last intent of each task
	Phases       map[string]PhaseLine
	Failed       map[string]failedPhase // by key, of phases that begin again
	previous     map[string]failedPhase // by key, of phases that have begun again
	gone         map[string]bool        // tasks that were done, and whose effect was lost
	discarded    map[string]bool        // those of them whose staged copies the run has removed, until they are begun again
	earlier      map[string]Attempt     // the last change of each task in the failed attempts of its phase
	traces       map[string]trace
	touchedLoops map[string][]string // the keys of each loop that may have changed something in a failed attempt of its phase
	Loops        map[string][]string // the keys of each loop that was begun; never nil
	Answers      map[string]AnswerLine
	asked        []Answer        // every answer, in order
	consent      *givenConsent   // nil before the first yes
	stages       []Stage         // every state of a phase, in order
	failing      map[string]bool // tasks that have failed in this process, and were not begun again
	paused       time.Time       // when a task ended last, or a phase or process began
	Budgets      []BudgetAt      // each that differs from the one before
	overrides    []string
	Pairs        HookPairs
	outside      []OutsideTask
	edits        []taskEdit         // of managed files
	Contacts     map[string]Contact // by host, or by address of a jump host
	Members      *MembersLine       // what the run expects; nil if nothing
	Own          owned              // the members that the run found at its beginning or added
	Began        string             // the ID of the cluster that the run began with; "" if it is not known
	beganWith    []string           // the IDs of its members, if it had no quorum then
	Replaced     bool               // the run has replaced that cluster by another one
	Elsewhere    []string           // endpoints of the new cluster, beside the inventory's
	WayBack      WayBackLine        // the last one
	Stop         *StopLine          // of the last process; nil if it was killed
	End          *EndLine
	Exposed      time.Duration
	Outage       time.Duration // the part of exposed without a quorum
	Live         Exposure      // of the process whose lines are being read
	Died         time.Time     // when a process was killed while the cluster could not tolerate a failure; else zero
	Last         time.Time
	IsDiscarding bool // see GoneLine.Discards
	phase        string

	cleanups          []cleanup            // in the order of their last fates
	readings          map[string][]reading // by round, the oldest first
	hasEarlyProcess   bool                 // see Record.IsOfEarlyBuild
	subjects          map[string]subject   // of the last change that each round has sent
	begunAt           map[string]int       // the line at which each change or loop was begun, since its phase began last
	addedAt           map[string]int       // the index in Attempts of the change that has added each own member
	unordered         map[string]bool      // see IsOutOfOrder
	lines             []json.RawMessage
	sent              map[string]sending
	doneBy            map[string]int // the number of the process that has written each line of Done
	previousStop      *StopLine      // of the process before the last one
	leftOnlyVoterDown bool           // see hasStoppedOnlyVoter; as the last process has found it
}

// NewState returns the state before the first line.
func NewState() *State {
	return &State{
		Done: map[string]DoneLine{}, Open: map[string]IntentLine{}, Phases: map[string]PhaseLine{},
		Args: map[string]journal.Value{}, Loops: map[string][]string{}, Answers: map[string]AnswerLine{},
		Contacts: map[string]Contact{}, gone: map[string]bool{}, Failed: map[string]failedPhase{}, failing: map[string]bool{},
		traces: map[string]trace{}, earlier: map[string]Attempt{}, touchedLoops: map[string][]string{},
		previous: map[string]failedPhase{}, sent: map[string]sending{}, doneBy: map[string]int{},
		readings: map[string][]reading{}, begunAt: map[string]int{}, subjects: map[string]subject{}, discarded: map[string]bool{},
		addedAt: map[string]int{}, unordered: map[string]bool{},
	}
}

// ReadLines reads the payloads of a journal whose last process has ended. It skips unknown kinds of lines.
func ReadLines(payloads []json.RawMessage) (*State, error) {
	f, err := Replay(payloads)
	if err == nil {
		f.endProcess(f.Last)
	}
	return f, err
}

// Replay is ReadLines for a caller that applies further lines.
func Replay(payloads []json.RawMessage) (*State, error) {
	f := NewState()
	for i, p := range payloads {
		if err := f.AddLine(p); err != nil {
			return nil, outcome.Errorf(outcome.ErrState, "run journal line %d: %w", i+1, err)
		}
	}
	return f, nil
}

// readLinesOfEnded is ReadLines, but for a run that has ended it reads only the lines that
// say what the run was and how it ended.
func readLinesOfEnded(payloads []json.RawMessage) (*State, error) {
	if len(payloads) == 0 || KindOf(payloads[len(payloads)-1]) != "end" {
		return ReadLines(payloads)
	}
	few := lists.Filter(payloads, func(p json.RawMessage) bool {
		return !slices.Contains([]string{"intent", "done", "fail", "loop", "answer", "cluster", "gone", "spare", "edit", "reading"}, KindOf(p))
	})
	f, err := ReadLines(few)
	if err == nil {
		f.Head.Inputs, f.End.Outputs = nil, nil
	}
	return f, err
}

// KindOf returns the kind of a line without decoding it; "" if its kind is not its first
// field, as in the first line.
func KindOf(p json.RawMessage) string {
	rest, ok := bytes.CutPrefix(p, []byte(`{"t":"`))
	kind, _, ended := bytes.Cut(rest, []byte(`"`))
	if !ok || !ended {
		return ""
	}
	return string(kind)
}

// AddLine reads the next line. It skips an unknown kind.
func (f *State) AddLine(p json.RawMessage) error {
	var kind struct {
		T  string    `json:"t"`
		At time.Time `json:"at"`
	}
	if err := json.Unmarshal(p, &kind); err != nil {
		return err
	}
	f.lines = append(f.lines, p)
	before := f.Last
	defer f.notePause(kind.T, kind.At)
	if !kind.At.IsZero() {
		f.Last = kind.At
		if n := len(f.Processes); n > 0 && kind.T != "incarnation" {
			f.Processes[n-1].Ended = kind.At
		}
	}
	switch kind.T {
	case "run":
		return json.Unmarshal(p, &f.Head)
	case "incarnation":
		f.endProcess(before)
		f.addCutOff(before)
		return DecodeLine(p, f.beginProcess)
	case "outside":
		return DecodeLine(p, func(l OutsideLine) { f.outside = append(f.outside, l.OutsideTask) })
	case "phase":
		return DecodeLine(p, f.addPhase)
	case "intent":
		return DecodeLine(p, func(l IntentLine) {
			delete(f.failing, l.Task)
			delete(f.discarded, l.Task)
			f.noteTrace(l)
			f.noteChoice(l)
			f.noteSubject(l)
			f.sent[l.Task] = sending{first: cmp.Or(f.sent[l.Task].first, f.ProcessCount), last: f.ProcessCount}
			f.Open[l.Task], f.Args[l.Task] = l, l.Args
			f.notePhase(l.Task, l.Phase)
			f.noteBudget(l.budgetDuring(), l.At)
		})
	case "done":
		return DecodeLine(p, func(l DoneLine) {
			f.Attempts = append(f.Attempts, Attempt{Done: &l, intent: f.Open[l.Task]})
			f.noteMembersChange(l.Task, l.Members)
			after := l.Budget
			if begun, ok := f.Open[l.Task]; ok && after == nil {
				after = &begun.Budget // the task did not change it
			}
			f.noteBudget(after, l.At)
			f.noteEdits(l)
			f.noteCleanupDone(l)
			f.addDone(l)
			f.noteChoice(l)
		})
	case "fail":
		return DecodeLine(p, func(l FailLine) {
			f.addFailure(l, l.status())
			f.noteEdits(l)
			f.noteTrace(l)
			f.noteChoice(l)
			f.noteMembersChange(l.Task, l.Members)
			if l.Effect == EffectNone {
				// Since an earlier process began it, more than this may have changed.
				if begun, ok := f.Open[l.Task]; ok && !begun.At.Before(f.processBegan()) {
					f.noteBudget(&begun.Budget, l.At)
				}
			}
			if l.Effect != EffectUnknown {
				delete(f.Open, l.Task)
			}
		})
	case "edit":
		return DecodeLine(p, func(l EditLine) { f.noteEdits(l) })
	case "hook":
		return DecodeLine(p, f.addPair)
	case "back":
		return DecodeLine(p, f.addWayBack)
	case "cleanup":
		return DecodeLine(p, f.addCleanup)
	case "reading":
		return DecodeLine(p, f.addReading)
	case "gone":
		return DecodeLine(p, f.markLost)
	case "discarded":
		f.IsDiscarding = false
	case "cluster":
		return DecodeLine(p, func(l ClusterLine) {
			f.setFoundMembers(l.MembersLine)
			f.setExpectedMembers(&l.MembersLine)
		})
	case "found":
		return DecodeLine(p, func(l FoundLine) { f.Began, f.beganWith = l.Cluster, l.Members })
	case "loop":
		return DecodeLine(p, func(l LoopLine) {
			f.Loops[l.Task] = append([]string{}, l.Keys...)
			f.noteCleanupLoop(l)
			f.noteChoice(l)
		})
	case "answer":
		return DecodeLine(p, func(l AnswerLine) {
			f.Answers[l.Task] = l
			f.noteConsent(l)
			f.asked = append(f.asked, Answer{Task: l.Task, Question: l.Question, Answer: l.Answer, Yes: l.Yes, By: l.By, At: l.At})
		})
	case "override":
		return DecodeLine(p, f.addOverride)
	case "contacts":
		return DecodeLine(p, f.addContacts)
	case "spare":
		return DecodeLine(p, func(l SpareLine) { f.noteBudget(&l.Budget, l.At) })
	case "stop":
		return DecodeLine(p, func(l StopLine) {
			f.Stop = &l
			f.addExposure(l.Exposed, l.Outage)
			f.addFailureOnce(FailLine{Task: l.Task, Host: l.Host, Message: l.Message, At: l.At}, l.Status)
		})
	case "end":
		return DecodeLine(p, func(l EndLine) {
			f.End = &l
			f.addExposure(l.Exposed, l.Outage)
		})
	}
	return nil
}

// DecodeLine decodes the payload as a line of type L and calls f with it.
func DecodeLine[L any](p json.RawMessage, f func(L)) error {
	var l L
	if err := json.Unmarshal(p, &l); err != nil {
		return err
	}
	f(l)
	return nil
}

// addDone makes a task count as done.
func (f *State) addDone(l DoneLine) {
	delete(f.Open, l.Task)
	delete(f.discarded, l.Task)
	if _, ok := f.Done[l.Task]; !ok {
		f.Order = append(f.Order, l.Task)
	}
	f.Done[l.Task], f.doneBy[l.Task] = l, f.ProcessCount
	f.notePhase(l.Task, l.Phase)
}

// notePhase notes the phase of a task as the present one. A hook runs within the phase of another task.
func (f *State) notePhase(address, name string) {
	if !evaluate.IsHook(address) {
		f.phase = name
	}
}

// addPhase notes a new state of a phase, and what follows from it for its tasks.
func (f *State) addPhase(l PhaseLine) {
	before := f.Phases[l.Key]
	f.Phases[l.Key] = l
	f.notePhase(l.Key, l.Name)
	f.stages = append(f.stages, Stage{Key: l.Key, Name: l.Name, State: string(l.State), Task: l.Task, At: l.At})
	if l.State == PhaseRescuing {
		f.addFailureOnce(FailLine{Task: l.Task, Message: l.Message, At: l.At}, outcome.Failed)
	}
	f.changeState(l, before)
}

// deleteTasks deletes the addresses that belong to these tasks, and returns them.
func deleteTasks[V any](m map[string]V, tasks []string) (deleted map[string]V) {
	deleted = map[string]V{}
	for address, v := range m {
		if evaluate.BelongsTo(address, tasks) {
			deleted[address] = v
			delete(m, address)
		}
	}
	return deleted
}

// hasTask reports whether a key of m belongs to the task.
func hasTask[V any](m map[string]V, task string) bool {
	for address := range m {
		if evaluate.BelongsTo(address, []string{task}) {
			return true
		}
	}
	return false
}

// HasBegun reports whether anything is recorded of the task or of what it calls.
func (f *State) HasBegun(address string) bool {
	return hasTask(f.Done, address) || hasTask(f.Open, address)
}

// HadNoRounds reports whether the run has passed the task as a loop without rounds, of which HasBegun knows nothing.
func (f *State) HadNoRounds(address string) bool {
	keys, hasLooped := f.Loops[address]
	return hasLooped && len(keys) == 0
}

// IsDone reports whether the task, or round of one, is recorded as done.
func (f *State) IsDone(address string) bool {
	_, ok := f.Done[address]
	return ok
}

// IsOpen reports whether a round of the task, or a task that it calls, was begun and
// its end is not recorded.
func (f *State) IsOpen(address string) bool {
	return hasTask(f.Open, address)
}

// IsLost reports whether a round of the task has lost its effect.
func (f *State) IsLost(task string) bool {
	return hasTask(f.gone, task)
}

// markLost makes the tasks count as not run.
func (f *State) markLost(l GoneLine) {
	f.noteDiscard(l)
	for _, address := range l.Tasks {
		delete(f.Done, address)
		f.gone[address] = true
	}
	f.Order = slices.DeleteFunc(f.Order, func(address string) bool { return slices.Contains(l.Tasks, address) })
}

// MayHaveUndone reports whether a task may have something to do that its plan could not show: it was
// run before and its effect is lost, or the run's own rescue has changed its host.
func (f *State) MayHaveUndone(address, host string) bool {
	return f.gone[address] || f.IsDone(address) || slices.ContainsFunc(f.Attempts, func(a Attempt) bool {
		isChangeOfRescue := a.Done != nil && a.Done.Changed && a.Done.Place == engine.InRescue
		return isChangeOfRescue && (a.Done.Host == host || a.Done.Host == "" || host == "")
	})
}
