// Package sandbox creates hosts for trying out playbooks, from folders and genuine
// processes on this machine. It needs no privileges: hosts have loopback addresses, a
// supervisor takes the place of systemd, and etcd runs from etcdplay's own binary. It
// must not know playbooks, nor what they do to the hosts.
//
// The files of a host are below its root directory, and its programs are looked up
// there first. But a program that runs on the host sees the whole machine: only its
// working directory and SANDBOX_ROOT say where the root of the host is.
//
// Begin with Up, which creates a sandbox, and Dial, which connects to one of its hosts.
package sandbox

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/supervisor"
)

// Sandbox is a folder with hosts.
type Sandbox struct {
	Dir  string // absolute
	meta meta
}

// Host describes one host of a sandbox as it was created.
type Host struct {
	Name       string
	Address    string
	ClientPort int
	PeerPort   int
	Spare      bool // it was created without a member; playbooks may have changed that
	Secure     bool `json:",omitempty"` // its URLs are https
	PlainPeers bool `json:",omitempty"` // with Secure: the URL for peers is http all the same
	OpenHTTP   bool `json:",omitempty"` // with Secure: it listens for clients with http too
	// Member is the name of the member in etcd; "" means that of the host.
	Member string `json:",omitempty"`

	// Etcd is the path of the etcd that the host began with, and Version its version. The path
	// has {version} in that place if the same path can have others. Both are "" for the built-in
	// etcd.
	Etcd    string `json:",omitempty"`
	Version string `json:",omitempty"`
}

// ClientURL is the URL at which a member on the host serves clients.
func (h Host) ClientURL() string { return h.url(h.ClientPort) }

// listenClientURLs are the URLs on which it listens for them.
func (h Host) listenClientURLs() []string {
	urls := []string{h.ClientURL()}
	if h.OpenHTTP {
		h.Secure = false
		urls = append(urls, h.ClientURL())
	}
	return urls
}

// PeerURL is the URL at which a member on the host serves its peers.
func (h Host) PeerURL() string {
	h.Secure = h.Secure && !h.PlainPeers
	return h.url(h.PeerPort)
}

// MemberName returns the name of the host's member in etcd.
func (h Host) MemberName() string { return cmp.Or(h.Member, h.Name) }

func (h Host) scheme() string {
	if h.Secure {
		return "https"
	}
	return "http"
}

func (h Host) url(port int) string {
	return h.scheme() + "://" + net.JoinHostPort(h.Address, strconv.Itoa(port))
}

// Status is the state of one host.
type Status struct {
	Host
	On   bool
	Unit conn.Unit // of etcd; empty if the host is off, or lacks it
}

const (
	metaFile    = "sandbox.json"
	metaVersion = 1
)

// meta is the content of the file that describes a sandbox.
type meta struct {
	Version int
	Cluster string
	Token   string
	Claim   string  // path of the file that claims the addresses
	API     int     `json:",omitempty"` // zero means 3
	Debian  bool    `json:",omitempty"`
	TLS     bool    `json:",omitempty"`
	Auth    bool    `json:",omitempty"`
	Layout  *Layout `json:",omitempty"`
	Hosts   []Host
	Quota   int64 `json:",omitempty"` // of members; zero means etcd's default
	// Settings are in the inventory, by host.
	Settings map[string]map[string]string `json:",omitempty"`
}

func (m meta) write(dir string) error {
	text, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, metaFile), append(text, '\n'), 0o600)
}

// ErrNone says that a folder does not contain a sandbox.
var ErrNone = errors.New("there is no sandbox")

// Open opens the sandbox in dir, whether or not it is running. If dir contains none, the
// error wraps ErrNone.
func Open(dir string) (*Sandbox, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(filepath.Join(dir, metaFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w in %s", ErrNone, dir)
	}
	if err != nil {
		return nil, err
	}
	s := &Sandbox{Dir: dir}
	if err := json.Unmarshal(text, &s.meta); err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(dir, metaFile), err)
	}
	if s.meta.Version != metaVersion {
		return nil, fmt.Errorf("the sandbox in %s was created by another version of etcdplay", dir)
	}
	return s, nil
}

// sandboxesDir returns the folder of the sandboxes that have a name instead of a path.
func sandboxesDir() (string, error) {
	if state := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(state) {
		return filepath.Join(state, "etcdplay", "sandboxes"), nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", err
	}
	return filepath.Join(home, ".local", "state", "etcdplay", "sandboxes"), nil
}

// DefaultDir is the folder of the sandbox called name, below
// $XDG_STATE_HOME/etcdplay; an empty name means "demo".
func DefaultDir(name string) (string, error) {
	name = cmp.Or(name, "demo")
	if !plainName.MatchString(name) {
		return "", fmt.Errorf("%q cannot be the name of a sandbox", name)
	}
	dir, err := sandboxesDir()
	return filepath.Join(dir, name), err
}

// Find opens all sandboxes in the default folder, sorted by name.
func Find() ([]*Sandbox, error) {
	dir, err := sandboxesDir()
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var found []*Sandbox
	for _, e := range entries {
		s, err := Open(filepath.Join(dir, e.Name()))
		if errors.Is(err, ErrNone) {
			continue
		}
		if err != nil {
			return nil, err
		}
		found = append(found, s)
	}
	return found, nil
}

// Name is the last part of the sandbox's folder.
func (s *Sandbox) Name() string { return filepath.Base(s.Dir) }

// Inventory is the path of the inventory file.
func (s *Sandbox) Inventory() string { return filepath.Join(s.Dir, "inventory.hcl") }

// Hosts are the hosts, members first.
func (s *Sandbox) Hosts() []Host { return s.meta.Hosts }

// members returns the hosts that were created with a member.
func (s *Sandbox) members() []Host {
	return slices.DeleteFunc(slices.Clone(s.meta.Hosts), func(h Host) bool { return h.Spare })
}

// API is the version of etcd's API that the sandbox is for, 2 or 3.
func (s *Sandbox) API() int { return cmp.Or(s.meta.API, 3) }

// Program is a copy of etcdplay that stays as long as the sandbox, whatever becomes of the original.
func (s *Sandbox) Program() string { return filepath.Join(s.Dir, "bin", "etcdplay") }

// Host opens a connection to a host, as Dial does.
func (s *Sandbox) Host(ctx context.Context, name string) (conn.Host, error) {
	return Dial(ctx, s.Dir, name)
}

// Running reports whether the supervisor of the sandbox runs.
func (s *Sandbox) Running(ctx context.Context) bool {
	_, err := supervisor.Call(ctx, s.Dir, supervisor.Request{Op: supervisor.Ping})
	return err == nil
}

// Start starts the supervisor, and with it all hosts except those that were switched
// off. It returns when the hosts can be reached; the units that they start at boot may
// take longer. If the supervisor runs already, nothing changes.
func (s *Sandbox) Start(ctx context.Context) error {
	if s.Running(ctx) {
		return nil
	}
	log, err := os.OpenFile(filepath.Join(s.Dir, supervisor.LogFile), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	// A separate session, so that neither signals of the terminal nor the end of this process reach it.
	cmd := exec.Command(s.Program(), "sandbox", "supervise", s.Dir)
	cmd.Dir, cmd.Stdout, cmd.Stderr = "/", log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			if s.Running(ctx) {
				return nil
			}
		case err := <-ended:
			if s.Running(ctx) { // another process has started one at the same time
				return nil
			}
			return fmt.Errorf("the supervisor of the sandbox exited: %v\n%s", err, s.logTail())
		case <-ctx.Done():
			// It may not listen yet. Then nobody else could end it, and it would write into a folder that
			// is being removed.
			_ = cmd.Process.Signal(syscall.SIGTERM) // fails only if it has ended
			<-ended
			return context.Cause(ctx)
		}
	}
}

// logTail returns the last lines of the supervisor's log.
func (s *Sandbox) logTail() string {
	text, err := os.ReadFile(filepath.Join(s.Dir, supervisor.LogFile))
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return strings.Join(lines[max(0, len(lines)-10):], "\n")
}

// List returns the state of each host. Without a running supervisor all are off.
func (s *Sandbox) List(ctx context.Context) ([]Status, error) {
	reply, err := supervisor.Call(ctx, s.Dir, supervisor.Request{Op: supervisor.List})
	if err != nil && !errors.Is(err, conn.ErrUnreachable) {
		return nil, err
	}
	on := map[string]bool{}
	for _, h := range reply.Hosts {
		on[h.Name] = h.On
	}
	list := make([]Status, 0, len(s.meta.Hosts))
	for _, h := range s.meta.Hosts {
		st := Status{Host: h, On: on[h.Name]}
		if st.On {
			r, err := s.callHost(ctx, h.Name, supervisor.Request{Op: supervisor.Unit, Unit: s.Unit()})
			switch {
			case err == nil:
				st.Unit = *r.Unit
			case !errors.Is(err, conn.ErrNoUnit): // a spare may get the unit with its member
				return nil, err
			}
		}
		list = append(list, st)
	}
	return list, nil
}

func (s *Sandbox) callHost(ctx context.Context, name string, req supervisor.Request) (supervisor.Reply, error) {
	req.Host = name
	return supervisor.Call(ctx, s.Dir, req)
}

// Kill sends SIGKILL to the member on the host. Its unit then restarts it.
func (s *Sandbox) Kill(ctx context.Context, name string) error {
	_, err := s.callHost(ctx, name, supervisor.Request{Op: supervisor.Kill, Unit: s.Unit()})
	return err
}

// Wreck kills the member on the host and damages its data, so that it cannot start
// again. If it ran, it has tried that once when Wreck returns, and its log says why not.
func (s *Sandbox) Wreck(ctx context.Context, name string) error {
	before, err := s.callHost(ctx, name, supervisor.Request{Op: supervisor.Unit, Unit: s.Unit()})
	if err != nil {
		return err
	}
	if _, err := s.callHost(ctx, name, supervisor.Request{Op: supervisor.Wreck, Unit: s.Unit(), Path: s.DataDir()}); err != nil {
		return err
	}
	if before.Unit.ActiveState == "active" {
		// This fails, as it should.
		_, _ = s.callHost(ctx, name, supervisor.Request{Op: supervisor.Restart, Unit: s.Unit(), Wait: true})
	}
	return nil
}

// StopHost switches the host off: all its processes are killed, and it cannot be
// reached. It stays off when the supervisor is restarted.
func (s *Sandbox) StopHost(ctx context.Context, name string) error {
	_, err := s.callHost(ctx, name, supervisor.Request{Op: supervisor.PowerOff})
	return err
}

// StartHost boots a host that was switched off.
func (s *Sandbox) StartHost(ctx context.Context, name string) error {
	_, err := s.callHost(ctx, name, supervisor.Request{Op: supervisor.PowerOn})
	return err
}

// Down stops everything and, unless keep is set, removes the folder. It is no error if
// the folder was removed before.
func (s *Sandbox) Down(ctx context.Context, keep bool) error {
	_, err := supervisor.Call(ctx, s.Dir, supervisor.Request{Op: supervisor.Shutdown})
	if err != nil && !errors.Is(err, conn.ErrUnreachable) {
		return err
	}
	free, err := supervisor.Wait(ctx, s.Dir)
	switch {
	case err == nil:
		defer free()
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	if keep {
		return nil
	}
	if s.meta.Claim != "" {
		if err := os.Remove(s.meta.Claim); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		// The folder of the claims is removed with the last claim.
		if err := unix.Rmdir(filepath.Dir(s.meta.Claim)); err != nil && !errors.Is(err, fs.ErrExist) && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return os.RemoveAll(s.Dir)
}
