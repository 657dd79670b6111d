package ssh

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/internal/systemd"
)

// bus is the D-Bus connection to the host's systemd. It runs through a
// systemd-stdio-bridge, which a shell on the host becomes. For a host without that
// program, systemctl.go does the same with systemctl.
type bus struct {
	systemd.Bus
	setUp    sync.Once
	noBridge atomic.Bool // the host is known to have no bridge
}

var (
	errNoBridge = errors.New("the host has no systemd-stdio-bridge")
	errBusLost  = errors.New("the connection to systemd was lost")
)

// bridge is the stdin and stdout of a systemd-stdio-bridge.
type bridge struct {
	io.Reader
	shell *shell
}

func (b *bridge) Write(p []byte) (int, error) { return b.shell.process.stdin.Write(p) }

func (b *bridge) Close() error {
	b.shell.close()
	return nil
}

// bridgeScript becomes the bridge, if the host has one.
const bridgeScript = `PATH=` + programPath + ` LC_ALL=C
export PATH LC_ALL
cd /
if command -v systemd-stdio-bridge >/dev/null; then
	printf '\n%s bridge\n' "$READY"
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
	if s.readyWord != "bridge" {
		s.close()
		return nil, errNoBridge
	}
	out, in := io.Pipe()
	s.stdout.passRestTo(in) // in time: the bridge sends nothing before it is asked
	// The buffer is for speed: a message is read in many small pieces.
	raw, err := godbus.NewConn(&bridge{Reader: bufio.NewReaderSize(out, 16<<10), shell: s})
	if err == nil {
		err = raw.Auth([]godbus.Auth{godbus.AuthExternal(strconv.Itoa(os.Getuid()))})
	}
	if err == nil {
		err = raw.Hello()
	}
	if err != nil {
		s.close()
		return nil, fmt.Errorf("%w: connect to systemd: %w", conn.ErrUnreachable, err)
	}
	// The package would open a second connection for signals; one is enough.
	c, err := dbus.NewConnection(func() (*godbus.Conn, error) { return raw, nil })
	if err != nil {
		s.close()
		return nil, err
	}
	return c, nil
}

// OpenBus connects to the host's systemd now, so that the first call need not wait for that.
func (h *Host) OpenBus(ctx context.Context) error {
	err := h.callBus(ctx, func(ctx context.Context) error { return h.bus.Open(ctx) })
	if errors.Is(err, errNoBridge) {
		err = nil // systemctl will be used
	}
	return h.wrapError("unit", "", err)
}

// callBus calls f, which uses the bus. If the connection is lost, it connects and calls
// f again, so calling f twice must have the same effect as once.
func (h *Host) callBus(ctx context.Context, f func(context.Context) error) error {
	h.bus.setUp.Do(func() { h.bus.Dial, h.bus.Turn = h.dialBus, h.takeTurn })
	for attempt := 0; ; attempt++ {
		if h.bus.noBridge.Load() {
			return errNoBridge
		}
		err := f(ctx)
		if errors.Is(err, errNoBridge) {
			h.bus.noBridge.Store(true)
		}
		lost := errors.Is(err, conn.ErrOutcomeUnknown) || errors.Is(err, conn.ErrUnreachable)
		if attempt > 0 || ctx.Err() != nil || !lost {
			return err
		}
		h.bus.Close() // it may not have noticed that its connection has ended
	}
}
