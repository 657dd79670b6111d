// Package reenact finds out from a journal how a run stopped, and has another run of the same
// playbook stop at the same step in the same way. It must not know what any task does, nor on which
// hosts that run works.
//
// Begin with Read, which gives a Stop, and with Stage, which carries it out.
package reenact

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Stop is how a run stopped. Without any of its fields the run has ended well.
type Stop struct {
	// Faults are the tasks that failed and have not succeeded since.
	Faults []Fault `json:"faults,omitempty"`
	// Interrupted is the task after which the operator stopped the run.
	Interrupted *After `json:"interrupted,omitempty"`
	// Begun are the changes that were begun and whose end is not recorded, with the process dead.
	Begun []Step `json:"begun,omitempty"`
	// Killed is the task after which the process died, if it changed nothing at that moment.
	Killed *After `json:"killed,omitempty"`
	// Since is what an attempt to continue the run said, which changed nothing.
	Since string `json:"since,omitempty"`
}

// After is a moment between two tasks: after the end of one, or before the first.
type After struct {
	Task string `json:"task,omitempty"` // address; "" for the beginning of the run
}

// Step is a task, or one round of it.
type Step struct {
	Task string `json:"task"` // address
	Host string `json:"host,omitempty"`
}

// Fault is a task that failed.
type Fault struct {
	Step
	Message string `json:"message"`
	// Made says that the change was made, and that a check after it failed.
	Made bool `json:"made,omitempty"`
}

// Ended reports whether the run has ended well, and has not stopped.
func (s Stop) Ended() bool {
	return len(s.Faults)+len(s.Begun) == 0 && s.Interrupted == nil && s.Killed == nil
}

// SameStep reports whether two runs stopped at the same step and in the same way, whatever the reasons.
func (s Stop) SameStep(other Stop) bool {
	tasks := func(s Stop) (all []string) {
		for _, f := range s.Faults {
			all = append(all, "failed "+f.Task)
		}
		for _, b := range s.Begun {
			all = append(all, "begun "+b.Task)
		}
		if s.Interrupted != nil {
			all = append(all, "interrupted after "+s.Interrupted.Task)
		}
		if s.Killed != nil {
			all = append(all, "killed after "+s.Killed.Task)
		}
		slices.Sort(all)
		return all
	}
	return slices.Equal(tasks(s), tasks(other))
}

// String returns how the run stopped, as the end of a sentence about it, and the reasons.
func (s Stop) String() string {
	var parts []string
	for _, f := range s.Faults {
		parts = append(parts, fmt.Sprintf("failed at %s: %s", f.Step, strings.TrimSuffix(f.Message, ".")))
	}
	if s.Interrupted != nil {
		parts = append(parts, "was interrupted by the operator "+s.Interrupted.String())
	}
	for _, b := range s.Begun {
		parts = append(parts, fmt.Sprintf("had started %s when its process died", b))
	}
	if s.Killed != nil {
		parts = append(parts, "stopped "+s.Killed.String()+", when its process died")
	}
	if len(parts) == 0 {
		parts = []string{"succeeded"}
	}
	text := strings.Join(parts, "; it ") + "."
	if s.Since != "" {
		text += " It could not be continued: " + strings.TrimSuffix(s.Since, ".") + "."
	}
	return text
}

func (s Step) String() string {
	return s.Task + prose.OnHost(s.Host)
}

func (a After) String() string {
	if a.Task == "" {
		return "before its first task"
	}
	return "after " + a.Task
}

// line has the fields of the journal's lines that say how a run stopped.
type line struct {
	T         string       `json:"t"`
	Operation string       `json:"operation"`
	Task      string       `json:"task"`
	Host      string       `json:"host"`
	Place     engine.Place `json:"place"`
	Effect    string       `json:"effect"`
	Message   string       `json:"message"`
	Key       string       `json:"key"`
	State     string       `json:"state"`
	Status    runs.Status  `json:"status"`
}

// Read returns how a run stopped, from the payloads of its journal.
func Read(payloads []json.RawMessage) (Stop, error) {
	var lines []line
	for i, p := range payloads {
		var kind struct {
			T string `json:"t"`
		}
		err := json.Unmarshal(p, &kind)
		l := line{T: kind.T}
		switch kind.T { // the field state of others is something else
		case "incarnation", "phase", "done", "fail", "stop", "end":
			err = json.Unmarshal(p, &l)
		case "intent":
			var s Step
			err = json.Unmarshal(p, &s)
			l.Task, l.Host = s.Task, s.Host
		}
		if err != nil {
			return Stop{}, fmt.Errorf("run journal line %d: %w", i+1, err)
		}
		if !runs.IsHook(l.Task) && !runs.IsHook(l.Key) { // a sandbox has no hooks
			lines = append(lines, l)
		}
	}
	if len(lines) == 0 {
		return Stop{Killed: &After{}}, nil
	}
	return stopOf(lines), nil
}

// stopOf is Read. What a process did that only tried to continue the run does not count, nor does
// one that closed it.
func stopOf(lines []line) Stop {
	last := 0
	for i, l := range lines {
		if l.T == "incarnation" {
			last = i
		}
	}
	earlier := slices.ContainsFunc(lines[:last], func(l line) bool { return l.T == "incarnation" })
	worked := slices.ContainsFunc(lines[last:], func(l line) bool { return l.T == "done" || l.T == "fail" || l.T == "intent" })
	end := lines[len(lines)-1]
	switch {
	case lines[last].Operation == "abort":
		return stopOf(lines[:last])
	case end.T == "end":
		return Stop{}
	case earlier && !worked:
		s := stopOf(lines[:last])
		if end.T == "stop" && s.Since == "" {
			s.Since = end.Message
		}
		return s
	}
	f := fold{phases: map[string]line{}}
	for _, l := range lines {
		f.add(l)
	}
	return f.stop()
}

// fold is what the lines have said so far.
type fold struct {
	open     []Step
	faults   []Fault
	phases   map[string]line // by key
	phase    string          // key of the last one
	ended    string          // address of the last task that has ended
	inPhase  string          // the same for tasks that are neither in rescue nor in always
	lastStop *line           // of the last process
}

func (f *fold) add(l line) {
	step := Step{l.Task, l.Host}
	switch l.T {
	case "incarnation":
		f.lastStop, f.faults = nil, nil
	case "phase":
		f.phases[l.Key], f.phase = l, l.Key
	case "intent":
		f.open = append(f.without(l.Task), step)
	case "done":
		f.open, f.ended = f.without(l.Task), l.Task
		f.faults = slices.DeleteFunc(f.faults, func(x Fault) bool { return x.Task == l.Task })
		if l.Place == engine.InPhase {
			f.inPhase = l.Task
		}
	case "fail":
		f.ended = l.Task
		if l.Effect != "unknown" {
			f.open = f.without(l.Task)
			f.fail(Fault{step, l.Message, l.Effect == "there"})
		}
	case "stop":
		f.lastStop = &l
	}
}

func (f *fold) without(task string) []Step {
	return slices.DeleteFunc(f.open, func(s Step) bool { return s.Task == task })
}

// fail notes that a task has failed. The last message counts.
func (f *fold) fail(x Fault) {
	i := slices.IndexFunc(f.faults, func(have Fault) bool { return have.Task == x.Task })
	if i < 0 {
		f.faults = append(f.faults, x)
		return
	}
	x.Host = cmp.Or(x.Host, f.faults[i].Host)
	x.Made = x.Made || f.faults[i].Made
	f.faults[i] = x
}

func (f *fold) stop() Stop {
	isOpen := func(task string) bool {
		return slices.ContainsFunc(f.open, func(s Step) bool { return s.Task == task })
	}
	// A phase that was left says why, also if a task failed before anything was begun.
	ph := f.phases[f.phase]
	left := ph.State == "rescuing" || ph.State == "failed"
	if left && ph.Task != "" && !isOpen(ph.Task) {
		f.fail(Fault{Task: ph.Task, Message: ph.Message})
	}
	if s := f.lastStop; s != nil && s.Task != "" && !isOpen(s.Task) {
		f.fail(Fault{Step: Step{s.Task, s.Host}, Message: s.Message})
	}
	s := Stop{Faults: f.faults, Begun: f.open}
	byOperator := f.lastStop != nil && f.lastStop.Status == runs.Interrupted && f.lastStop.Task == ""
	if byOperator || left && ph.Task == "" {
		s.Interrupted = &After{f.inPhase}
	}
	if f.lastStop == nil && len(f.open) == 0 {
		s.Killed = &After{f.ended}
	}
	return s
}
