// Package flags has the task types that check the settings with which a unit starts etcd:
// etcd_flags compares them with the flags that the release supports, etcd_settings with
// the inventory. It must not know how to find the settings, which package etcdunit
// reads; engine/etcdflags has the flags of each release. Begin reading at observeFlags.
package flags

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
)

// Types lists the task types of this package.
func Types() []*engine.Type { return []*engine.Type{Flags(), Settings()} }

// Flags checks the flags and variables that a unit gives to etcd.
func Flags() *engine.Type {
	return engine.Define(engine.Spec[flagsArgs, nextstart.FlagsState, nextstart.FlagsResults]{
		Name: "etcd_flags",
		Doc: "Checks the flags and environment variables that a unit passes to etcd, before the unit is started. Drop-ins and " +
			"environment files are included. It fails if the installed etcd version does not support a flag, or if a flag and the " +
			"variable of the same name are both set: etcd would not start. Unsupported variables are only listed, since etcd ignores them.",
		Effect: engine.Read, Where: engine.OnHost, Retryable: true, Usual: engine.Usual{Seconds: 0.14},
		Observe: observeFlags, Report: reportFlags, Plan: planFlags,
	})
}

type flagsArgs struct {
	Unit string  `play:"unit,cluster,unit,nosecret" doc:"The unit that runs etcd."`
	Etcd *string `play:"etcd,abspath,nosecret" doc:"The etcd binary to ask for its version, if the unit starts a wrapper that does not show it." default:"what the unit starts, or its ETCD_IMAGE_TAG"`
}

func observeFlags(ctx context.Context, l engine.Look, a flagsArgs) (st nextstart.FlagsState, err error) {
	u, err := l.Host.Unit(ctx, a.Unit)
	switch {
	case errors.Is(err, conn.ErrNoUnit):
		return st, fmt.Errorf("%w on %s: %s", conn.ErrNoUnit, l.Host.Name(), a.Unit)
	case err != nil:
		return st, err
	case u.NeedDaemonReload && !etcdunit.IsMasked(u):
		return st, fmt.Errorf("systemd has not reloaded the files of %s since they changed (NeedDaemonReload); run systemctl daemon-reload", a.Unit)
	}
	start, err := etcdunit.ReadUnmasked(ctx, l.Host, u, a.Unit)
	switch {
	case err != nil:
		return st, err
	case len(start.Argv) == 0:
		return st, fmt.Errorf("%s has no command to start", a.Unit)
	}
	if st.Version, st.Source, err = start.Version(ctx, l.Host, a.Etcd); err != nil {
		return st, err
	}
	st.Flags = nextstart.FlagNames(start.Args)
	release, known := etcdflags.Release(st.Version)
	problems := st.FindProblems(release, known, start)
	if ignored := start.IgnoredFlags(); len(problems) == 0 && len(ignored) > 0 {
		return st, fmt.Errorf("%s would start another member: etcd reads a configuration file and ignores all its other flags, such as %s. Move them to that file", a.Unit, ignored[0])
	}
	if len(problems) == 0 {
		return st, nil
	}
	return st, fmt.Errorf("%s would not start: %s", a.Unit, strings.Join(problems, "; "))
}

func reportFlags(_ flagsArgs, st nextstart.FlagsState) nextstart.FlagsResults { return st.FlagsResults }

func planFlags(p engine.Planning, a flagsArgs, st nextstart.FlagsState) (engine.Planned, nextstart.FlagsResults) {
	switch {
	case !p.Observed && p.Unknown["unit"]:
		return engine.Planned{Summary: "whether etcd accepts its flags"}, nextstart.FlagsResults{}
	case !p.Observed:
		return engine.Planned{Summary: "whether etcd accepts the flags of " + a.Unit}, nextstart.FlagsResults{}
	case st.Version == "":
		return engine.Planned{Summary: fmt.Sprintf("%d flags; version of etcd unknown (%s)", len(st.Flags), st.Source)}, reportFlags(a, st)
	}
	return engine.Planned{Summary: fmt.Sprintf("%d flags, all supported by etcd %s (%s)", len(st.Flags), st.Version, st.Source)}, reportFlags(a, st)
}
