package ssh

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// sessionRefused is how the system's ssh reports errNoSession.
const sessionRefused = "Session open refused by peer"

// errNoSession says that the server refused to open another session on a connection. It
// wraps conn.ErrRefused.
var errNoSession = fmt.Errorf("%w: the host's sshd refuses to open a session: its MaxSessions has to be at least 1, see sshd_config", conn.ErrRefused)

// startShell starts the command line, writes first to its stdin and waits for the
// mark. If prompt is not nil, it answers that prompt with the password for sudo.
//
// A server may allow fewer sessions on a connection than are needed at the same time. To
// wait for another one could take as long as a program runs, so there are as many
// connections as it takes.
//
// With a second factor, the operator's master is the only connection. An idle shell then has to make room.
func (h *Host) startShell(ctx context.Context, line, first, mark string, prompt *passwordPrompt) (*shell, error) {
	limit := time.Now().Add(h.config.ConnectTimeout)
	for {
		s, err := h.startShellOnAny(ctx, line, first, mark, prompt)
		if !errors.Is(err, errMasterFull) || time.Now().After(limit) {
			return s, err
		}
		if idle, _, _ := h.takeIdleShell(); idle != nil { // the next attempt reports a closed host
			idle.close()
		}
		if pause(ctx, 100*time.Millisecond, nil) != nil {
			return nil, err
		}
	}
}

// startShellOnAny starts the shell on the first connection that allows another session.
func (h *Host) startShellOnAny(ctx context.Context, line, first, mark string, prompt *passwordPrompt) (*shell, error) {
	for i := 0; ; i++ {
		c := h.sessionConnection(i)
		s, err := h.startShellOn(ctx, c.transport, line, first, mark, prompt)
		if !errors.Is(err, errNoSession) || c.refused.Add(1) == c.tried.Load() {
			return s, err // if every session was refused so far, none is allowed
		}
	}
}

// sessionConnection is a connection for sessions that the server refuses on the others.
type sessionConnection struct {
	transport      transport
	tried, refused atomic.Int64 // sessions
}

// sessionConnection returns the i-th connection, to open a session on it. The first one
// is that of the host.
func (h *Host) sessionConnection(i int) *sessionConnection {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.connections) == 0 {
		h.connections = []*sessionConnection{{transport: h.transport}}
	}
	if i == len(h.connections) && !h.closed {
		h.connections = append(h.connections, &sessionConnection{transport: h.newTransport()})
	}
	c := h.connections[min(i, len(h.connections)-1)]
	c.tried.Add(1)
	return c
}
