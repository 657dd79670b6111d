// Package local is the connection to the machine that the engine itself runs on, with
// the rights of the user who runs it. It must not know what a playbook does with it.
//
// Begin reading with [Dial]. The operations on files are in package files, those on
// units in package systemd, both below internal.
package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"strings"

	"github.com/coreos/go-systemd/v22/dbus"
	"github.com/coreos/go-systemd/v22/util"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/internal/files"
	"github.com/etcdplay/etcdplay/engine/conn/internal/leasefile"
	"github.com/etcdplay/etcdplay/engine/conn/internal/program"
	"github.com/etcdplay/etcdplay/engine/conn/internal/systemd"
)

// host is this machine. Its methods for files are those of files.Root.
type host struct {
	*files.Root
	name string
	bus  systemd.Bus
}

// Dial returns this machine as the host called name. All operations run as the user who
// runs etcdplay. The host need not be closed.
func Dial(name string) (conn.Host, error) {
	root, err := files.Open("/")
	if err != nil {
		return nil, err
	}
	return &host{Root: root, name: name, bus: systemd.Bus{Dial: dialSystemd}}, nil
}

// errNoSystemd is the error of all methods for units if systemd is not PID 1.
var errNoSystemd = fmt.Errorf("%w: systemd is not running on this machine", conn.ErrUnsupported)

func dialSystemd(ctx context.Context) (*dbus.Conn, error) {
	if !util.IsRunningSystemd() {
		return nil, errNoSystemd
	}
	c, err := dbus.NewWithContext(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: connect to systemd: %w", conn.ErrUnreachable, err)
	}
	return c, nil
}

func (h *host) Name() string { return h.name }

func (h *host) ReadFile(ctx context.Context, path string) ([]byte, error) {
	return h.Root.ReadFile(ctx, path, conn.MaxFile)
}

// Query is Run: nothing here can keep a program from changing something.
func (h *host) Query(ctx context.Context, c conn.Command) (conn.Result, error) { return h.Run(ctx, c) }

func (h *host) Run(ctx context.Context, c conn.Command) (conn.Result, error) {
	if len(c.Argv) == 0 {
		return conn.Result{}, errors.New("the command is empty")
	}
	if _, reboots := c.EndsBoot(); reboots {
		return conn.Result{}, fmt.Errorf("%w: etcdplay does not reboot the machine that it runs on", conn.ErrUnsupported)
	}
	path, err := findProgram(c.Argv[0])
	if err != nil {
		return conn.Result{}, err
	}
	dir := cmp.Or(c.Dir, "/")
	return program.Run(ctx, program.Start{
		Path: path, Argv: c.Argv, Env: program.Env(c.Env), Dir: dir, Stdin: c.Stdin, Progress: c.Progress,
	})
}

// findProgram finds a program in the fixed PATH of all commands.
func findProgram(name string) (string, error) {
	if strings.Contains(name, "/") {
		return name, nil
	}
	for _, dir := range filepath.SplitList(program.Path) {
		if p := filepath.Join(dir, name); program.IsExecutable(p) {
			return p, nil
		}
	}
	return "", &fs.PathError{Op: "exec", Path: name, Err: fs.ErrNotExist}
}

// SwapLease uses the same file as an engine that connects to this machine over SSH as the
// same user.
func (h *host) SwapLease(ctx context.Context, old, claim string) (conn.Lease, error) {
	dir, err := leasefile.Dir()
	if err != nil {
		return conn.Lease{}, err
	}
	return leasefile.Swap(ctx, dir, old, claim)
}

// ExchangeNotes uses the same run notes as an engine that connects to this machine over SSH as the same user.
func (h *host) ExchangeNotes(ctx context.Context, changes map[string]string) ([]string, error) {
	dir, err := leasefile.NotesDir()
	if err != nil {
		return nil, err
	}
	return leasefile.ExchangeNotes(ctx, dir, changes)
}

func (h *host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, "tcp", addr)
}

func (h *host) Unit(ctx context.Context, name string) (conn.Unit, error) {
	return h.bus.Unit(ctx, name)
}

func (h *host) Units() conn.Units { return &h.bus }

func (h *host) Journal(ctx context.Context, q conn.JournalQuery) ([]conn.JournalEntry, error) {
	if !util.IsRunningSystemd() {
		return nil, errNoSystemd
	}
	result, err := h.Query(ctx, systemd.Journalctl(q))
	if err != nil {
		return nil, err
	}
	return systemd.ParseJournal(q, result)
}
