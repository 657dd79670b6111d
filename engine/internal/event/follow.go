package event

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Follower turns the journal of a run, while it is written, into the events that the run itself
// reports. It only reads. The journal does not have everything: a task that changes nothing has no
// line at its beginning, so its task_start comes with its end, and there is no progress within a
// task.
type Follower struct {
	dir     string
	planned map[string]*planner.Entry // by address
	state   *history.State
	lines   int // that were read

	began    time.Time       // when the last process began
	phases   []string        // addresses of the phases that are shown and have not ended
	started  map[string]bool // tasks that are shown and have not ended
	failed   map[string]bool // tasks whose last attempt failed; they may be tried again
	reported map[string]bool // tasks that are shown as failed
	question *Question
	asked    time.Time
	ended    bool // the last process has ended
	code     int  // its exit code
}

// Follow begins to follow a run. planned is the run's plan: it has what the journal leaves out. It
// may be nil.
func Follow(r *history.Record, planned []planner.Entry) *Follower {
	f := &Follower{dir: r.Dir, planned: map[string]*planner.Entry{}, state: history.NewState()}
	for i := range planned {
		f.planned[planned[i].Address] = &planned[i]
	}
	f.beginProcess(time.Time{})
	return f
}

// Next returns the events since the last call. With the last one, a Summary, no process works on the
// run any more, and Ended returns true. The error wraps ErrState.
func (f *Follower) Next() ([]Event, error) {
	busy := journal.InUse(f.dir) // before the lines are read: the last ones must not be missed
	payloads, err := journal.Read(f.dir)
	if err != nil {
		return nil, outcome.Errorf(outcome.ErrState, "run %s: %w", f.state.Head.ID, err)
	}
	var evs []Event
	for ; f.lines < len(payloads); f.lines++ {
		p := payloads[f.lines]
		more, err := f.takeLine(history.KindOf(p), p)
		if err != nil {
			return evs, outcome.Errorf(outcome.ErrState, "run journal line %d: %w", f.lines+1, err)
		}
		evs = append(evs, more...)
	}
	if !f.ended && !busy && f.lines > 0 {
		evs = append(evs, f.endKilled()...)
	}
	for i := range evs {
		evs[i].RunID = f.state.Head.ID
	}
	return evs, nil
}

// Ended reports whether no process works on the run any more, and the exit code of the last one. Of
// one that was killed, it is the code of a run that was interrupted there.
func (f *Follower) Ended() (code int, ended bool) { return f.code, f.ended }

// Waiting returns the question that waits for an answer, and since when; nil if there is none.
func (f *Follower) Waiting() (*Question, time.Time) { return f.question, f.asked }

// Budget returns the healthy voters and the quorum as last recorded. It is zero before that.
func (f *Follower) Budget() world.Budget {
	if n := len(f.state.Budgets); n > 0 {
		return f.state.Budgets[n-1].Budget
	}
	return world.Budget{}
}

// Done reports whether a task, or what it calls, is done. Tasks of a phase that begins again are not.
func (f *Follower) Done(address string) bool { return f.state.IsDone(address) }

// Begun reports whether the change of a task was begun and has not ended.
func (f *Follower) Begun(address string) bool { return f.started[address] }

// Last returns when the last line was written.
func (f *Follower) Last() time.Time { return f.state.Last }

// takeLine adds a line and returns the events that it stands for.
func (f *Follower) takeLine(kind string, p []byte) (evs []Event, err error) {
	before := f.Budget()
	if err := f.state.AddLine(p); err != nil {
		return nil, err
	}
	emit := func(all ...Event) { evs = append(evs, all...) }
	switch kind {
	case "incarnation":
		err = history.DecodeLine(p, func(l history.IncarnationLine) { emit(f.takeProcess(l)...) })
	case "phase":
		err = history.DecodeLine(p, func(l history.PhaseLine) { emit(f.takePhase(l)...) })
	case "intent":
		err = history.DecodeLine(p, func(l history.IntentLine) {
			delete(f.failed, l.Task)
			ev := Event{Time: l.At, Phase: l.Phase, Place: l.Place, Address: l.Task, Type: l.Type, Effect: l.Effect, Host: l.Host, Attempt: l.Attempt}
			emit(f.start(ev)...)
		})
	case "done":
		err = history.DecodeLine(p, func(l history.DoneLine) { emit(f.takeDone(l, before)...) })
	case "fail":
		err = history.DecodeLine(p, func(l history.FailLine) {
			f.failed[l.Task] = true
			emit(f.complete(Event{Kind: TaskProgress, Time: l.At, Address: l.Task, Host: l.Host, Message: "failed: " + prose.OneLine(l.Message)}))
		})
	case "ask":
		err = history.DecodeLine(p, func(l history.AskLine) {
			f.question, f.asked = &Question{Address: l.Task, Text: l.Question, Typed: l.Typed}, l.At
			emit(f.complete(Event{Kind: Asked, Time: l.At, Address: l.Task, Message: l.Question}))
		})
	case "answer":
		f.question = nil
	case "spare":
		if b := f.Budget(); b.IsExposed() != before.IsExposed() || b.LacksQuorum() != before.LacksQuorum() {
			emit(Event{Kind: Finding, Time: f.state.Last, Message: describeTolerance(b)})
		}
	case "stop":
		err = history.DecodeLine(p, func(l history.StopLine) { emit(f.takeStop(l)...) })
	case "end":
		err = history.DecodeLine(p, func(l history.EndLine) { emit(f.takeEnd(l)...) })
	}
	return evs, err
}

func describeTolerance(b world.Budget) string {
	if b.LacksQuorum() {
		return "The cluster has no quorum now (" + b.String() + ")."
	}
	if b.IsExposed() {
		return "The cluster cannot tolerate a failure now (" + b.String() + ")."
	}
	return "The cluster can tolerate a failure again (" + b.String() + ")."
}

func (f *Follower) beginProcess(at time.Time) {
	f.began, f.phases, f.question, f.ended = at, nil, nil, false
	f.started, f.failed, f.reported = map[string]bool{}, map[string]bool{}, map[string]bool{}
}

// takeProcess begins the events of another process.
func (f *Follower) takeProcess(l history.IncarnationLine) []Event {
	var evs []Event
	if f.lines > 1 && !f.ended { // the one before was killed
		evs = append(evs, Event{Kind: Finding, Time: l.At, Message: "The process of the run died."})
	}
	f.beginProcess(l.At)
	text := f.state.Head.Playbook.Name
	if l.Operation != "run" {
		text += " (" + l.Operation + " by " + l.User + ")"
	}
	return append(evs, Event{Kind: RunStart, Time: l.At, Message: text})
}

// enter shows the phase and the calls that a task belongs to, if they are not shown yet.
func (f *Follower) enter(ev Event) []Event {
	var evs []Event
	path := evaluate.CallPath(ev.Address)
	if path != "" && !evaluate.IsHook(path) {
		call := strings.TrimSuffix(path, "/")
		above := Event{Time: ev.Time, Address: call, Type: engine.Calls.TypeName()}
		if e := f.planned[call]; e != nil {
			above.Phase, above.Place = f.phaseOf(call), e.Place
		}
		evs = f.start(above)
	}
	if phase := path + "phase." + ev.Phase; ev.Phase != "" && !slices.Contains(f.phases, phase) {
		evs = append(evs, f.beginPhase(phase, ev.Phase, ev.Time))
	}
	return evs
}

// phaseOf returns the phase of a call, of which the journal has no line yet.
func (f *Follower) phaseOf(call string) string {
	phase, path := "", evaluate.CallPath(call)
	for _, p := range f.phases {
		if name, ok := strings.CutPrefix(p, path+"phase."); ok {
			phase = name
		}
	}
	return phase
}

func (f *Follower) beginPhase(address, name string, at time.Time) Event {
	f.phases = append(f.phases, address)
	ev := Event{Kind: PhaseStart, Time: at, Phase: name, Address: address}
	if e := f.planned[address]; e != nil {
		ev.Message = e.Summary
	}
	return ev
}

func (f *Follower) endPhase(address, name string, status outcome.Status, at time.Time) Event {
	f.phases = slices.DeleteFunc(f.phases, func(p string) bool { return p == address })
	return Event{Kind: PhaseEnd, Time: at, Phase: name, Address: address, Status: status}
}

func (f *Follower) takePhase(l history.PhaseLine) []Event {
	address := evaluate.CallPath(l.Key) + "phase." + l.Name
	if l.Name == "" {
		address = ""
	}
	shown := address == "" || slices.Contains(f.phases, address)
	switch {
	case l.State == history.PhaseRescuing:
		return f.fail(l.Task, outcome.Failed)
	case address == "":
	case l.State == history.PhaseBegun && !shown:
		return append(f.enter(Event{Time: l.At, Address: address}), f.beginPhase(address, l.Name, l.At))
	case l.State == history.PhaseSkipped:
		return append(f.enter(Event{Time: l.At, Address: address}), f.beginPhase(address, l.Name, l.At), f.endPhase(address, l.Name, outcome.Skipped, l.At))
	case l.State == history.PhaseOK && shown:
		return []Event{f.endPhase(address, l.Name, outcome.OK, l.At)}
	case l.State == history.PhaseFailed && shown:
		return []Event{f.endPhase(address, l.Name, outcome.Rescued, l.At)}
	}
	return nil
}

// complete adds to the event of a task what only the plan has.
func (f *Follower) complete(ev Event) Event {
	e := f.planned[ev.Address]
	if e == nil {
		return ev
	}
	ev.Type = cmp.Or(ev.Type, e.Type)
	ev.Effect = cmp.Or(ev.Effect, e.Effect)
	ev.Host = cmp.Or(ev.Host, e.Host)
	ev.Place = cmp.Or(ev.Place, e.Place)
	ev.Phase = cmp.Or(ev.Phase, f.phaseOf(ev.Address))
	return ev
}

// start shows that a task begins, once.
func (f *Follower) start(ev Event) []Event {
	if f.started[ev.Address] {
		return nil
	}
	evs := f.enter(ev)
	f.started[ev.Address], f.reported[ev.Address] = true, false
	ev = f.complete(ev)
	ev.Kind = TaskStart
	if e := f.planned[ev.Address]; e != nil {
		shown := *e
		if shown.Effect == engine.Read {
			shown.Summary = "" // it may read something else now
		}
		ev.Entry, ev.Message = &shown, shown.Summary
	}
	return append(evs, ev)
}

func (f *Follower) takeDone(l history.DoneLine, before world.Budget) []Event {
	ev := Event{
		Time: l.At.Add(-l.Elapsed), Phase: l.Phase, Place: l.Place, Address: l.Task, Type: l.Type, Effect: l.Effect, Host: l.Host, Attempt: l.Attempt,
	}
	var evs []Event
	if l.Status == outcome.Skipped {
		evs = f.enter(ev)
	} else {
		evs = f.start(ev)
	}
	delete(f.started, l.Task)
	delete(f.failed, l.Task)
	ev.Kind, ev.Time, ev.Status, ev.How, ev.Changed, ev.Elapsed = TaskEnd, l.At, l.Status, l.How, l.Changed, l.Elapsed
	if l.Budget != nil && *l.Budget != before {
		ev.Before, ev.After = &before, l.Budget
	}
	if l.How == outcome.Ignored {
		ev.Message = l.Message
	} else if l.Message != "" {
		evs = append(evs, Inform(ev, l.Message))
	}
	return append(evs, ev)
}

// fail ends the tasks whose last attempt failed: the phase or the run ends with them. task is the one
// that is named as the reason; "" for none.
func (f *Follower) fail(task string, status outcome.Status) []Event {
	if task != "" && !f.reported[task] {
		f.failed[task] = true
	}
	var evs []Event
	for _, address := range slices.Sorted(maps.Keys(f.failed)) {
		last := -1
		for i, a := range f.state.Attempts {
			if a.Done == nil && a.Fail.Task == address {
				last = i
			}
		}
		if last < 0 {
			continue
		}
		t, _ := f.state.Attempts[last].Task() // a failed attempt has no results to decode
		ev := f.complete(Event{
			Time: t.At, Phase: t.Phase, Place: t.Place, Address: address, Type: t.Type, Effect: t.Effect, Host: t.Host, Attempt: t.Attempt,
		})
		evs = append(evs, f.start(ev)...)
		delete(f.started, address)
		ev.Kind, ev.Message, ev.Status, ev.Elapsed = TaskEnd, prose.OneLine(t.Message), t.Status, t.Elapsed
		if address == task {
			ev.Status = status
		}
		f.reported[address] = true
		evs = append(evs, ev)
	}
	clear(f.failed)
	return evs
}

func (f *Follower) takeStop(l history.StopLine) []Event {
	evs := f.fail(l.Task, l.Status)
	for _, address := range slices.Backward(slices.Clone(f.phases)) {
		evs = append(evs, f.endPhase(address, address[len(evaluate.CallPath(address))+len("phase."):], l.Status, l.At))
	}
	f.ended, f.code = true, exitCode(l)
	failure := &Failure{Address: l.Task, Host: l.Host, Cause: l.Message}
	Advise(failure, f.state, l.Status, l.NeedsAbort)
	return append(evs, f.summary(l.At, l.Status, failure))
}

// exitCode returns the exit code of the process. If the line has none, it follows from the status.
func exitCode(l history.StopLine) int {
	byStatus := map[outcome.Status]int{outcome.Refused: outcome.ExitRefused, outcome.UnknownEnd: outcome.ExitUnknown, outcome.Interrupted: outcome.ExitInterrupted, outcome.Failed: outcome.ExitFailed}
	return cmp.Or(l.Exit, byStatus[l.Status])
}

func (f *Follower) takeEnd(l history.EndLine) []Event {
	var evs []Event
	if l.Outputs != nil {
		if v, err := l.Outputs.Decode(); err == nil && v.LengthInt() > 0 {
			evs = append(evs, Event{Kind: OutputsKnown, Time: l.At, Outputs: recordedOutputs(v)})
		}
	}
	f.ended, f.code = true, outcome.ExitOK
	return append(evs, f.summary(l.At, outcome.OK, nil))
}

func recordedOutputs(v cty.Value) []planner.PlannedOutput {
	var outs []planner.PlannedOutput
	plain, _ := v.Unmark()
	for _, name := range slices.Sorted(maps.Keys(plain.Type().AttributeTypes())) {
		value := plain.GetAttr(name)
		outs = append(outs, planner.PlannedOutput{Name: name, Value: value, Sensitive: value.ContainsMarked()})
	}
	return outs
}

// endKilled ends the events of a process that has left no last line.
func (f *Follower) endKilled() []Event {
	if f.state.ProcessCount == 0 {
		return nil // it is only just beginning
	}
	status, cause := outcome.Interrupted, "the process of the run died"
	f.code = outcome.ExitInterrupted
	if note := journal.Note(f.dir); note != "" {
		cause, f.code = "the run journal could not be written ("+prose.OneLine(note)+")", outcome.ExitState
	}
	var task string
	if open := slices.Sorted(maps.Keys(f.state.Open)); len(open) > 0 {
		task, status, f.code = open[0], outcome.UnknownEnd, outcome.ExitUnknown
		cause += "; resume finds out whether " + task + " took effect"
	}
	f.ended = true
	end := f.summary(f.state.Last, status, &Failure{Address: task, Cause: cause, GoOn: advice.Command("resume", f.state.Head.ID)})
	end.Diagnostics = engine.Diagnostics{{Severity: engine.Error, Summary: "The run has stopped", Detail: evaluate.Sentence(cause), Task: task}}
	return []Event{end}
}

func (f *Follower) summary(at time.Time, status outcome.Status, why *Failure) Event {
	x, outage := f.state.Exposed, f.state.Outage
	if f.state.Stop == nil && f.state.End == nil { // killed
		live := f.state.Live
		x, outage = x+live.End(at), outage+live.Outage.End(at)
	}
	return Event{
		Kind: Summary, Time: at, Status: status, Elapsed: at.Sub(f.began), Exposed: x, NoQuorum: outage, Blind: f.state.Live.Blind,
		Failure: why, CarryOver: f.state.ListCarryOver(),
	}
}
