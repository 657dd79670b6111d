//go:build linux

// Package supervisor takes the place of systemd, its journal and the power switch for
// all hosts of one sandbox. It is a process of its own, which keeps running when etcdplay
// ends; its children end with it. It must not know what a cluster is, nor which playbook
// is running.
//
// Begin with Request, which lists what the supervisor can do, and Supervise, which runs
// it. A machine is one host; a service is one unit on it.
package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// ErrRunning says that the supervisor of the sandbox is already running.
var ErrRunning = errors.New("a supervisor is already running")

// offDir has an empty file for each host that is switched off, so that it stays off when
// the supervisor is restarted.
const offDir = "off"

type supervisor struct {
	dir      string
	machines map[string]*machine
	names    []string // sorted, as os.ReadDir returns them
	quit     context.CancelFunc
}

// Supervise runs the hosts of the sandbox in dir, an absolute path, until ctx ends, a
// client requests Shutdown, or dir is removed. It then kills every process that it has
// started. The caller has to exit afterwards. Messages go to standard error.
func Supervise(ctx context.Context, dir string) error {
	lock, err := unix.Open(filepath.Join(dir, lockFile), unix.O_RDWR|unix.O_CREAT|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return &fs.PathError{Op: "open", Path: filepath.Join(dir, lockFile), Err: err}
	}
	// Never closed: the lock is released when this process ends, so another process that
	// gets it knows that this one has ended.
	if err := unix.Flock(lock, unix.LOCK_EX|unix.LOCK_NB); err != nil {
		unix.Close(lock)
		return fmt.Errorf("%w in %s", ErrRunning, dir)
	}
	// systemd's default for services. Nothing in this process depends on another umask.
	unix.Umask(0o022)
	resetIgnoredSignals()

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s := &supervisor{dir: dir, machines: map[string]*machine{}, quit: cancel}
	if err := s.findHosts(); err != nil {
		return err
	}
	listener, err := listen(dir)
	if err != nil {
		return err
	}
	defer listener.Close()

	for _, name := range s.names {
		if _, err := os.Stat(s.offMarkPath(name)); errors.Is(err, fs.ErrNotExist) {
			if err := s.machines[name].powerOn(); err != nil {
				log.Printf("%s: %v", name, err)
			}
		}
	}
	go s.serve(ctx, listener)
	log.Printf("supervisor %d of %s is up", os.Getpid(), dir)
	s.waitForEnd(ctx)
	listener.Close()
	for _, name := range s.names {
		s.machines[name].powerOff()
	}
	log.Printf("supervisor %d is down", os.Getpid())
	return nil
}

// resetIgnoredSignals ensures that child processes start without ignored signals, as
// under systemd. This process inherits some from nohup or from a shell's background job,
// and continues to ignore them itself.
func resetIgnoredSignals() {
	unheard := make(chan os.Signal, 1)
	for _, sig := range []os.Signal{unix.SIGHUP, unix.SIGINT, unix.SIGQUIT} {
		if signal.Ignored(sig) {
			signal.Notify(unheard, sig)
		}
	}
}

func (s *supervisor) findHosts() error {
	entries, err := os.ReadDir(filepath.Join(s.dir, HostsDir))
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !e.IsDir() {
			continue
		}
		m, err := newMachine(e.Name(), filepath.Join(s.dir, HostsDir, e.Name()))
		if err != nil {
			return err
		}
		s.machines[e.Name()] = m
		s.names = append(s.names, e.Name())
	}
	return nil
}

func (s *supervisor) offMarkPath(host string) string { return filepath.Join(s.dir, offDir, host) }

// listen creates the socket. It first removes the one that a killed supervisor left
// behind; the lock ensures that no other supervisor runs.
func listen(dir string) (net.Listener, error) {
	addr, free, err := openSocketAddress(dir)
	if err != nil {
		return nil, err
	}
	// The descriptor stays open, because the listener removes its socket by this address.
	if err := os.Remove(addr); err != nil && !errors.Is(err, fs.ErrNotExist) {
		free()
		return nil, err
	}
	l, err := net.Listen("unix", addr)
	if err != nil {
		free()
	}
	return l, err
}

// waitForEnd returns when ctx ends or the folder of the sandbox was removed by hand, since
// its processes must not outlive it.
func (s *supervisor) waitForEnd(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			if _, err := os.Stat(filepath.Join(s.dir, HostsDir)); errors.Is(err, fs.ErrNotExist) {
				log.Printf("%s was removed", s.dir)
				return
			}
		}
	}
}

func (s *supervisor) serve(ctx context.Context, l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return // the listener was closed
		}
		go s.answerConnection(ctx, c)
	}
}

// answerConnection answers the one request of a connection. If the client disconnects,
// the request is cancelled where that is possible.
func (s *supervisor) answerConnection(ctx context.Context, c net.Conn) {
	defer c.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var req Request
	if err := json.NewDecoder(c).Decode(&req); err != nil {
		return
	}
	go func() {
		// Clients send nothing more than the end of the line, so this ends when the client
		// disconnects.
		_, _ = io.Copy(io.Discard, c)
		cancel()
	}()
	reply, err := s.handleRequest(ctx, req)
	if err != nil {
		reply = errorReply(err)
	}
	// An error means that the client has disconnected and does not need the answer.
	_ = json.NewEncoder(c).Encode(reply)
	if req.Op == Shutdown {
		s.quit()
	}
}

func (s *supervisor) handleRequest(ctx context.Context, req Request) (Reply, error) {
	switch req.Op {
	case Ping:
		return Reply{PID: os.Getpid()}, nil
	case List:
		return s.listHosts(), nil
	case Shutdown:
		for _, name := range s.names {
			s.machines[name].powerOff()
		}
		return Reply{}, nil
	}
	m := s.machines[req.Host]
	if m == nil {
		return Reply{}, fmt.Errorf("%w: the sandbox has no host %q", conn.ErrUnreachable, req.Host)
	}
	switch req.Op {
	case PowerOn:
		if err := os.Remove(s.offMarkPath(req.Host)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return Reply{}, err
		}
		return Reply{}, m.powerOn()
	case PowerOff:
		if err := os.MkdirAll(filepath.Dir(s.offMarkPath(req.Host)), 0o700); err != nil {
			return Reply{}, err
		}
		if err := os.WriteFile(s.offMarkPath(req.Host), nil, 0o600); err != nil {
			return Reply{}, err
		}
		m.powerOff()
		return Reply{}, nil
	}
	return m.handleRequest(ctx, req)
}

func (s *supervisor) listHosts() Reply {
	var reply Reply
	for _, name := range s.names {
		reply.Hosts = append(reply.Hosts, s.machines[name].describeHost())
	}
	return reply
}
