package render

import (
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine/runs"
)

// quick is how long a task may be observed before that is shown.
const quick = time.Second

// Looks shows which task is being observed while a plan is made, if that takes long. It may
// be used from several goroutines.
type Looks struct {
	Screen *Screen
	Doing  string // is shown as long as nothing takes long

	mu    sync.Mutex
	begun time.Time // of the first Tick
	// tasks are being observed, in the order of their start. A slice would make the released type incomparable.
	tasks *[]*live
}

func (l *Looks) listObserved() []*live {
	if l.tasks == nil {
		return nil
	}
	return *l.tasks
}

// Event notes an event of a plan that is being made.
func (l *Looks) Event(ev runs.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	observed := l.listObserved()
	if ev.Kind == runs.TaskStart {
		l.tasks = new(append(observed, &live{entry: ev.Entry, since: ev.Time, told: ev.Time}))
		return
	}
	i := slices.IndexFunc(observed, func(task *live) bool { return ev.Entry == nil || task.entry == ev.Entry })
	switch {
	case i < 0:
	case ev.Kind == runs.TaskEnd:
		l.tasks = new(slices.Delete(observed, i, i+1))
	default:
		observed[i].takeProgress(ev, l.Screen)
	}
}

// Tick redraws the live line.
func (l *Looks) Tick(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.begun.IsZero() {
		l.begun = now
	}
	observed := l.listObserved()
	task, others := chooseShown(observed), len(observed)-1
	isSlow := task != nil && now.Sub(task.since) >= quick
	switch {
	case isSlow && l.Screen.Live:
		l.Screen.Show(task.liveLine(now, others))
	case isSlow:
		l.Screen.noteTask(task.plainLine(now, others))
	case l.Screen.Live:
		l.Screen.Show(l.describePlanning(now))
	default:
		l.Screen.noteTask(l.describePlanning(now))
	}
}

func (l *Looks) describePlanning(now time.Time) string {
	if passed := now.Sub(l.begun); passed >= quick {
		return "  " + l.Doing + "  " + WholeSeconds(passed)
	}
	return "  " + l.Doing
}
