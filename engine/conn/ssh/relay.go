package ssh

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// Relay is a process on a host that makes TCP connections there. All of them share one session, so sudo is asked once.
// The relay ends with the connection to the host.
type Relay struct {
	host   *Host
	client *ssh.Client
	ended  chan struct{}
}

// StartRelay starts a program that reads one byte, and then is an SSH server on its stdin and stdout. ctx limits only
// the start.
func (h *Host) StartRelay(ctx context.Context, argv []string) (*Relay, error) {
	if err := checkWords(argv); err != nil {
		return nil, err
	}
	script := "export PATH=" + programPath + ` LC_ALL=C; cd /; printf '\n%s relay\n' "$READY"; exec ` + quote(argv...)
	s, err := h.openShellWith(ctx, script)
	if err != nil {
		return nil, asUnreachable(err)
	}
	out, in := io.Pipe()
	s.stdout.passRestTo(in) // in time: the program sends nothing before it has read the byte
	stdio := &pipeConn{addr: h.addr, remoteProcess: &remoteProcess{
		stdin: s.process.stdin, stdout: bufio.NewReaderSize(out, 32<<10),
		close: func() error {
			s.close()
			return out.Close()
		},
	}}
	defer context.AfterFunc(ctx, func() { stdio.Close() })()
	_, _ = stdio.Write([]byte{'\n'}) // the handshake fails too
	// The session is inside a connection whose host key was checked. The relay's own key is made up at each start.
	c, channels, requests, err := ssh.NewClientConn(stdio, h.addr, &ssh.ClientConfig{HostKeyCallback: ssh.InsecureIgnoreHostKey()})
	if err != nil {
		said := strings.TrimSpace(string(s.stderr.received()))
		return nil, fmt.Errorf("the process has not answered: %s", cmp.Or(prose.LastLine(said), err.Error()))
	}
	r := &Relay{host: h, client: ssh.NewClient(c, channels, requests), ended: make(chan struct{})}
	go func() {
		_ = r.client.Wait() // the connections that used it return the error
		close(r.ended)
	}()
	return r, nil
}

// Dial is like Host.Dial. If the relay has ended, the error wraps conn.ErrNoForwarding.
func (r *Relay) Dial(ctx context.Context, addr string) (net.Conn, error) {
	c, err := callWhileConnected(ctx, r.ended, func() (net.Conn, error) { return r.client.DialContext(ctx, "tcp", addr) })
	refused, isRefused := errors.AsType[*ssh.OpenChannelError](err)
	switch {
	case err == nil:
		return newDeadlineConn(c), nil
	case isRefused:
		err = connectError(refused)
	case ctx.Err() == nil:
		err = fmt.Errorf("%w, and the relay there has ended", conn.ErrNoForwarding)
	}
	return nil, r.host.wrapError("dial", "", fmt.Errorf("%s: %w", addr, err))
}

// Close ends the relay and its connections.
func (r *Relay) Close() error { return r.client.Close() }

// connectError returns the error of the host's connect, such as "connection refused".
func connectError(refused *ssh.OpenChannelError) error {
	return &net.OpError{Op: "dial", Net: "tcp", Err: errors.New(strings.ToLower(refused.Message))}
}
