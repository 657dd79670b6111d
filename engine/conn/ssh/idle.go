package ssh

import (
	"context"
	"errors"
	"time"
)

// Starting a shell takes three round trips and a sudo, and most scripts take one. So a request that
// finds all shells in use takes the first that it can get: one that becomes idle, or a new one. A new
// shell that comes too late is kept for the next request.

// idleSoon is how long a request waits for a shell in use before it starts another one. Near the host,
// most scripts have ended by then. A shell that ends a turn is certain to be idle after one round trip,
// so it gets idleAfterTurn.
const (
	idleSoon      = 20 * time.Millisecond
	idleAfterTurn = 500 * time.Millisecond
)

// spareShells is how many shells are started ahead on a host that is far. An observation of a member sends up to
// four requests at once.
const spareShells = 3

var errClosed = errors.New("the connection is closed")

// startingShell is a shell that is being started.
type startingShell struct {
	done   chan struct{} // closed when shell and err are set
	shell  *shell
	err    error
	cancel context.CancelFunc
	late   bool // it was started for an earlier request
}

// takeShell returns a shell for the caller alone, which holds one of shellSlots.
func (h *Host) takeShell(ctx context.Context) (*shell, error) {
	var starting *startingShell
	var started <-chan struct{}
	patience := time.NewTimer(idleSoon)
	defer patience.Stop()
	if len(h.shellSlots) == 1 { // no shell is in use
		patience.Reset(0)
	} else if h.endingTurns.Load() > 0 {
		patience.Reset(idleAfterTurn)
	}
	for {
		s, returned, err := h.takeIdleShell()
		if s != nil || err != nil {
			h.keepStarting(starting)
			return s, err
		}
		select {
		case <-returned:
		case <-patience.C:
			starting = h.startAnotherShell(ctx)
			started = starting.done
		case <-started:
			if starting.err == nil {
				starting.shell.isNew = !starting.late
			}
			if starting.err == nil || !starting.late {
				return starting.shell, starting.err
			}
			starting, started = nil, nil // its error may be out of date
			patience.Reset(0)
		case <-ctx.Done():
			if starting == nil {
				return nil, ctx.Err()
			}
			if errors.Is(ctx.Err(), context.DeadlineExceeded) && !starting.late {
				<-started // it has the same deadline, and its error says what took so long
				if starting.err != nil {
					return nil, starting.err
				}
			}
			starting.discard()
			return nil, ctx.Err()
		}
	}
}

// takeIdleShell returns an idle shell, or else a channel that is closed when there is one.
func (h *Host) takeIdleShell() (*shell, <-chan struct{}, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return nil, nil, errClosed
	}
	last := len(h.idleShells) - 1
	if last < 0 {
		if h.returned == nil {
			h.returned = make(chan struct{})
		}
		return nil, h.returned, nil
	}
	s := h.idleShells[last]
	s.isNew = false
	h.idleShells = h.idleShells[:last]
	return s, nil, nil
}

// returnShell makes a shell idle. The caller has locked h.mu.
func (h *Host) returnShell(s *shell) {
	h.idleShells = append(h.idleShells, s)
	if h.returned != nil {
		close(h.returned)
		h.returned = nil
	}
}

// startAnotherShell returns a shell that was started for an earlier request, or starts one. The start has
// the deadline of ctx, and goes on if ctx is cancelled.
func (h *Host) startAnotherShell(ctx context.Context) *startingShell {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.lateShells) > 0 {
		s := h.lateShells[0]
		h.lateShells = h.lateShells[1:]
		return s
	}
	return h.beginShell(ctx)
}

// startSpareShells starts shells before requests need them, once. It is called when a login and sudo have
// worked, so a wrong password is not tried more often for it.
func (h *Host) startSpareShells() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.hasSpares || h.closed || len(h.connections) > 1 { // with few sessions, each might need a login
		return
	}
	h.hasSpares = true
	for range spareShells {
		s := h.beginShell(context.Background())
		s.late = true
		h.lateShells = append(h.lateShells, s)
	}
}

// beginShell starts a shell in the background, as startAnotherShell describes.
func (h *Host) beginShell(ctx context.Context) *startingShell {
	s := &startingShell{done: make(chan struct{})}
	if deadline, ok := ctx.Deadline(); ok {
		ctx, s.cancel = context.WithDeadline(context.WithoutCancel(ctx), deadline)
	} else {
		ctx, s.cancel = context.WithCancel(context.WithoutCancel(ctx))
	}
	go func() {
		defer close(s.done)
		defer s.cancel()
		if s.shell, s.err = h.openShell(ctx); s.err == nil {
			h.printfBuiltin.Store(s.shell.readyWord == "printf")
		}
	}()
	return s
}

// keepStarting keeps a shell that its request no longer needs. s may be nil.
func (h *Host) keepStarting(s *startingShell) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case s == nil:
	case h.closed:
		s.discard()
	default:
		s.late = true
		h.lateShells = append(h.lateShells, s)
	}
}

// closeUnusedShells is called when a shell has lost its connection: that of the others is gone, too.
// The caller has locked h.mu.
func (h *Host) closeUnusedShells() {
	for _, s := range h.idleShells {
		s.close()
	}
	h.idleShells = nil
	h.discardLateShells()
}

// discardLateShells closes the shells that no request has used. The caller has locked h.mu.
func (h *Host) discardLateShells() {
	for _, s := range h.lateShells {
		s.discard()
	}
	h.lateShells = nil
}

// discard ends the start, or closes the shell.
func (s *startingShell) discard() {
	s.cancel()
	go func() {
		if <-s.done; s.err == nil {
			s.shell.close()
		}
	}()
}
