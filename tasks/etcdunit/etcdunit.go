// Package etcdunit says what etcd would start with on a host. A site needs only RunnerOf, and the types that a Runner uses.
// The library of the same name in tasks/internal/host has the code and its comments. This package must not have code of its
// own.
package etcdunit

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

type (
	Changes       = etcdunit.Changes
	Configuration = etcdunit.Configuration
	File          = etcdunit.File
	FileKind      = etcdunit.FileKind
	Start         = etcdunit.Start
	Image         = etcdunit.Image
	Ineffective   = etcdunit.Ineffective
	Manager       = etcdunit.Manager
	Runner        = etcdunit.Runner
	Setting       = etcdunit.Setting
	NextStart     = nextstart.NextStart
)

const (
	UnitFile        = etcdunit.UnitFile
	Dropin          = etcdunit.Dropin
	UnitSource      = etcdunit.UnitSource
	EnvironmentFile = etcdunit.EnvironmentFile
	ConfigFile      = etcdunit.ConfigFile
	Script          = etcdunit.Script
	Manifest        = etcdunit.Manifest
	OtherFile       = etcdunit.OtherFile
)

func ReadConfiguration(ctx context.Context, r conn.Reader, unit string, dropin string) (*etcdunit.Configuration, error) {
	return etcdunit.ReadConfiguration(ctx, r, unit, dropin)
}

func Read(ctx context.Context, r conn.Reader, u conn.Unit, more ...*conn.Glance) (etcdunit.Start, error) {
	return etcdunit.Read(ctx, r, u, more...)
}

func ReadHost(ctx context.Context, r conn.Reader, unit string, isMember func(proc.Process, etcdunit.Start) bool, more ...*conn.Glance) (h etcdunit.Host, err error) {
	return etcdunit.ReadHost(ctx, r, unit, isMember, more...)
}

func FindInstallation(ctx context.Context, r conn.Reader, named string) (engine.Installation, error) {
	return etcdunit.FindInstallation(ctx, r, named)
}

func ListInstallations(ctx context.Context, r conn.Reader) ([]engine.Installation, error) {
	return etcdunit.ListInstallations(ctx, r)
}

func CountRunning(ctx context.Context, r conn.Reader) int { return etcdunit.CountRunning(ctx, r) }

func IsMasked(u conn.Unit) bool { return etcdunit.IsMasked(u) }

func ReadUnmasked(ctx context.Context, r conn.Reader, u conn.Unit, unit string) (etcdunit.Start, error) {
	return etcdunit.ReadUnmasked(ctx, r, u, unit)
}

func RunnerOf(unit string) etcdunit.Runner { return etcdunit.RunnerOf(unit) }

func TraitsOf(unit string) etcdunit.Traits { return etcdunit.TraitsOf(unit) }

func WithRunners(h conn.Host) conn.Host { return etcdunit.WithRunners(h) }

func LastFailure(ctx context.Context, r conn.Reader, unit string) (string, error) {
	return inspect.LastFailure(ctx, r, unit)
}

func MaskedBy(ctx context.Context, r conn.Reader, u conn.Unit) (run string, err error) {
	return inspect.MaskedBy(ctx, r, u)
}
