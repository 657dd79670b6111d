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
	tasks []*live   // that are being observed, in the order of their start
}

// Event notes an event of a plan that is being made.
func (l *Looks) Event(ev runs.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if ev.Kind == runs.TaskStart {
		l.tasks = append(l.tasks, &live{entry: ev.Entry, since: ev.Time, told: ev.Time})
		return
	}
	i := slices.IndexFunc(l.tasks, func(task *live) bool { return ev.Entry == nil || task.entry == ev.Entry })
	switch {
	case i < 0:
	case ev.Kind == runs.TaskEnd:
		l.tasks = slices.Delete(l.tasks, i, i+1)
	default:
		l.tasks[i].takeProgress(ev, l.Screen)
	}
}

// Tick redraws the live line.
func (l *Looks) Tick(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.begun.IsZero() {
		l.begun = now
	}
	task, others := chooseShown(l.tasks), len(l.tasks)-1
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
