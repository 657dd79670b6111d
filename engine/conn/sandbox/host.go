package sandbox

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/internal/files"
	"github.com/etcdplay/etcdplay/engine/conn/internal/leasefile"
	"github.com/etcdplay/etcdplay/engine/conn/internal/program"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/supervisor"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// host is the connection to one host of a sandbox. It keeps nothing open: each
// operation first asks the supervisor whether the host is switched on.
type host struct {
	dir  string // of the sandbox
	name string
	root *files.Root
}

// Dial opens the host called name of the sandbox in dir. A sandbox without
// supervisor, or a host that is switched off, is an error wrapping
// conn.ErrUnreachable. The host needs no closing.
func Dial(ctx context.Context, dir, name string) (conn.Host, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	h := &host{dir: dir, name: name}
	if err := h.checkOn(ctx); err != nil {
		return nil, err
	}
	if h.root, err = files.Open(filepath.Join(dir, supervisor.HostsDir, name)); err != nil {
		return nil, err
	}
	h.root.OwnOnly = true
	return h, nil
}

func (h *host) Name() string { return h.name }

// call sends a request about this host to the supervisor.
func (h *host) call(ctx context.Context, req supervisor.Request) (supervisor.Reply, error) {
	req.Host = h.name
	reply, err := supervisor.Call(ctx, h.dir, req)
	if err != nil {
		return reply, fmt.Errorf("host %s: %w", h.name, err)
	}
	return reply, nil
}

// do is call for a request whose reply has nothing but success.
func (h *host) do(ctx context.Context, req supervisor.Request) error {
	_, err := h.call(ctx, req)
	return err
}

// checkOn returns an error if the host is switched off.
func (h *host) checkOn(ctx context.Context) error {
	return h.do(ctx, supervisor.Request{Op: supervisor.Up})
}

func (h *host) ReadFile(ctx context.Context, path string) ([]byte, error) {
	reply, err := h.call(ctx, supervisor.Request{Op: supervisor.Up})
	if err != nil {
		return nil, err
	}
	if path == conn.BootIDFile && reply.Boot != "" {
		return []byte(reply.Boot + "\n"), nil
	}
	return h.root.ReadFile(ctx, path, conn.MaxFile)
}

func (h *host) Stat(ctx context.Context, path string) (conn.Info, error) {
	if err := h.checkOn(ctx); err != nil {
		return conn.Info{}, err
	}
	return h.root.Stat(ctx, path)
}

func (h *host) ReadDir(ctx context.Context, path string) ([]conn.Info, error) {
	if err := h.checkOn(ctx); err != nil {
		return nil, err
	}
	return h.root.ReadDir(ctx, path)
}

func (h *host) FreeBytes(ctx context.Context, path string) (uint64, error) {
	if err := h.checkOn(ctx); err != nil {
		return 0, err
	}
	if free, known, err := supervisor.FreeBytes(h.dir, h.name, path); known || err != nil {
		return free, err
	}
	return h.root.FreeBytes(ctx, path)
}

func (h *host) WriteFile(ctx context.Context, path string, f conn.File) error {
	if err := h.checkOn(ctx); err != nil {
		return err
	}
	return h.root.WriteFile(ctx, path, f)
}

func (h *host) Mkdir(ctx context.Context, path string, a conn.Attr) error {
	if err := h.checkOn(ctx); err != nil {
		return err
	}
	return h.root.Mkdir(ctx, path, a)
}

func (h *host) SetAttr(ctx context.Context, path string, a conn.Attr, recursive bool) error {
	if err := h.checkOn(ctx); err != nil {
		return err
	}
	return h.root.SetAttr(ctx, path, a, recursive)
}

func (h *host) Rename(ctx context.Context, from, to string) error {
	if err := h.checkOn(ctx); err != nil {
		return err
	}
	return h.root.Rename(ctx, from, to)
}

func (h *host) Remove(ctx context.Context, path string, recursive bool) error {
	if err := h.checkOn(ctx); err != nil {
		return err
	}
	return h.root.Remove(ctx, path, recursive)
}

// Query is Run: a sandbox cannot keep a program from making changes.
func (h *host) Query(ctx context.Context, c conn.Command) (conn.Result, error) { return h.Run(ctx, c) }

func (h *host) Run(ctx context.Context, c conn.Command) (conn.Result, error) {
	if len(c.Argv) == 0 {
		return conn.Result{}, fmt.Errorf("host %s: the command is empty", h.name)
	}
	if boot, reboots := c.EndsBoot(); reboots {
		return conn.Result{}, h.do(ctx, supervisor.Request{Op: supervisor.Reboot, Boot: boot})
	}
	wire := supervisor.Command{Env: map[string][]byte{}, Dir: c.Dir, Stdin: c.Stdin}
	wire.Argv = lists.Map(c.Argv, func(a string) []byte { return []byte(a) })
	for k, v := range c.Env {
		wire.Env[k] = []byte(v)
	}
	var soFar conn.Result
	stopFollowing := func() {}
	if c.Progress != nil {
		wire.SoFar = filepath.Join(h.dir, "output-"+rand.Text())
		stopFollowing = program.Repeat(ctx, func(context.Context) {
			var now conn.Result
			if text, err := os.ReadFile(wire.SoFar); err == nil && json.Unmarshal(text, &now) == nil { // else it is being written
				soFar = now
				c.Progress(now.Stdout, now.Stderr)
			}
		})
	}
	reply, err := h.call(ctx, supervisor.Request{Op: supervisor.Run, Command: &wire})
	stopFollowing()
	if err != nil {
		return soFar, err
	}
	return *reply.Result, nil
}

// leasesDir is the subfolder of the sandbox with a folder for the lease of each host.
// It is outside of the hosts' own files, which only playbooks change.
const leasesDir = "leases"

// SwapLease keeps the lease on this machine, whose clock is also that of the host.
func (h *host) SwapLease(ctx context.Context, old, claim string) (conn.Lease, error) {
	if err := h.checkOn(ctx); err != nil {
		return conn.Lease{}, err
	}
	return leasefile.Swap(ctx, filepath.Join(h.dir, leasesDir, h.name), old, claim)
}

// ExchangeNotes keeps the run notes beside the lease.
func (h *host) ExchangeNotes(ctx context.Context, changes map[string]string) ([]string, error) {
	if err := h.checkOn(ctx); err != nil {
		return nil, err
	}
	return leasefile.ExchangeNotes(ctx, filepath.Join(h.dir, leasesDir, h.name, "notes"), changes)
}

// Dial connects from this process: the hosts of a sandbox share its network.
func (h *host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if err := h.checkOn(ctx); err != nil {
		return nil, err
	}
	var d net.Dialer
	return d.DialContext(ctx, "tcp", addr)
}

func (h *host) Unit(ctx context.Context, name string) (conn.Unit, error) {
	reply, err := h.call(ctx, supervisor.Request{Op: supervisor.Unit, Unit: name})
	if err != nil {
		return conn.Unit{}, err
	}
	return *reply.Unit, nil
}

func (h *host) Journal(ctx context.Context, q conn.JournalQuery) ([]conn.JournalEntry, error) {
	reply, err := h.call(ctx, supervisor.Request{Op: supervisor.Journal, Journal: &q})
	return reply.Journal, err
}

func (h *host) Units() conn.Units { return units{h} }

type units struct{ h *host }

func (u units) Start(ctx context.Context, unit string, wait bool) error {
	return u.h.do(ctx, supervisor.Request{Op: supervisor.Start, Unit: unit, Wait: wait})
}

func (u units) Stop(ctx context.Context, unit string) error {
	return u.h.do(ctx, supervisor.Request{Op: supervisor.Stop, Unit: unit})
}

func (u units) Restart(ctx context.Context, unit string, wait bool) error {
	return u.h.do(ctx, supervisor.Request{Op: supervisor.Restart, Unit: unit, Wait: wait})
}

func (u units) Reload(ctx context.Context) error {
	return u.h.do(ctx, supervisor.Request{Op: supervisor.Reload})
}

func (u units) Mask(ctx context.Context, unit string, runtime bool) error {
	return u.h.do(ctx, supervisor.Request{Op: supervisor.Mask, Unit: unit, Runtime: runtime})
}

func (u units) Unmask(ctx context.Context, unit string, runtime bool) error {
	return u.h.do(ctx, supervisor.Request{Op: supervisor.Unmask, Unit: unit, Runtime: runtime})
}

func (u units) Enable(ctx context.Context, unit string) error {
	return u.h.do(ctx, supervisor.Request{Op: supervisor.Enable, Unit: unit})
}

// Supervise runs the supervisor of the sandbox in dir, an absolute path, for `etcdplay
// sandbox supervise DIR`. It returns when ctx ends, when the sandbox is taken down, or
// when its folder is removed.
func Supervise(ctx context.Context, dir string) error { return supervisor.Supervise(ctx, dir) }
