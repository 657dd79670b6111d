package runs

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/journal"
)

// journalState is the state of a run after all lines of its journal.
type journalState struct {
	head      runLine
	n         int // processes that have worked on the run
	processes []Process
	done      map[string]doneLine
	order     []string // addresses of done, in the order in which they ended
	history   []attempt
	open      map[string]intentLine
	args      map[string]journal.Value // of the last intent of each task
	phases    map[string]phaseLine
	failed    map[string]failedPhase // by key, of phases that begin again
	gone      map[string]bool        // tasks that were done, and whose effect was lost
	traces    map[string]trace
	loops     map[string][]string
	answers   map[string]answerLine
	asked     []Answer        // every answer, in order
	stages    []Stage         // every state of a phase, in order
	failing   map[string]bool // tasks that have failed in this process, and were not begun again
	paused    time.Time       // when a task ended last, or a phase or process began
	budgets   []BudgetAt      // each that differs from the one before
	overrides []string
	pairs     hookPairs
	outside   []OutsideTask
	contacts  map[string]Contact // by host, or by address of a jump host
	members   *membersLine       // what the run expects; nil if nothing
	own       owned              // the members that the run found at its beginning or added
	began     string             // the ID of the cluster that the run began with; "" if it is not known
	replaced  bool               // the run has replaced that cluster by another one
	elsewhere []string           // endpoints of the new cluster, beside the inventory's
	stop      *stopLine          // of the last process; nil if it was killed
	end       *endLine
	exposed   time.Duration
	outage    time.Duration // the part of exposed without a quorum
	live      exposure      // of the process whose lines are being read
	died      time.Time     // when a process was killed while the cluster could not tolerate a failure; else zero
	last      time.Time
	phase     string
}

func newFold() *journalState {
	return &journalState{
		done: map[string]doneLine{}, open: map[string]intentLine{}, phases: map[string]phaseLine{},
		args: map[string]journal.Value{}, loops: map[string][]string{}, answers: map[string]answerLine{},
		contacts: map[string]Contact{}, gone: map[string]bool{}, failed: map[string]failedPhase{}, failing: map[string]bool{},
		traces: map[string]trace{},
	}
}

// readLines reads the payloads of a journal. It skips unknown kinds of lines.
func readLines(payloads []json.RawMessage) (*journalState, error) {
	f := newFold()
	for i, p := range payloads {
		if err := f.addLine(p); err != nil {
			return nil, errorf(ErrState, "journal line %d: %w", i+1, err)
		}
	}
	f.endProcess(f.last)
	return f, nil
}

// readLinesOfEnded is readLines, but for a run that has ended it reads only the lines that
// say what the run was and how it ended.
func readLinesOfEnded(payloads []json.RawMessage) (*journalState, error) {
	if len(payloads) == 0 || kindOf(payloads[len(payloads)-1]) != "end" {
		return readLines(payloads)
	}
	var few []json.RawMessage
	for _, p := range payloads {
		switch kindOf(p) {
		case "intent", "done", "fail", "loop", "answer", "cluster", "gone", "spare":
		default:
			few = append(few, p)
		}
	}
	f, err := readLines(few)
	if err == nil {
		f.head.Inputs, f.end.Outputs = nil, nil
	}
	return f, err
}

// kindOf returns the kind of a line without decoding it; "" if its kind is not its first
// field, as in the first line.
func kindOf(p json.RawMessage) string {
	rest, ok := bytes.CutPrefix(p, []byte(`{"t":"`))
	kind, _, ended := bytes.Cut(rest, []byte(`"`))
	if !ok || !ended {
		return ""
	}
	return string(kind)
}

func (f *journalState) addLine(p json.RawMessage) error {
	var kind struct {
		T  string    `json:"t"`
		At time.Time `json:"at"`
	}
	if err := json.Unmarshal(p, &kind); err != nil {
		return err
	}
	before := f.last
	defer f.notePause(kind.T, kind.At)
	if !kind.At.IsZero() {
		f.last = kind.At
		if n := len(f.processes); n > 0 && kind.T != "incarnation" {
			f.processes[n-1].Ended = kind.At
		}
	}
	switch kind.T {
	case "run":
		return json.Unmarshal(p, &f.head)
	case "incarnation":
		f.endProcess(before)
		f.addCutOff(before)
		f.n, f.stop = f.n+1, nil
		return decodeLine(p, func(l incarnationLine) {
			f.processes = append(f.processes, Process{Operation: l.Operation, User: l.User, PID: l.PID, At: l.At, Ended: l.At})
		})
	case "outside":
		return decodeLine(p, func(l outsideLine) { f.outside = append(f.outside, l.OutsideTask) })
	case "phase":
		return decodeLine(p, f.addPhase)
	case "intent":
		return decodeLine(p, func(l intentLine) {
			delete(f.failing, l.Task)
			f.noteTrace(l)
			f.open[l.Task], f.args[l.Task] = l, l.Args
			f.notePhase(l.Task, l.Phase)
			f.noteBudget(l.budgetDuring(), l.At)
		})
	case "done":
		return decodeLine(p, func(l doneLine) {
			f.history = append(f.history, attempt{done: &l, intent: f.open[l.Task]})
			f.noteMembersChange(l.Task, l.Members)
			after := l.Budget
			if begun, ok := f.open[l.Task]; ok && after == nil {
				after = &begun.Budget // the task did not change it
			}
			f.noteBudget(after, l.At)
			f.addDone(l)
		})
	case "fail":
		return decodeLine(p, func(l failLine) {
			f.addFailure(l, l.status())
			f.noteTrace(l)
			f.noteMembersChange(l.Task, l.Members)
			if l.Effect == effectNone {
				// Since an earlier process began it, more than this may have changed.
				if begun, ok := f.open[l.Task]; ok && !begun.At.Before(f.processBegan()) {
					f.noteBudget(&begun.Budget, l.At)
				}
			}
			if l.Effect != effectUnknown {
				delete(f.open, l.Task)
			}
		})
	case "hook":
		return decodeLine(p, f.addPair)
	case "gone":
		return decodeLine(p, f.markLost)
	case "cluster":
		return decodeLine(p, func(l clusterLine) {
			f.setFoundMembers(l.membersLine)
			f.setExpectedMembers(&l.membersLine)
		})
	case "found":
		return decodeLine(p, func(l foundLine) { f.began = l.Cluster })
	case "loop":
		return decodeLine(p, func(l loopLine) { f.loops[l.Task] = l.Keys })
	case "answer":
		return decodeLine(p, func(l answerLine) {
			f.answers[l.Task] = l
			f.asked = append(f.asked, Answer{Task: l.Task, Question: l.Question, Answer: l.Answer, Yes: l.Yes, By: l.By, At: l.At})
		})
	case "override":
		return decodeLine(p, func(l overrideLine) { f.overrides = append(f.overrides, l.Text+" ("+l.By+")") })
	case "contacts":
		return decodeLine(p, f.addContacts)
	case "spare":
		return decodeLine(p, func(l spareLine) { f.noteBudget(&l.Budget, l.At) })
	case "stop":
		return decodeLine(p, func(l stopLine) {
			f.stop = &l
			f.addExposure(l.Exposed, l.Outage)
			f.addFailureOnce(failLine{Task: l.Task, Host: l.Host, Message: l.Message, At: l.At}, l.Status)
		})
	case "end":
		return decodeLine(p, func(l endLine) {
			f.end = &l
			f.addExposure(l.Exposed, l.Outage)
		})
	}
	return nil
}

// decodeLine decodes the payload as a line of type L and calls f with it.
func decodeLine[L any](p json.RawMessage, f func(L)) error {
	var l L
	if err := json.Unmarshal(p, &l); err != nil {
		return err
	}
	f(l)
	return nil
}

func (f *journalState) addDone(l doneLine) {
	delete(f.open, l.Task)
	if _, ok := f.done[l.Task]; !ok {
		f.order = append(f.order, l.Task)
	}
	f.done[l.Task] = l
	f.notePhase(l.Task, l.Phase)
}

// notePhase notes the phase of a task as the present one. A hook runs within the phase of another task.
func (f *journalState) notePhase(address, name string) {
	if !IsHook(address) {
		f.phase = name
	}
}

func (f *journalState) addPhase(l phaseLine) {
	before := f.phases[l.Key].State
	if l.State == phaseBegun {
		deleteTasks(f.traces, f.phases[l.Key].Tasks)
	}
	f.phases[l.Key] = l
	f.notePhase(l.Key, l.Name)
	f.stages = append(f.stages, Stage{Key: l.Key, Name: l.Name, State: string(l.State), Task: l.Task, At: l.At})
	if l.State == phaseRescuing {
		f.addFailureOnce(failLine{Task: l.Task, Message: l.Message, At: l.At}, Failed)
	}
	f.changeState(l, before)
}

func deleteTasks[V any](m map[string]V, tasks []string) {
	maps.DeleteFunc(m, func(address string, _ V) bool { return belongsTo(address, tasks) })
}

// belongsTo reports whether address is one of the tasks, a round of one, or a task of a
// playbook that one of them calls.
func belongsTo(address string, tasks []string) bool {
	return slices.ContainsFunc(tasks, func(t string) bool {
		rest, ok := strings.CutPrefix(address, t)
		return ok && (rest == "" || rest[0] == '[' || rest[0] == '/')
	})
}

// hasTask reports whether a key of m belongs to the task.
func hasTask[V any](m map[string]V, task string) bool {
	for address := range m {
		if belongsTo(address, []string{task}) {
			return true
		}
	}
	return false
}

// hasBegun reports whether anything is recorded of the task or of what it calls.
func (f *journalState) hasBegun(address string) bool {
	return hasTask(f.done, address) || hasTask(f.open, address)
}

// isDone reports whether the task, or round of one, is recorded as done.
func (f *journalState) isDone(address string) bool {
	_, ok := f.done[address]
	return ok
}
