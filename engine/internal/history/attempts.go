package history

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// Attempt is the end of an attempt, according to the journal.
type Attempt struct {
	Done    *DoneLine // nil if it failed
	Fail    FailLine
	status  outcome.Status // if it failed
	began   time.Time
	process int        // the number of the process that has found the failure
	intent  IntentLine // the line before the change was sent; empty if there is none
}

// addFailure adds a failed attempt.
func (f *State) addFailure(l FailLine, status outcome.Status) {
	a := Attempt{Fail: l, status: status, process: f.ProcessCount, began: cmp.Or(f.Open[l.Task].At, f.paused), intent: f.Open[l.Task]}
	if a.began.Before(f.processBegan()) {
		a.began = l.At // this process has only found how it ended
	}
	f.Attempts = append(f.Attempts, a)
	f.failing[l.Task] = true
	f.noteFailedAlways(a.intent)
}

// addFailureOnce adds the failure that ended a phase or a process, unless the attempt has a line
// of its own. Tasks that change nothing have none.
func (f *State) addFailureOnce(l FailLine, status outcome.Status) {
	if l.Task != "" && !f.failing[l.Task] {
		f.addFailure(l, status)
	}
}

// addCutOff adds the attempts that the last process had begun when it ended.
func (f *State) addCutOff(ended time.Time) {
	for _, task := range slices.Sorted(maps.Keys(f.Open)) {
		if l := f.Open[task]; !f.failing[task] && !l.At.Before(f.processBegan()) {
			f.addFailure(FailLine{Task: task, Host: l.Host, Message: "the process ended before the task did", At: ended}, outcome.UnknownEnd)
		}
	}
	clear(f.failing)
}

// notePause remembers when a task ended or a phase or process began. A task that has no line at
// its beginning has begun then.
func (f *State) notePause(kind string, at time.Time) {
	switch kind {
	case "incarnation", "phase", "done", "fail":
		f.paused = at
	}
}

// processBegan returns when the last process began.
func (f *State) processBegan() time.Time {
	if len(f.Processes) == 0 {
		return time.Time{}
	}
	return f.Processes[len(f.Processes)-1].At
}

// Task returns the attempt for a Record.
func (a *Attempt) Task() (RecordedTask, error) {
	if a.Done != nil {
		t, err := a.Done.task()
		t.Attempt, t.Rules = a.Done.Attempt, a.intent.Verdict.Checks
		return t, err
	}
	i := &a.intent
	return RecordedTask{
		Address: a.Fail.Task, Type: i.Type, Effect: i.Effect, Host: a.Fail.Host, Status: a.status, Message: a.Fail.Message,
		At: a.Fail.At, Elapsed: a.Fail.At.Sub(a.began), Phase: i.Phase, Place: i.Place, Attempt: i.Attempt, Rules: i.Verdict.Checks,
		Results: cty.NullVal(cty.EmptyObject), State: string(i.State),
	}, nil
}

func (l FailLine) status() outcome.Status {
	if l.Effect == EffectUnknown {
		return outcome.UnknownEnd
	}
	return outcome.Failed
}

// ListChanges returns the addresses of the finished tasks that have changed something, the oldest first, without hooks.
func (f *State) ListChanges() (addresses []string) {
	for _, address := range f.Order {
		if f.Done[address].Changed && !evaluate.IsHook(address) {
			addresses = lists.AppendNew(addresses, address)
		}
	}
	return addresses
}

// DescribeChanges lists every task that has changed something, wholly or in part, but for
// those in except.
func (f *State) DescribeChanges(except []string) (notes []string) {
	told := map[string]bool{}
	maps.Copy(told, f.discarded)
	for _, address := range slices.Concat(except, slices.Sorted(maps.Keys(f.Open))) {
		told[address] = true
	}
	var done []DoneLine
	for _, address := range f.ListChanges() {
		if !told[address] {
			told[address], done = true, append(done, f.Done[address])
		}
	}
	notes = lists.Map(joinHosts(done), DoneLine.describe)
	for i, h := range f.Attempts {
		l, how := h.Done, ""
		switch {
		case l == nil && (h.Fail.Effect == EffectPartial || h.Fail.Effect == EffectThere) && h.intent.Task != "":
			l, how = &DoneLine{Task: h.Fail.Task, Type: h.intent.Type, Host: h.Fail.Host, Phase: h.intent.Phase, Place: h.intent.Place}, ": it failed after it had changed something"
		case l == nil || !l.Changed:
			continue
		}
		if told[l.Task] || l.Place != engine.InPhase || evaluate.IsHook(l.Task) {
			continue
		}
		how += describeCleanup(*l, f.Attempts[i:])
		told[l.Task], notes = true, append(notes, l.describe()+how)
	}
	return notes
}

// describeCleanup says whether a cleanup task among the later attempts may have undone a change.
func describeCleanup(change DoneLine, later []Attempt) string {
	hasRun := func(fits func(DoneLine) bool) bool {
		return slices.ContainsFunc(later, func(a Attempt) bool {
			isCleanup := a.Done != nil && a.Done.Changed && a.Done.Place != engine.InPhase
			return isCleanup && a.Done.cleansUpAfter(change) && fits(*a.Done)
		})
	}
	switch {
	case hasRun(func(l DoneLine) bool { return l.Place == engine.InRescue }):
		return "; the rescue of its phase may have undone it"
	case hasRun(func(l DoneLine) bool { return l.Type == change.Type }):
		return "; an always task may have undone it"
	}
	return ""
}

// cleansUpAfter reports whether l is of the phase of a change, or of a caller, and can concern that change.
func (l DoneLine) cleansUpAfter(change DoneLine) bool {
	own, other := evaluate.CallPath(l.Task), evaluate.CallPath(change.Task)
	isOfPhase := (own == other && l.Phase == change.Phase) || (own != other && strings.HasPrefix(other, own))
	return isOfPhase && (change.Members == nil || l.Members != nil)
}

// joinHosts gives the rounds of a task on several hosts one line, in the place of the first.
func joinHosts(done []DoneLine) (joined []DoneLine) {
	first := map[string]int{}
	for _, l := range done {
		task := strings.TrimSuffix(l.Task, fmt.Sprintf("[%q]", l.Host))
		if i, isSeen := first[task]; isSeen {
			joined[i].Task = task
			joined[i].Host += ", " + l.Host
			continue
		}
		first[task] = len(joined)
		joined = append(joined, l)
	}
	return joined
}

func (l DoneLine) describe() string {
	return fmt.Sprintf("%s (%s)%s", l.Task, l.Type, prose.OnHost(l.Host))
}

// MayBeRunning reports whether the task has an open change that is not seen to have ended.
func (f *State) MayBeRunning(task string) bool {
	for address, open := range f.Open {
		wasKilled := slices.ContainsFunc(f.Attempts, func(a Attempt) bool {
			return a.Fail.Killed && a.Fail.Task == address && a.intent.At.Equal(open.At)
		})
		if !wasKilled && evaluate.BelongsTo(address, []string{task}) {
			return true
		}
	}
	return false
}
