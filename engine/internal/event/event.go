// Package event is what a run reports. It knows the events, and how to derive them from the journal of another
// process. It must not know how they are shown, or how tasks are run.
package event

import (
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/managed"
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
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
	Message string         // one line
	Status  outcome.Status // of task_end, phase_end and summary
	How     outcome.How    // of task_end
	Changed bool
	Elapsed time.Duration // of task_end, phase_end and summary

	Done, Total   int64              // of task_progress: bytes; Total 0 if unknown
	Before, After *world.Budget      // of task_end: healthy voters and quorum, if the task changed them; After also of the summary of a run that restored a cluster
	Entry         *planner.Entry     // of task_start: how the task looks now that its values are known
	Diagnostics   engine.Diagnostics // of diagnostic, of a failed task_end, and of the summary of a run that no task ended
	Outputs       []planner.PlannedOutput
	Exposed       time.Duration // of summary: for how long the cluster could not tolerate a failure, from the run's beginning to its end, interruptions by a killed process included
	NoQuorum      time.Duration // of summary: the part of Exposed in which the cluster had no quorum
	Blind         bool          // of summary: for some time no member answered, so Exposed may be too small
	Failure       *Failure      // of summary; nil if the run was OK, but for an abort whose rescue is incomplete

	CarryOver []managed.Value // of summary: what the run has changed in files that another tool manages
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
	Advice  string        // the sentence before GoOn
	WayBack string        // "done" or "unfinished" if the run has turned back; GoOn then closes it, or finishes the way back
	IsDown  bool          // no quorum answered when the run stopped
	Earlier []string      // addresses of the tasks with which earlier processes have changed something, the oldest first

	NotRetried []string // those of Owing that no resume or abort comes to
	Discarded  []string // addresses of the finished tasks whose staged copies the run has removed; resume runs them again
}

// IsFailedCheck reports whether ev is the end of an assertion whose condition does not hold.
// An assertion can also fail because the condition has no value, or the journal no room.
func (ev Event) IsFailedCheck() bool {
	return slices.ContainsFunc(ev.Diagnostics, func(d engine.Diagnostic) bool { return d.Code == outcome.CodeAssert })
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

// Question is what the operator is asked.
type Question struct {
	Address string // of the task
	Text    string
	// Typed is the text that has to be typed, exactly, for the answer to mean yes;
	// "" for an ordinary question. An option that confirms all questions, such as
	// --yes, must not answer one with such a text.
	Typed string
	// Repeats is set if yes runs a task again that may have taken effect.
	Repeats bool
	// Done is a third answer, unless it is "". It means that the task is done, and that the run continues.
	Done string
}

// Advise sets how to go on after a process has stopped with a status; see next.Advise.
func Advise(f *Failure, s *history.State, status outcome.Status, needsAbort bool) {
	obstacle := next.Fixable
	if needsAbort {
		obstacle = next.Final
	} else if status == outcome.Interrupted {
		obstacle = next.Interruption
	}
	advice := next.Advise(s, obstacle)
	f.Advice, f.GoOn = advice.Sentence, advice.Command
}

// Inform returns the event that shows a playbook's message. task is any event of the task that has the message.
func Inform(task Event, message string) Event {
	separator := ": "
	if strings.Contains(message, "\n") {
		separator = ":\n"
	}
	task.Kind, task.Status, task.Message = Finding, outcome.OK, task.Address+separator+message
	return task
}
