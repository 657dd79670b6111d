package reenact

import (
	"cmp"
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// faultyHost is a host on which nothing can be changed. A unit that is started there fails once,
// as units do: systemd has tried it, and says why not.
type faultyHost struct {
	conn.Host
	fault error
}

func (h faultyHost) fail() error { return engine.Definite(h.fault) }

func (h faultyHost) Run(context.Context, conn.Command) (conn.Result, error) {
	return conn.Result{}, h.fail()
}
func (h faultyHost) WriteFile(context.Context, string, conn.File) error { return h.fail() }
func (h faultyHost) Mkdir(context.Context, string, conn.Attr) error     { return h.fail() }
func (h faultyHost) SetAttr(context.Context, string, conn.Attr, bool) error {
	return h.fail()
}
func (h faultyHost) Rename(context.Context, string, string) error { return h.fail() }
func (h faultyHost) Remove(context.Context, string, bool) error   { return h.fail() }
func (h faultyHost) Units() conn.Units                            { return faultyUnits{h.Host.Units(), h} }

type faultyUnits struct {
	conn.Units
	h faultyHost
}

func (u faultyUnits) Stop(context.Context, string) error         { return u.h.fail() }
func (u faultyUnits) Reload(context.Context) error               { return u.h.fail() }
func (u faultyUnits) Mask(context.Context, string, bool) error   { return u.h.fail() }
func (u faultyUnits) Unmask(context.Context, string, bool) error { return u.h.fail() }
func (u faultyUnits) Enable(context.Context, string) error       { return u.h.fail() }

func (u faultyUnits) Start(ctx context.Context, unit string, wait bool) error {
	return u.failOnce(ctx, unit, func() error { return u.Units.Start(ctx, unit, wait) })
}

func (u faultyUnits) Restart(ctx context.Context, unit string, wait bool) error {
	return u.failOnce(ctx, unit, func() error { return u.Units.Restart(ctx, unit, wait) })
}

// failOnce has a unit fail when it is started. Its drop-in is gone afterwards.
func (u faultyUnits) failOnce(ctx context.Context, unit string, start func() error) (err error) {
	dir := "/run/systemd/system/" + unit + ".d"
	path := dir + "/99-reproduced-fault.conf"
	if err := u.h.Host.Mkdir(ctx, dir, conn.Attr{Mode: 0o755}); err != nil {
		return err
	}
	text := "[Service]\nRestart=no\nExecStartPre=/bin/sh -c \"echo the reproduced fault; exit 1\"\n"
	if err := u.h.Host.WriteFile(ctx, path, conn.TextFile(text, conn.Attr{Mode: 0o644})); err != nil {
		return err
	}
	if err := u.Units.Reload(ctx); err != nil {
		return err
	}
	defer func() {
		ctx := context.WithoutCancel(ctx)
		removeErr := u.h.Host.Remove(ctx, dir, true)
		err = cmp.Or(u.Units.Reload(ctx), removeErr, err)
	}()
	if err := start(); err != nil {
		return err
	}
	return u.h.fail()
}
