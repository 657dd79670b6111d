// Package ssh is the connection to hosts over SSH. It knows host keys, logins and
// jump hosts; how to read and change the files, programs and units of a host that
// has only sshd, a POSIX shell, coreutils, util-linux and systemd; and how to find
// the outcome of a change after the connection was lost. It must not know what the
// changes are for, nor where its settings come from.
//
// Begin reading with [Open] and Host.runScript in this file: every operation is a
// script that a shell on the host runs. runChange in change.go adds what a change
// needs to happen exactly once, and host.sh is the other side of both. A transport
// (native.go or openssh.go) makes the connection.
package ssh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// maxShells is how many shells are used at the same time. sshd allows ten sessions on a
// connection by default; the rest is for the connection to systemd.
const maxShells = 6

// Host is a host over SSH. All its traffic goes through one connection, which is
// made at first use and made again after it was lost, unless the server allows too few
// sessions on it. Its methods may be called by
// many goroutines.
type Host struct {
	config        Config
	addr          string // host:port by which its key is known
	straight      bool   // see Straight
	target        hop
	transport     transport
	openPrompts   atomic.Int32  // sudo processes that have not answered the password yet
	sudoPassword  atomic.Bool   // sudo is known to ask for a password
	printfBuiltin atomic.Bool   // printf is known to be a builtin of the host's shell
	epoch         atomic.Uint64 // returned by the last Fence; zero means that changes are not fenced
	shellSlots    chan struct{} // one for each shell in use
	endingTurns   atomic.Int32  // shells that are unlocking the host
	newTransport  func() transport

	mu          sync.Mutex
	idleShells  []*shell
	lateShells  []*startingShell // started for requests that got an idle shell first
	returned    chan struct{}    // closed when a shell becomes idle; nil if no request waits for that
	doneEntries []string         // IDs of ledger entries that are not needed any more
	removeSoon  bool             // one of them holds the output of a program
	hasSpares   bool             // see startSpareShells
	closed      bool

	connections []*sessionConnection // the first one has transport; empty before the first session

	bus bus
}

var (
	_ conn.Host   = (*Host)(nil)
	_ conn.Fencer = (*Host)(nil)
)

// Open checks c and returns the host without connecting. If the host does not
// answer, its methods return conn.ErrUnreachable. The caller must close it.
func Open(c Config) (*Host, error) {
	c, err := c.withDefaults()
	if err != nil {
		return nil, fmt.Errorf("host %s: %w", c.Name, err)
	}
	hops, err := c.resolveHops()
	if err != nil {
		return nil, fmt.Errorf("host %s: %w", c.Name, err)
	}
	h := &Host{config: c, addr: c.addr(), target: hops[len(hops)-1], shellSlots: make(chan struct{}, maxShells)}
	h.epoch.Store(c.Epoch)
	h.straight = len(hops) == 1 && hops[0].proxyCommand == ""
	if c.Transport == "openssh" {
		h.newTransport = func() transport { return newOpenSSH(c, hops) }
	} else {
		h.addr = h.target.addr()
		h.newTransport = func() transport { return newNative(c, hops) }
	}
	h.transport = h.newTransport()
	return h, nil
}

// Connect makes the connection, and so checks the host key, the login and the
// privileges. It changes nothing.
func (h *Host) Connect(ctx context.Context) error {
	_, err := h.runReadOnly(ctx, ":", 0)
	return err
}

// Name is the host's name in the inventory.
func (h *Host) Name() string { return h.config.Name }

// Addr is the host:port by which the host's key is known.
func (h *Host) Addr() string { return h.addr }

// Straight reports whether no jump host and no ProxyCommand leads to the host, so that its address
// means the same host from here.
func (h *Host) Straight() bool { return h.straight }

// Dial connects to an address as seen from the host.
func (h *Host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	c, err := h.transport.dial(ctx, addr)
	return c, h.wrapError("dial", "", err)
}

// Close ends the connection. Changes that are in progress continue on the host.
func (h *Host) Close() error {
	h.mu.Lock()
	idle, doneEntries, connections := h.idleShells, h.doneEntries, h.connections
	h.idleShells, h.doneEntries, h.closed = nil, nil, true
	h.discardLateShells()
	h.mu.Unlock()
	h.awaitPrompts()
	h.bus.Close()
	if len(idle) > 0 && len(doneEntries) > 0 {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		// Entries that stay in the ledger are small, and removed by the next boot.
		_, _ = idle[0].run(ctx, ":", doneEntries, nil, 0)
	}
	for _, s := range idle {
		s.close()
	}
	for i, c := range connections {
		if i > 0 { // the first one is closed below
			_ = c.transport.close() // an error changes nothing, as for the shells
		}
	}
	return h.transport.close()
}

// runReadOnly runs a script that changes nothing. If the connection is lost, it
// connects and runs the script a second time.
func (h *Host) runReadOnly(ctx context.Context, script string, limit int) (answer, error) {
	for attempt := 0; ; attempt++ {
		a, err := h.runScript(ctx, script, nil, limit)
		if attempt > 0 || !isConnectionLost(err) {
			return a, asUnreachable(err)
		}
	}
}

func isConnectionLost(err error) bool { return errors.As(err, new(*connectionLostError)) }

// asUnreachable turns a lost connection into conn.ErrUnreachable, for an operation
// that changed nothing on the host.
func asUnreachable(err error) error {
	if isConnectionLost(err) {
		return fmt.Errorf("%w: %w", conn.ErrUnreachable, err)
	}
	return err
}

// runScript runs a script in a shell that nothing else uses meanwhile, and returns
// at most limit bytes of its output. A *connectionLostError means that no answer
// came: the script may have run.
func (h *Host) runScript(ctx context.Context, script string, p *payload, limit int) (answer, error) {
	return h.runScriptInto(ctx, script, p, limit, nil)
}

// runScriptInto is runScript that writes the output to stdout instead, unless that is nil.
func (h *Host) runScriptInto(ctx context.Context, script string, p *payload, limit int, stdout io.Writer) (answer, error) {
	if err := ctx.Err(); err != nil {
		return answer{}, err
	}
	select {
	case h.shellSlots <- struct{}{}:
		defer func() { <-h.shellSlots }()
	case <-ctx.Done():
		return answer{}, ctx.Err()
	}
	s, err := h.takeShell(ctx)
	if err != nil {
		return answer{}, err
	}
	doneEntries := h.takeDoneEntries()
	s.stdout.passAnswerTo(stdout)
	a, err := s.run(ctx, script, doneEntries, p, limit)
	s.stdout.passAnswerTo(nil)
	// After a failure, the shell would read the rest of the payload as its next script.
	isSpent := p != nil && (a.status != 0 || p.compress != nil)
	if err != nil || isSpent {
		s.close()
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case err != nil:
		h.doneEntries, h.removeSoon = append(h.doneEntries, doneEntries...), true
		if isConnectionLost(err) {
			h.closeUnusedShells()
		}
		return a, err
	case isSpent || h.closed:
		s.close()
	default:
		h.returnShell(s)
	}
	return a, nil
}

// takeDoneEntries returns the ledger entries that the next request is to remove.
// Removing them starts a process on the host, so there are none until there are
// eight, or one holds the output of a program.
func (h *Host) takeDoneEntries() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.doneEntries) < 8 && !h.removeSoon {
		return nil
	}
	n := min(len(h.doneEntries), 64)
	doneEntries := h.doneEntries[:n:n]
	h.doneEntries, h.removeSoon = h.doneEntries[n:], len(h.doneEntries) > n && h.removeSoon
	return doneEntries
}
