package ssh

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// openSSH is the transport that uses the system's ssh program, for logins that
// require its full configuration, ProxyCommand, Kerberos or hardware keys. One master
// process holds the connection; the others use it through a socket in a private
// directory. A master that the operator has opened comes first; see openssh_borrowed.go.
type openSSH struct {
	config     Config
	knownHosts []string // the files for the host and its jump hosts
	target     hop
	attempts   *attempts

	life context.Context // ends at close, which must not wait for a login to a lost host
	end  context.CancelFunc

	connectToken chan struct{} // holds one token: the right to connect
	mu           sync.Mutex
	dir          string // private; empty before the first connection
	removeDir    func() error
	master       *exec.Cmd // nil if there is none
	masterEnded  chan struct{}
	masterLog    *lockedBuffer   // the end of the master's stderr
	borrowed     *borrowedMaster // nil unless it is used in place of master
	closed       bool
}

func newOpenSSH(c Config, hops []hop) *openSSH {
	o := &openSSH{config: c, target: hops[len(hops)-1], attempts: newAttempts(c.Shared, hops), connectToken: make(chan struct{}, 1)}
	for _, h := range slices.Backward(hops) {
		o.knownHosts = append(o.knownHosts, h.knownHosts...)
	}
	o.life, o.end = context.WithCancel(context.Background())
	o.connectToken <- struct{}{}
	return o
}

// lastingCommand returns a program that goes on when the user interrupts etcdplay at a
// terminal, or when that terminal is closed, because the run goes on too.
func lastingCommand(program string, args ...string) *exec.Cmd {
	cmd := exec.Command("/bin/sh", append([]string{"-c", `trap "" INT HUP; exec "$@"`, "sh", program}, args...)...)
	if _, err := exec.LookPath(program); err != nil {
		cmd.Err = err // Start returns it
	}
	return cmd
}

// ensureMaster starts the master, unless it is running.
func (o *openSSH) ensureMaster(ctx context.Context) error {
	select {
	case <-o.connectToken:
		defer func() { o.connectToken <- struct{}{} }()
	case <-ctx.Done():
		return ctx.Err()
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return net.ErrClosed
	}
	if o.keepsBorrowed() {
		return nil
	}
	if o.master != nil {
		select {
		case <-o.masterEnded:
			o.master = nil
		default:
			return nil
		}
	}
	if o.dir == "" {
		dir, remove, err := makePrivateDir()
		if err != nil {
			return err
		}
		o.dir = dir
		o.removeDir = remove
	}
	if err := os.WriteFile(filepath.Join(o.dir, "config"), []byte(o.clientConfig()), 0o600); err != nil {
		return err
	}
	return o.attempts.make(ctx, func() error { return o.connect(ctx) })
}

func (o *openSSH) startMaster(ctx context.Context) error {
	said := new(lockedBuffer)
	cmd := lastingCommand("ssh", o.masterArgs()...)
	cmd.Stderr = said
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start the system's ssh: %w", err)
	}
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait() // the reason is in its log
		close(ended)
	}()
	o.master, o.masterEnded, o.masterLog = cmd, ended, said
	return o.waitForMaster(ctx)
}

var errSSHTimeout = fmt.Errorf("%w: the system's ssh timed out", conn.ErrUnreachable)

func (o *openSSH) loginTimeout() time.Duration { return o.config.ConnectTimeout + 5*time.Second }

// waitForMaster waits until the master has connected, which it shows by its socket.
func (o *openSSH) waitForMaster(ctx context.Context) error {
	limit := time.After(o.loginTimeout())
	for {
		if _, err := os.Stat(filepath.Join(o.dir, "master")); err == nil {
			if err := o.checkShownKey(o.masterLog.String()); err != nil {
				o.stopMaster()
				return err
			}
			return nil
		}
		select {
		case <-o.masterEnded:
			o.master = nil
			return masterError(fileToAddTo(o.knownHosts), o.masterLog.String())
		case <-ctx.Done():
			o.stopMaster()
			return ctx.Err()
		case <-o.life.Done():
			o.stopMaster()
			return net.ErrClosed
		case <-limit:
			o.stopMaster()
			return errSSHTimeout
		case <-time.After(5 * time.Millisecond):
		}
	}
}

// checkShownKey records the address and the host key in the log of ssh. It refuses the key if an
// earlier process of the run recorded another one.
func (o *openSSH) checkShownKey(log string) error {
	if peer := peerPattern.FindStringSubmatch(log); peer != nil {
		o.config.Shared.peers.Store(net.JoinHostPort(peer[1], peer[3]), net.JoinHostPort(peer[2], peer[3]))
	}
	keys := shownKeyPattern.FindAllStringSubmatch(log, -1)
	if len(keys) == 0 {
		return nil
	}
	addr, last := o.config.addr(), keys[len(keys)-1]
	if err := o.config.Shared.checkExpected(addr, last[1], last[2]); err != nil {
		return err
	}
	o.config.Shared.noteHostKey(addr, last[1], last[2])
	return nil
}

func (o *openSSH) startCommand(ctx context.Context, line string) (*remoteProcess, error) {
	return o.startSSH(ctx, nil, line)
}

// startSSH starts an ssh process that uses the connection of the master.
func (o *openSSH) startSSH(ctx context.Context, more []string, line ...string) (*remoteProcess, error) {
	if err := o.ensureMaster(ctx); err != nil {
		return nil, err
	}
	args, use := o.chooseMaster()
	cmd := lastingCommand("ssh", slices.Concat(args, more, []string{"--", o.config.Address}, line)...)
	// The client of a master catches those signals even if they are ignored. It needs no terminal.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	// os.Pipe, so that Wait does not close what is still being read.
	out, outW, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	stderr, errW, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, out.Close(), outW.Close())
	}
	cmd.Stdout, cmd.Stderr = outW, errW
	err = cmd.Start()
	outW.Close()
	errW.Close()
	if err != nil {
		out.Close()
		stderr.Close()
		return nil, fmt.Errorf("start the system's ssh: %w", err)
	}
	go func() { _ = cmd.Wait() }() // its streams show how it ended
	end := func() error {
		in.Close()
		_ = cmd.Process.Kill() // it may have ended by itself
		out.Close()
		return stderr.Close()
	}
	stop := context.AfterFunc(use, func() { _ = end() }) // an error means that it is closed already
	return &remoteProcess{stdin: in, stdout: out, stderr: stderr, close: func() error {
		stop()
		return end()
	}}, nil
}

// chooseMaster returns the options with which ssh uses the current master, and a context that ends with that use.
func (o *openSSH) chooseMaster() ([]string, context.Context) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.borrowed != nil {
		return o.borrowed.options, o.borrowed.use
	}
	return clientOptions(filepath.Join(o.dir, "master")), o.life
}

// ownLog returns the log of etcdplay's own master; nil if the operator's master is used.
func (o *openSSH) ownLog() *lockedBuffer {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.borrowed != nil {
		return nil
	}
	return o.masterLog
}

func (o *openSSH) dial(ctx context.Context, addr string) (net.Conn, error) {
	s, err := o.startSSH(ctx, []string{"-o", "LogLevel=DEBUG1", "-W", addr})
	if err != nil {
		return nil, err
	}
	p := &pipeConn{remoteProcess: s, addr: addr}
	refusal, err := p.waitForRefusal(ctx)
	if err != nil {
		p.Close()
		return nil, err
	}
	if refusal != "" {
		p.Close()
		log := o.ownLog()
		if log == nil {
			return nil, explainBorrowedRefusal(addr)
		}
		switch reason := awaitOpenFailure(ctx, log, addr); {
		case strings.HasPrefix(reason, "administratively prohibited"):
			return nil, fmt.Errorf("%s: %w: %s", addr, conn.ErrNoForwarding, reason)
		case reason == "connect failed: Connection refused":
			refusal = "connection refused"
		case reason == "" && strings.Contains(refusal, "refused by peer"): // which must not count as the port's answer
			return nil, fmt.Errorf("%s: %w, or cannot connect there; ssh has not logged the reason", addr, conn.ErrNoForwarding)
		}
		return nil, fmt.Errorf("dial %s: %s", addr, refusal)
	}
	return newDeadlineConn(p), nil
}

// awaitOpenFailure returns sshd's reason for the last failed connection to addr, or "". Only the master learns that
// reason, and its log may arrive a moment after the failure.
func awaitOpenFailure(ctx context.Context, log *lockedBuffer, addr string) string {
	ctx, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	for {
		reason, isLatest := findOpenFailure(log.String(), addr)
		if isLatest || pause(ctx, 5*time.Millisecond, nil) != nil {
			return reason
		}
	}
}

// stopMaster kills the master, if there is one.
func (o *openSSH) stopMaster() {
	if o.master != nil {
		_ = o.master.Process.Kill() // it may have ended by itself
		<-o.masterEnded
		o.master = nil
		_ = os.Remove(filepath.Join(o.dir, "master"))
	}
}

func (o *openSSH) close() error {
	o.end()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed = true
	o.stopMaster()
	if o.dir == "" {
		return nil
	}
	return o.removeDir()
}

// lockedBuffer keeps the last 16 KiB or less of what is written to it.
type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.b.Len() > 16<<10 {
		l.b.Next(l.b.Len() - 8<<10)
	}
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// pipeConn is a connection through the stdin and stdout of an ssh -W.
type pipeConn struct {
	*remoteProcess
	addr string
}

// waitForRefusal waits until ssh has connected or could not, and returns why it could
// not. A connected ssh says so among its debug messages; one that never does counts as
// connected after 5 s.
func (p *pipeConn) waitForRefusal(ctx context.Context) (string, error) {
	ch := make(chan string, 2)
	go func() {
		var errs []string
		for lines := bufio.NewScanner(p.stderr); lines.Scan(); { // to the end, so that ssh can go on
			switch line := strings.TrimSpace(lines.Text()); {
			case strings.Contains(line, "master session id: "):
				ch <- ""
			case !strings.HasPrefix(line, "debug1: ") && !strings.HasPrefix(line, "OpenSSH_") && len(errs) < 10:
				errs = append(errs, line)
			}
		}
		select {
		case ch <- cmp.Or(strings.Join(errs, " "), "the connection was refused"):
		default:
		}
	}()
	select {
	case refusal := <-ch:
		return refusal, nil
	case <-ctx.Done():
		return "", ctx.Err()
	case <-time.After(5 * time.Second):
		return "", nil
	}
}

func (p *pipeConn) Read(b []byte) (int, error)         { return p.stdout.Read(b) }
func (p *pipeConn) Write(b []byte) (int, error)        { return p.stdin.Write(b) }
func (p *pipeConn) Close() error                       { return p.remoteProcess.close() }
func (p *pipeConn) LocalAddr() net.Addr                { return pipeAddr("ssh") }
func (p *pipeConn) RemoteAddr() net.Addr               { return pipeAddr(p.addr) }
func (p *pipeConn) SetDeadline(t time.Time) error      { return errors.ErrUnsupported }
func (p *pipeConn) SetReadDeadline(t time.Time) error  { return errors.ErrUnsupported }
func (p *pipeConn) SetWriteDeadline(t time.Time) error { return errors.ErrUnsupported }

type pipeAddr string

func (a pipeAddr) Network() string { return "tcp" }
func (a pipeAddr) String() string  { return string(a) }
