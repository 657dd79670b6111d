package hosts

import (
	"context"
	"fmt"
	"net"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// leaser returns the connection to spec for the lease alone: it neither waits for
// tasks that use the host nor takes the host over.
func (p *Pool) leaser(ctx context.Context, spec engine.HostSpec) (conn.Leaser, error) {
	_, host, err := p.openedConnection(ctx, spec)
	if err != nil {
		return nil, err
	}
	l, ok := host.(conn.Leaser)
	if !ok {
		return nil, fmt.Errorf("host %s: %w: it cannot hold a run lock", spec.Name, conn.ErrUnsupported)
	}
	return l, nil
}

// leasedHost is a host that can be changed only while this process has the lease.
// Each change asks first: a process that was frozen in the middle of a task must not
// continue after another operator has taken over.
type leasedHost struct {
	conn.Host
	check func(context.Context) error // Lease.Check
}

func (h leasedHost) Glance(ctx context.Context, all []*conn.Glance) {
	conn.LookAt(ctx, h.Host, all...)
}

func (h leasedHost) Dial(ctx context.Context, addr string) (net.Conn, error) {
	c, err := h.Host.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return leasedConn{c, h.check}, nil
}

func (h leasedHost) Run(ctx context.Context, c conn.Command) (conn.Result, error) {
	if err := h.check(ctx); err != nil {
		return conn.Result{}, err
	}
	return h.Host.Run(ctx, c)
}

func (h leasedHost) WriteFile(ctx context.Context, path string, f conn.File) error {
	if err := h.check(ctx); err != nil {
		return err
	}
	return h.Host.WriteFile(ctx, path, f)
}

func (h leasedHost) Mkdir(ctx context.Context, path string, a conn.Attr) error {
	if err := h.check(ctx); err != nil {
		return err
	}
	return h.Host.Mkdir(ctx, path, a)
}

func (h leasedHost) SetAttr(ctx context.Context, path string, a conn.Attr, recursive bool) error {
	if err := h.check(ctx); err != nil {
		return err
	}
	return h.Host.SetAttr(ctx, path, a, recursive)
}

func (h leasedHost) Rename(ctx context.Context, from, to string) error {
	if err := h.check(ctx); err != nil {
		return err
	}
	return h.Host.Rename(ctx, from, to)
}

func (h leasedHost) Remove(ctx context.Context, path string, recursive bool) error {
	if err := h.check(ctx); err != nil {
		return err
	}
	return h.Host.Remove(ctx, path, recursive)
}

func (h leasedHost) Units() conn.Units { return leasedUnits{h.Host.Units(), h.check} }

type leasedUnits struct {
	conn.Units
	check func(context.Context) error
}

func (u leasedUnits) Start(ctx context.Context, unit string, wait bool) error {
	if err := u.check(ctx); err != nil {
		return err
	}
	return u.Units.Start(ctx, unit, wait)
}

func (u leasedUnits) Stop(ctx context.Context, unit string) error {
	if err := u.check(ctx); err != nil {
		return err
	}
	return u.Units.Stop(ctx, unit)
}

func (u leasedUnits) Restart(ctx context.Context, unit string, wait bool) error {
	if err := u.check(ctx); err != nil {
		return err
	}
	return u.Units.Restart(ctx, unit, wait)
}

func (u leasedUnits) Reload(ctx context.Context) error {
	if err := u.check(ctx); err != nil {
		return err
	}
	return u.Units.Reload(ctx)
}

// Hold implements conn.Holder.
func (u leasedUnits) Hold(ctx context.Context, unit string) error {
	if err := u.check(ctx); err != nil {
		return err
	}
	if h, ok := u.Units.(conn.Holder); ok {
		return h.Hold(ctx, unit)
	}
	return conn.ErrUnsupported
}

// Release implements conn.Holder.
func (u leasedUnits) Release(ctx context.Context, unit string) error {
	if err := u.check(ctx); err != nil {
		return err
	}
	if h, ok := u.Units.(conn.Holder); ok {
		return h.Release(ctx, unit)
	}
	return nil
}

func (u leasedUnits) Mask(ctx context.Context, unit string, runtime bool) error {
	if err := u.check(ctx); err != nil {
		return err
	}
	return u.Units.Mask(ctx, unit, runtime)
}

func (u leasedUnits) Enable(ctx context.Context, unit string) error {
	if err := u.check(ctx); err != nil {
		return err
	}
	return u.Units.Enable(ctx, unit)
}

func (u leasedUnits) Unmask(ctx context.Context, unit string, runtime bool) error {
	if err := u.check(ctx); err != nil {
		return err
	}
	return u.Units.Unmask(ctx, unit, runtime)
}

// leasedConn is a connection to a member that sends nothing without the lease.
// Membership changes go over such connections, of which some were made before the run.
type leasedConn struct {
	net.Conn
	check func(context.Context) error
}

func (c leasedConn) Write(p []byte) (int, error) {
	if err := c.check(context.Background()); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}
