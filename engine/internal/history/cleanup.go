package history

import (
	"maps"
	"slices"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// This file has the fate of the rescue and always tasks. A round that has failed stays due, also when its phase begins
// again and forgets its tasks. It ceases to be due when it is done for the same subject, or when an abort gives it up
// and names it.

// Fate is what has last become of a cleanup task.
type Fate string

const (
	cleanupDone    Fate = "done"    // it has changed something after a failure
	CleanupFailed  Fate = "failed"  // it should have changed something
	CleanupSkipped Fate = "skipped" // by an abort, because it was not safe or not possible
	CleanupSpared  Fate = "spared"  // its member belongs to somebody else, or has become a voter
)

// CleanupLine is the fate of a cleanup task that was not done.
type CleanupLine struct {
	T    string `json:"t"` // "cleanup"
	Task string `json:"task"`
	// Rounds has the addresses of the rounds that it concerns. Without them it concerns the whole task.
	Rounds []string  `json:"rounds,omitempty"`
	Fate   Fate      `json:"fate"`
	Why    string    `json:"why,omitempty"` // a sentence
	At     time.Time `json:"at"`
}

// cleanup is the record of one round, or of a task whose rounds are not known.
type cleanup struct {
	address, task string
	subject       subject
	fate          Fate
	why           string
	process       int  // that has recorded the fate; zero if it follows from a failed attempt
	isDue         bool // it has failed, and was not done since
	attemptsAgo   int  // how often its phase has begun again since
}

// subject is what a cleanup round works on. A later attempt of its phase may choose another.
type subject struct {
	isKnown bool // the round has sent a change
	host    string
	texts   string // its arguments, apart from permissions and limits
}

func (f *State) noteSubject(l IntentLine) {
	s := subject{isKnown: true, host: l.Host}
	if args, err := l.Args.Decode(); err == nil && l.Place != engine.InPhase { // without them, the host tells subjects apart
		attrs := evaluate.Attributes(args)
		maps.DeleteFunc(attrs, func(_ string, v cty.Value) bool { return !evaluate.IsText(v.Type()) })
		s.texts = cty.ObjectVal(attrs).GoString()
	}
	f.subjects[l.Task] = s
}

// setCleanup replaces the record of a round, unless that is still due for another subject.
func (f *State) setCleanup(c cleanup) {
	c.subject = f.subjects[c.address]
	f.cleanups = slices.DeleteFunc(f.cleanups, func(old cleanup) bool {
		isForOther := old.isDue && old.attemptsAgo > 0 && old.subject.isKnown && old.subject != c.subject
		return old.address == c.address && !isForOther
	})
	f.cleanups = append(f.cleanups, c)
}

func (f *State) addCleanup(l CleanupLine) {
	if l.Fate == CleanupSkipped && f.skipDueCleanups(l) {
		return
	}
	addresses := l.Rounds
	if len(addresses) == 0 {
		addresses = []string{l.Task}
	}
	for _, address := range addresses {
		f.setCleanup(cleanup{address: address, task: l.Task, fate: l.Fate, why: l.Why, process: f.ProcessCount, isDue: l.Fate == CleanupFailed})
	}
}

// skipDueCleanups reports whether the skipped task has rounds that are due. They stay due, since the abort may yet fail.
func (f *State) skipDueCleanups(l CleanupLine) (hasAny bool) {
	for i := range f.cleanups {
		if c := &f.cleanups[i]; c.task == l.Task && c.isDue {
			c.fate, c.why, c.process = l.Fate, l.Why, f.ProcessCount
			hasAny = true
		}
	}
	return hasAny
}

// noteFailedAlways makes an always task due whose attempt has failed. A process that was killed has written no CleanupLine.
func (f *State) noteFailedAlways(l IntentLine) {
	if l.Place == engine.InAlways {
		f.setCleanup(cleanup{address: l.Task, task: taskOfRound(l.Task), fate: CleanupFailed, isDue: true})
	}
}

// noteCleanupDone follows the end of any round. A later attempt of the phase has other results, so a condition that is
// false there says nothing about what an earlier attempt has left.
func (f *State) noteCleanupDone(l DoneLine) {
	if l.Place == engine.InPhase {
		return
	}
	task := taskOfRound(l.Task)
	f.cleanups = slices.DeleteFunc(f.cleanups, func(c cleanup) bool {
		isSame := c.address == l.Task || c.address == task
		return isSame && c.isDue && (c.attemptsAgo == 0 || f.hasCleanedUp(l, c.subject))
	})
	if l.Changed && l.How != outcome.Ignored && f.isRescuingBeside(l.Task) {
		f.setCleanup(cleanup{address: l.Task, task: task, fate: cleanupDone, process: f.ProcessCount})
	}
}

// hasCleanedUp reports whether a round has worked on the subject. If it has found nothing to do, only its host is known.
func (f *State) hasCleanedUp(l DoneLine, s subject) bool {
	_, hasSent := f.Open[l.Task]
	switch {
	case !l.HasResults():
		return false
	case !s.isKnown:
		return true
	case hasSent:
		return f.subjects[l.Task] == s
	}
	return l.Host == s.host
}

// noteCleanupLoop ends the record of a task whose list could not be evaluated at first. Its rounds get their own.
func (f *State) noteCleanupLoop(l LoopLine) {
	f.cleanups = slices.DeleteFunc(f.cleanups, func(c cleanup) bool { return c.address == l.Task && c.attemptsAgo == 0 })
}

// ageCleanups counts a new attempt of these tasks, or with -1 its withdrawal.
func (f *State) ageCleanups(tasks []string, attempts int) {
	for i, c := range f.cleanups {
		if evaluate.BelongsTo(c.address, tasks) {
			f.cleanups[i].attemptsAgo = max(c.attemptsAgo+attempts, 0)
		}
	}
}

// isRescuingBeside reports whether a phase of the task's own playbook is being rescued.
func (f *State) isRescuingBeside(address string) bool {
	for key, l := range f.Phases {
		if l.State == PhaseRescuing && evaluate.CallPath(key) == evaluate.CallPath(address) {
			return true
		}
	}
	return false
}

// taskOfRound returns an address without its last key.
func taskOfRound(address string) string {
	return evaluate.CallPath(address) + "task." + evaluate.TaskName(address)
}

func addressOfRound(c cleanup) string { return c.address }

func addressOfTask(c cleanup) string { return c.task }

// listCleanups returns the different texts of the records that fit.
func (f *State) listCleanups(text func(cleanup) string, fits func(cleanup) bool) []string {
	return lists.AppendNew(nil, lists.Map(lists.Filter(f.cleanups, fits), text)...)
}

func (f *State) hasOwnFate(fate Fate) func(cleanup) bool {
	return func(c cleanup) bool { return c.fate == fate && c.process == f.ProcessCount }
}

// ListUndone returns the rounds by which this process has changed something after a failure. It leaves out the cleanup
// within the way back, which is not about the phase that has failed first.
func (f *State) ListUndone() []string {
	return f.listCleanups(addressOfRound, func(c cleanup) bool {
		return f.hasOwnFate(cleanupDone)(c) && !evaluate.BelongsTo(c.address, []string{f.WayBack.Task})
	})
}

// ListFailedCleanup returns the tasks that have failed in this process, and are still due.
func (f *State) ListFailedCleanup() []string {
	return f.listCleanups(addressOfTask, f.hasOwnFate(CleanupFailed))
}

// ListSpared returns the rounds that this process has spared.
func (f *State) ListSpared() []string {
	return f.listCleanups(addressOfRound, f.hasOwnFate(CleanupSpared))
}

// ListSkippedCleanup returns the tasks that this process has skipped, and the sentences that say why.
func (f *State) ListSkippedCleanup() (tasks, reasons []string) {
	isSkipped := f.hasOwnFate(CleanupSkipped)
	return f.listCleanups(addressOfTask, isSkipped), f.listCleanups(func(c cleanup) string { return c.why }, isSkipped)
}

// ListUnreachedDue returns the tasks that have failed in an earlier process, and that this process has not come to.
func (f *State) ListUnreachedDue() []string {
	named := f.listCleanups(addressOfTask, func(c cleanup) bool { return c.fate != cleanupDone && c.process == f.ProcessCount })
	return f.listCleanups(addressOfTask, func(c cleanup) bool { return c.isDue && !evaluate.BelongsTo(c.address, named) })
}

// ListOvertakenDue returns the rounds that are still due although their phase has begun again. No process runs them,
// because they would undo what the later attempt has done.
func (f *State) ListOvertakenDue() []string {
	return f.listCleanups(addressOfRound, func(c cleanup) bool { return c.isDue && c.attemptsAgo > 0 })
}

// ListAbandonedDue returns the tasks that are due, and that neither a resume nor an abort will retry: they are overtaken,
// or the phase that has called their playbook was rescued.
func (f *State) ListAbandonedDue() []string {
	return f.listCleanups(addressOfTask, func(c cleanup) bool { return c.isDue && (c.attemptsAgo > 0 || f.HasLeftCall(c.task)) })
}

// HasLeftCall reports whether the task is in a called playbook, and the phase of that call has since been rescued.
func (f *State) HasLeftCall(task string) bool {
	call := evaluate.CallPath(task)
	for key := range f.Phases {
		if evaluate.CallPath(key) == call {
			return false
		}
	}
	return call != ""
}
