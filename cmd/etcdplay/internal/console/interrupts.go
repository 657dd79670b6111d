package console

import (
	"context"
	"os"
	"os/signal"
	"sync"
	"syscall"

	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/advice"
)

// Interrupts decides what Ctrl-C does. During planning and questions, nothing has been
// changed, and the first one ends the command. In a run the first one lets the current
// task finish, and the second stops at once. After the third, Ctrl-C kills the process
// as usual.
type Interrupts struct {
	Ctx context.Context // ends when the command has to end at once

	cancel  context.CancelFunc
	screen  *render.Screen
	signals chan os.Signal

	mu      sync.Mutex
	stopRun func() // nil before the run
	count   int
}

// CatchSignals starts to catch signals. The caller calls Stop at the end.
func (ui *Console) CatchSignals() *Interrupts {
	in := &Interrupts{screen: ui.Screen, signals: make(chan os.Signal, 4)}
	in.Ctx, in.cancel = context.WithCancel(context.Background())
	// SIGPIPE is caught and ignored: if the reader of our output ends, the run must not
	// stop in the middle of a change.
	signal.Notify(in.signals, append(ListEndingSignals(), syscall.SIGPIPE)...)
	go func() {
		for s := range in.signals {
			if s != syscall.SIGPIPE {
				in.handleSignal(s)
			}
		}
	}()
	return in
}

func (in *Interrupts) handleSignal(s os.Signal) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if s == syscall.SIGHUP && in.stopRun != nil {
		return // it came just before OutliveTerminal
	}
	in.count++
	switch {
	case in.count > 2:
		signal.Reset(ListEndingSignals()...)
	case in.stopRun == nil:
		in.cancel()
	case in.count == 1:
		in.stopRun()
		in.tell("Interrupted. Finishing the current task, then running the cleanup tasks.\nPress Ctrl-C again to stop at once.")
	default:
		in.tell("Stopping at once. The remaining tasks are in the run journal; " + advice.Inline("resume") + " continues.")
		in.cancel()
	}
}

func (in *Interrupts) tell(text string) { in.screen.Tell(in.screen.Warn.Wrap(text) + "\n") }

// startRun is called before the first change. stop lets the run end after its current task.
func (in *Interrupts) startRun(stop func()) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.stopRun, in.count = stop, 0
}

// Stop ends the catching of signals, and the context.
func (in *Interrupts) Stop() {
	signal.Stop(in.signals)
	close(in.signals)
	in.cancel()
}
