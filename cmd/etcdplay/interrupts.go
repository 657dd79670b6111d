package main

import (
	"context"
	"os"
	"os/signal"
	"sync"
	"syscall"
)

// interrupts decides what Ctrl-C does. During planning and questions, nothing has been
// changed, and the first one ends the command. In a run the first one lets the current
// task finish, and the second stops at once. After the third, Ctrl-C kills the process
// as usual.
type interrupts struct {
	ctx     context.Context
	cancel  context.CancelFunc
	stop    chan struct{}
	signals chan os.Signal

	mu      sync.Mutex
	running bool
	count   int
}

// catchSignals starts to catch signals. The caller calls stopCatching at the end.
func (a *app) catchSignals() *interrupts {
	in := &interrupts{stop: make(chan struct{}), signals: make(chan os.Signal, 4)}
	in.ctx, in.cancel = context.WithCancel(context.Background())
	if a.job != nil {
		context.AfterFunc(a.job.Owned, in.cancel)
	}
	// SIGPIPE is caught and ignored: if the reader of our output ends, the run must not
	// stop in the middle of a change.
	signal.Notify(in.signals, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	go func() {
		for s := range in.signals {
			if s != syscall.SIGPIPE {
				in.handleSignal(a)
			}
		}
	}()
	return in
}

func (in *interrupts) handleSignal(a *app) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.count++
	switch {
	case in.count > 2:
		signal.Reset(os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	case !in.running:
		in.cancel()
	case in.count == 1:
		close(in.stop)
		a.screen.Tell("Interrupted. Finishing the current task, then running rescue and always. Press Ctrl-C again to stop at once.\n")
	default:
		a.screen.Tell("Stopping at once. The remaining tasks are in the journal; etcdplay resume continues.\n")
		in.cancel()
	}
}

// startRun is called before the first change.
func (in *interrupts) startRun() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.running, in.count = true, 0
}

func (in *interrupts) stopCatching() {
	signal.Stop(in.signals)
	close(in.signals)
	in.cancel()
}
