package ssh

import (
	"context"
	"io"
	"net"
	"os"
	"sync/atomic"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"
)

// Quote is quote, for tests.
func Quote(words ...string) string { return quote(words...) }

// CheckKnownHosts compares what the file says here with what x/crypto makes of
// it, where both understand it and it has no markers.
func CheckKnownHosts(t *testing.T, file, addr string, key ssh.PublicKey) {
	t.Helper()
	ring := readKnownHosts([]string{file})
	theirs, err := knownhosts.New(file)
	if err != nil {
		return
	}
	for _, e := range ring.entries {
		if e.marker != "" {
			return
		}
	}
	ours := ring.checkKey(addr, []string{knownhosts.Normalize(addr)}, key)
	if other := theirs(addr, &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 22}, key); (ours == nil) != (other == nil) {
		t.Errorf("got %v, x/crypto says %v", ours, other)
	}
}

// Traffic counts what goes to a host.
type Traffic struct {
	Shells, Sent atomic.Int64 // sessions that were opened, and pieces that were sent by them
	Bytes        atomic.Int64 // of these pieces
}

// Watch counts what goes to h from now on.
func Watch(h *Host) *Traffic {
	w := &watched{transport: h.transport}
	h.transport = w
	return &w.Traffic
}

type watched struct {
	transport
	Traffic
}

func (w *watched) startCommand(ctx context.Context, line string) (*remoteProcess, error) {
	w.Shells.Add(1)
	s, err := w.transport.startCommand(ctx, line)
	if err == nil {
		s.stdin = &watchedIn{s.stdin, w}
	}
	return s, err
}

type watchedIn struct {
	io.WriteCloser
	w *watched
}

func (i *watchedIn) Write(p []byte) (int, error) {
	i.w.Sent.Add(1)
	i.w.Bytes.Add(int64(len(p)))
	return i.WriteCloser.Write(p)
}

// Turn is turn, for tests.
func Turn(ctx context.Context, h *Host) (release func(), err error) { return h.takeTurn(ctx) }

// InterruptMaster does to the system's ssh what Ctrl-C at a terminal does.
func InterruptMaster(h *Host) error {
	return h.transport.(*openSSH).master.Process.Signal(os.Interrupt)
}

// Script runs a script in a shell of the host, and returns what it prints.
func Script(ctx context.Context, h *Host, script string) (string, error) {
	a, err := h.runReadOnly(ctx, script, 256)
	return string(a.stdout), err
}

// StartSpareShells is startSpareShells, for tests.
func StartSpareShells(h *Host) { h.startSpareShells() }

// AcceptanceLasts is acceptanceLasts, for tests.
const AcceptanceLasts = acceptanceLasts
