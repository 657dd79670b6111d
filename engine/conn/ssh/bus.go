package ssh

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/internal/systemd"
)

// bus is the D-Bus connection to the host's systemd. It runs through a
// systemd-stdio-bridge, which a shell on the host becomes.
type bus struct {
	systemd.Bus
	setUp sync.Once
	raw   atomic.Pointer[godbus.Conn] // the latest connection
}

var errBusLost = errors.New("the connection to systemd was lost")

// bridge is the stdin and stdout of a systemd-stdio-bridge.
//
// The package for D-Bus logs in with three requests, and waits for each answer. The bridge accepts
// whoever has its stdin, so busLogin is sent ahead of the first message instead. The package reads
// loginAccepted, and its own requests are dropped.
type bridge struct {
	shell    *shell
	accepted io.Reader     // loginAccepted
	out      *bufio.Reader // stdout
	unread   int           // number of answers to busLogin that out still has
	loggedIn bool          // the package has sent its last request of the login
}

const (
	busLogin      = "\x00AUTH EXTERNAL\r\nDATA\r\nBEGIN\r\n"
	loginAnswers  = 2 // BEGIN has none
	loginAccepted = "REJECTED EXTERNAL\r\nOK 00000000000000000000000000000000\r\n"
)

func (b *bridge) Read(p []byte) (int, error) {
	if n, _ := b.accepted.Read(p); n > 0 { // its only error is its end
		return n, nil
	}
	for ; b.unread > 0; b.unread-- {
		line, err := b.out.ReadString('\n')
		if err != nil {
			return 0, err
		}
		if strings.HasPrefix(line, "REJECTED") {
			return 0, errors.New("systemd-stdio-bridge refuses the login")
		}
	}
	return b.out.Read(p)
}

func (b *bridge) Write(p []byte) (int, error) {
	if b.loggedIn {
		return b.shell.process.stdin.Write(p)
	}
	var err error
	if b.loggedIn = bytes.HasPrefix(p, []byte("BEGIN")); b.loggedIn {
		_, err = io.WriteString(b.shell.process.stdin, busLogin)
	}
	return len(p), err
}

func (b *bridge) Close() error {
	b.shell.close()
	return nil
}

// bridgeScript becomes the bridge, if the host has one. It says "unbooted" if systemd is not the host's init.
const bridgeScript = `PATH=` + programPath + ` LC_ALL=C
export PATH LC_ALL
cd /
if command -v systemd-stdio-bridge >/dev/null; then
	word=bridge
	[ -d /run/systemd/system ] || word=unbooted
	printf '\n%s %s\n' "$READY" $word
	exec systemd-stdio-bridge
fi
printf '\n%s none\n' "$READY"
`

// dialBus connects to the host's systemd.
func (h *Host) dialBus(ctx context.Context) (*dbus.Conn, error) {
	s, err := h.openShellWith(ctx, bridgeScript)
	if err != nil {
		return nil, asUnreachable(err)
	}
	if s.readyWord == "none" {
		s.close()
		// This is not conn.ErrUnsupported, which callers take as proof that no unit uses a data directory.
		return nil, errors.New("the host has no systemd-stdio-bridge; install or repair its package systemd")
	}
	if s.process.trip > idleSoon {
		h.startSpareShells()
	}
	out, in := io.Pipe()
	s.stdout.passRestTo(in) // in time: the bridge sends nothing before it is asked
	// The buffer is for speed: a message is read in many small pieces.
	raw, err := godbus.NewConn(&bridge{shell: s, accepted: strings.NewReader(loginAccepted), out: bufio.NewReaderSize(out, 16<<10), unread: loginAnswers})
	if err == nil {
		err = raw.Auth([]godbus.Auth{godbus.AuthExternal(strconv.Itoa(os.Getuid()))})
	}
	var c *dbus.Conn
	if err == nil {
		hello := raw.BusObject().Go("org.freedesktop.DBus.Hello", 0, nil) // in the round trip of the next call
		// The package would open a second connection for signals; one is enough.
		if c, err = dbus.NewConnection(func() (*godbus.Conn, error) { return raw, nil }); err == nil {
			err = (<-hello.Done).Err
		}
	}
	if err != nil {
		s.close()
		if s.readyWord == "unbooted" {
			return nil, fmt.Errorf("%w: systemd is not running on the host", conn.ErrUnsupported)
		}
		return nil, fmt.Errorf("%w: connect to systemd: %w", conn.ErrUnreachable, err)
	}
	h.bus.raw.Store(raw)
	return c, nil
}

// resetFailed asks systemd to forget the failures of a unit, without waiting for an answer.
func (b *bus) resetFailed(unit string) {
	b.raw.Load().Object("org.freedesktop.systemd1", "/org/freedesktop/systemd1").
		Go("org.freedesktop.systemd1.Manager.ResetFailedUnit", 0, nil, unit)
}

// OpenBus connects to the host's systemd now, so that the first call need not wait for that.
func (h *Host) OpenBus(ctx context.Context) error {
	err := h.callBus(ctx, func(ctx context.Context) error { return h.bus.Open(ctx) })
	return h.wrapError("unit", "", err)
}

// callBus calls f, which uses the bus. If the connection is lost, it connects and calls
// f again, so calling f twice must have the same effect as once.
func (h *Host) callBus(ctx context.Context, f func(context.Context) error) error {
	h.bus.setUp.Do(func() { h.bus.Dial, h.bus.Turn, h.bus.ResetFailed = h.dialBus, h.takeTurn, h.bus.resetFailed })
	for attempt := 0; ; attempt++ {
		err := f(ctx)
		lost := errors.Is(err, conn.ErrOutcomeUnknown) || errors.Is(err, conn.ErrUnreachable)
		if attempt > 0 || ctx.Err() != nil || !lost {
			return err
		}
		h.bus.Close() // it may not have noticed that its connection has ended
	}
}
