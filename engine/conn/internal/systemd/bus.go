// Package systemd implements what connections do with units: over a D-Bus connection to
// systemd, and with journalctl for the journal. It must not know how the D-Bus
// connection is made.
//
// Begin reading with [Bus] and its method runJob.
package systemd

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// Bus implements conn.Units and the Unit method of conn.Reader over D-Bus. It connects at
// first use, and again after the connection was lost.
type Bus struct {
	// Dial connects to systemd. The methods return its errors unchanged, so it must wrap
	// conn.ErrUnreachable or conn.ErrUnsupported where they apply.
	Dial func(ctx context.Context) (*dbus.Conn, error)

	// Turn, if not nil, is called before each change. An error prevents the change.
	// release is called as soon as systemd has accepted the change.
	Turn func(ctx context.Context) (release func(), err error)

	// ResetFailed, if not nil, sends ResetFailedUnit on the connection that Dial has returned last, and
	// does not wait for the answer. systemd takes the calls of a connection in their order.
	ResetFailed func(unit string)

	held sync.Map // has the units that Hold was called for, until they are seen without a hold

	mu     sync.Mutex
	client *dbus.Conn
}

// ensureConnected returns the current connection, or makes one.
func (b *Bus) ensureConnected(ctx context.Context) (*dbus.Conn, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.client != nil && b.client.Connected() {
		return b.client, nil
	}
	if b.client != nil {
		b.client.Close()
		b.client = nil
	}
	c, err := b.Dial(ctx)
	if err != nil {
		return nil, err
	}
	// It does not subscribe: systemd tells whoever has queued a job of its end, and a subscriber also
	// gets the state of every unit after each reload.
	b.client = c
	return c, nil
}

// Open connects, if there is no connection.
func (b *Bus) Open(ctx context.Context) error {
	_, err := b.ensureConnected(ctx)
	return err
}

// Close closes the connection, if there is one.
func (b *Bus) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.client != nil {
		b.client.Close()
		b.client = nil
	}
}

// takeTurn calls Turn, if it is set.
func (b *Bus) takeTurn(ctx context.Context) (release func(), err error) {
	if b.Turn == nil {
		return func() {}, nil
	}
	return b.Turn(ctx)
}

// resetFailed makes systemd forget the failures of a unit. Nothing depends on its success.
func (b *Bus) resetFailed(ctx context.Context, c *dbus.Conn, unit string) {
	if b.ResetFailed != nil {
		b.ResetFailed(unit)
		return
	}
	_ = c.ResetFailedUnitContext(ctx, unit)
}

// Unit describes a unit.
func (b *Bus) Unit(ctx context.Context, name string) (conn.Unit, error) {
	c, err := b.ensureConnected(ctx)
	if err != nil {
		return conn.Unit{}, err
	}
	askHeld := func() (bool, error) { return isHeld(ctx, c, name) }
	if _, likely := b.held.Load(name); likely { // in the same round trip
		askHeld = sync.OnceValues(askHeld)
		go askHeld()
	}
	properties, err := c.GetAllPropertiesContext(ctx, name)
	if err != nil {
		return conn.Unit{}, callError(name, err)
	}
	u := parseUnit(name, properties)
	if u.LoadState == "not-found" && u.ActiveState == "inactive" {
		return conn.Unit{}, fmt.Errorf("%w: %s", conn.ErrNoUnit, name)
	}
	if !mayBeHeld(name, properties) {
		b.held.Delete(name)
		return u, nil
	}
	if u.Held, err = askHeld(); err != nil || u.Held {
		return u, err
	}
	// The hold has just ended, and systemd may have read the unit's files since it was asked.
	if properties, err = c.GetAllPropertiesContext(ctx, name); err != nil {
		return conn.Unit{}, callError(name, err)
	}
	return parseUnit(name, properties), nil
}

// parseUnit returns the unit with these properties, which have their D-Bus types.
func parseUnit(name string, p map[string]any) conn.Unit {
	u := conn.Unit{
		Name:             name,
		LoadState:        property[string](p, "LoadState"),
		ActiveState:      property[string](p, "ActiveState"),
		SubState:         property[string](p, "SubState"),
		Result:           property[string](p, "Result"),
		Type:             property[string](p, "Type"),
		UnitFileState:    property[string](p, "UnitFileState"),
		MainPID:          int(property[uint32](p, "MainPID")),
		ExecMainStatus:   int(property[int32](p, "ExecMainStatus")),
		NRestarts:        int(property[uint32](p, "NRestarts")),
		NeedDaemonReload: property[bool](p, "NeedDaemonReload"),
		FragmentPath:     property[string](p, "FragmentPath"),
		DropInPaths:      property[[]string](p, "DropInPaths"),
		Environment:      property[[]string](p, "Environment"),
		TimeoutStart:     toTimeout(property[uint64](p, "TimeoutStartUSec")),
	}
	if id := property[[]byte](p, "InvocationID"); len(id) == 16 {
		u.InvocationID = hex.EncodeToString(id)
	} else {
		u.InvocationID = invocationByTime(u.ActiveState, property[uint64](p, "ExecMainStartTimestampMonotonic"))
	}
	for _, command := range property[[][]any](p, "ExecStart") { // path, argv, …
		if len(command) > 1 {
			if argv, ok := command[1].([]string); ok {
				u.ExecStart = append(u.ExecStart, argv)
			}
		}
	}
	for _, file := range property[[][]any](p, "EnvironmentFiles") { // path, whether it may be missing
		if len(file) > 0 {
			if path, ok := file[0].(string); ok {
				u.EnvironmentFiles = append(u.EnvironmentFiles, path)
			}
		}
	}
	return u
}

// invocationByTime returns what identifies a start where systemd has no InvocationID, which came
// with version 232: the time in microseconds since boot at which its main process was started.
// As with an InvocationID, a unit that is inactive has none.
func invocationByTime(activeState string, started uint64) string {
	if started == 0 || activeState == "inactive" {
		return ""
	}
	return fmt.Sprintf("%032x", started)
}

// toTimeout converts a limit of systemd. Its "infinity" becomes zero.
func toTimeout(microseconds uint64) time.Duration {
	if microseconds > math.MaxInt64/1000 {
		return 0
	}
	return time.Duration(microseconds) * time.Microsecond
}

// property returns a property as a T. The result is zero if the property has another
// type, or is missing, as some are in older versions of systemd.
func property[T any](p map[string]any, name string) T {
	v, _ := p[name].(T)
	return v
}

// Start starts a unit, as conn.Units describes.
func (b *Bus) Start(ctx context.Context, unit string, wait bool) error {
	return b.runJob(ctx, "start", unit, wait, nil)
}

// Stop stops a unit and waits for it.
func (b *Bus) Stop(ctx context.Context, unit string) error {
	return b.runJob(ctx, "stop", unit, true, nil)
}

// Restart restarts a unit, as conn.Units describes.
func (b *Bus) Restart(ctx context.Context, unit string, wait bool) error {
	return b.runJob(ctx, "restart", unit, wait, nil)
}

// ReadAndRun starts, stops or restarts a unit, as what says, and returns its state before that. It reads the
// state while it waits for its turn, and queues no job if that fails.
func (b *Bus) ReadAndRun(ctx context.Context, what, unit string, wait bool) (conn.Unit, error) {
	read := sync.OnceValues(func() (conn.Unit, error) { return b.Unit(ctx, unit) })
	go read()
	err := b.runJob(ctx, what, unit, wait, func() error {
		_, err := read()
		if errors.Is(err, conn.ErrOutcomeUnknown) { // which does not matter for a read
			return cmp.Or(ctx.Err(), fmt.Errorf("%w: the connection to systemd was lost", conn.ErrUnreachable))
		}
		return err
	})
	before, _ := read() // without it, err is set
	return before, err
}

// jobMethods queue a job and send its result to ch, if that is not nil.
var jobMethods = map[string]func(c *dbus.Conn, ctx context.Context, name, mode string, ch chan<- string) (int, error){
	"start": (*dbus.Conn).StartUnitContext, "stop": (*dbus.Conn).StopUnitContext, "restart": (*dbus.Conn).RestartUnitContext,
}

// runJob queues a job for a unit and, with wait, waits until it has ended. what is a key of
// jobMethods. ready, if not nil, is called in the turn; its error prevents the job.
func (b *Bus) runJob(ctx context.Context, what, unit string, wait bool, ready func() error) error {
	c, err := b.ensureConnected(ctx)
	if err != nil {
		return err
	}
	var done chan string
	if wait {
		done = make(chan string, 1)
	}
	release, err := b.takeTurn(ctx)
	if err != nil {
		return err
	}
	if ready != nil {
		if err := ready(); err != nil {
			release()
			return err
		}
	}
	if what != "stop" {
		// This resets the unit's start limit, which systemd may have reached with its own
		// restarts. If it fails, so does the start, with the reason.
		b.resetFailed(ctx, c, unit)
	}
	_, err = jobMethods[what](c, ctx, unit, "replace", done)
	release()
	if err != nil {
		return callError(unit, err)
	}
	if !wait {
		return nil
	}
	alive := time.NewTicker(aliveInterval)
	defer alive.Stop()
	for {
		select {
		case result := <-done:
			if result != "done" {
				return fmt.Errorf("%s: the %s failed with result %q; see the unit's log in journalctl", unit, what, result)
			}
			return nil
		case <-ctx.Done():
			return fmt.Errorf("%w: %s of %s: %w", conn.ErrOutcomeUnknown, what, unit, context.Cause(ctx))
		case <-alive.C:
			if !c.Connected() {
				return fmt.Errorf("%w: %s of %s: the connection to systemd was lost", conn.ErrOutcomeUnknown, what, unit)
			}
		}
	}
}

// aliveInterval is how often runJob checks that the connection still exists, over which
// it waits for the end of a job.
const aliveInterval = 200 * time.Millisecond

// Reload makes systemd read all unit files again.
func (b *Bus) Reload(ctx context.Context) error {
	return b.changeUnitFiles(ctx, "", func(*dbus.Conn) error { return nil })
}

// Mask masks a unit and reloads, as systemctl mask does.
func (b *Bus) Mask(ctx context.Context, unit string, runtime bool) error {
	return b.changeUnitFiles(ctx, unit, func(c *dbus.Conn) error {
		_, err := c.MaskUnitFilesContext(ctx, []string{unit}, runtime, false)
		return err
	})
}

// Unmask undoes Mask.
func (b *Bus) Unmask(ctx context.Context, unit string, runtime bool) error {
	return b.changeUnitFiles(ctx, unit, func(c *dbus.Conn) error {
		_, err := c.UnmaskUnitFilesContext(ctx, []string{unit}, runtime)
		return err
	})
}

// Enable enables a unit and reloads, as systemctl enable does.
func (b *Bus) Enable(ctx context.Context, unit string) error {
	return b.changeUnitFiles(ctx, unit, func(c *dbus.Conn) error {
		_, _, err := c.EnableUnitFilesContext(ctx, []string{unit}, false, false)
		return err
	})
}

// changeUnitFiles makes a change to the files of a unit, and reloads all unit files.
func (b *Bus) changeUnitFiles(ctx context.Context, unit string, change func(*dbus.Conn) error) error {
	c, err := b.ensureConnected(ctx)
	if err != nil {
		return err
	}
	release, err := b.takeTurn(ctx)
	if err != nil {
		return err
	}
	defer release()
	if err := change(c); err != nil {
		return callError(unit, err)
	}
	return callError(unit, c.ReloadContext(ctx))
}

// callError adds the unit to the error of a D-Bus call. If the error is no answer of
// systemd, it wraps conn.ErrOutcomeUnknown.
func callError(unit string, err error) error {
	var answer godbus.Error
	switch {
	case err == nil:
		return nil
	case !errors.As(err, &answer):
		return fmt.Errorf("%w: systemd did not answer: %w", conn.ErrOutcomeUnknown, err)
	case answer.Name == "org.freedesktop.systemd1.NoSuchUnit":
		return fmt.Errorf("%w: %s", conn.ErrNoUnit, unit)
	case unit == "":
		return fmt.Errorf("systemd: %w", err)
	}
	return fmt.Errorf("%s: %w", unit, err)
}
