// Package flags has the task types that check the settings with which a unit starts etcd:
// etcd_flags compares them with the flags that the release supports, etcd_settings with
// the inventory. It must not know how to find the settings, which package tasks/etcdunit
// reads; engine/etcdflags has the flags of each release. Begin reading at observeFlags.
package flags

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// Types lists the task types of this package.
func Types() []*engine.Type { return []*engine.Type{Flags(), Settings()} }

// Flags checks the flags and variables that a unit gives to etcd.
func Flags() *engine.Type {
	return engine.Define(engine.Spec[flagsArgs, flagsState, flagsResults]{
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

type flagsResults struct {
	Version string   `play:"version" doc:"The version of etcd that the unit runs; empty if it is unknown. Then only flags that no etcd version supports are errors."`
	Flags   []string `play:"flags" doc:"The flags that etcd gets, without dashes."`
	Ignored []string `play:"ignored" doc:"The variables that this etcd version does not support and ignores."`
}

type flagsState struct {
	flagsResults
	Source string `json:"source"` // of the version
}

func observeFlags(ctx context.Context, l engine.Look, a flagsArgs) (st flagsState, err error) {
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
	st.Flags = flagNames(start.Args)
	release, known := etcdflags.Release(st.Version)
	problems := st.findProblems(release, known, start)
	if ignored := start.IgnoredFlags(); len(problems) == 0 && len(ignored) > 0 {
		return st, fmt.Errorf("%s would start another member: etcd reads a configuration file and ignores all its other flags, such as %s. Move them to that file", a.Unit, ignored[0])
	}
	if len(problems) == 0 {
		return st, nil
	}
	return st, fmt.Errorf("%s would not start: %s", a.Unit, strings.Join(problems, "; "))
}

// FindRejected returns why etcd on a host would refuse flags and variables that it is going
// to get.
func FindRejected(ctx context.Context, host conn.Reader, start etcdunit.Start) ([]string, error) {
	version, _, err := start.Version(ctx, host, nil)
	if err != nil {
		return nil, err
	}
	st := flagsState{Version: version, Flags: flagNames(start.Args)}
	release, known := etcdflags.Release(version)
	return st.findProblems(release, known, start), nil
}

// FindUnsupported returns why etcd of another version than the present one would not start with its
// flags. What no release has is not etcd's, but an option of the container or wrapper.
func FindUnsupported(version string, start etcdunit.Start) (reasons []string) {
	for _, flag := range flagNames(start.Args) {
		if why := Unsupported(version, flag); why != "" && etcdflags.IsKnown(flag) {
			reasons = append(reasons, why)
		}
	}
	return reasons
}

// Unsupported returns why etcd of a version does not support a flag; "" if it does. version is
// "" if it is not known.
func Unsupported(version, flag string) string {
	release, known := etcdflags.Release(version)
	switch since := etcdflags.Since(version, flag); {
	case known && !etcdflags.Has(release, flag):
		return fmt.Sprintf("etcd %s does not support --%s. %s", release, flag, strings.TrimSuffix(etcdflags.Advice(release, flag), "."))
	case since != "":
		return fmt.Sprintf("etcd %s does not support --%s. It was added in %s; remove it, or run that version", version, flag, since)
	case version == "" && !etcdflags.IsKnown(flag):
		return fmt.Sprintf("no etcd version since %s supports --%s", etcdflags.Releases()[0], flag)
	}
	return ""
}

// findProblems returns all reasons why etcd would not start, and sets st.Ignored.
func (st *flagsState) findProblems(release string, known bool, start etcdunit.Start) (problems []string) {
	config, _ := start.Setting("config-file") // with such a file etcd reads no variables
	for _, f := range st.Flags {
		if why := Unsupported(st.Version, f); why != "" {
			problems = append(problems, why)
		}
		name := etcdunit.VariableOf(f)
		if _, both := start.Env[name]; both && config.Value == "" && rejectsBoth(st.Version) {
			problems = append(problems, fmt.Sprintf("--%s and %s are both set; since 3.4 etcd accepts only one of them: remove one, or write UnsetEnvironment=%[2]s into a drop-in", f, name))
		}
	}
	if !known {
		return problems
	}
	for name := range start.Env {
		flag := strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(name, "ETCD_"), "_", "-"))
		if strings.HasPrefix(name, "ETCD_") && !slices.Contains(unitVariables, name) &&
			(!etcdflags.Has(release, flag) || etcdflags.Since(st.Version, flag) != "") {
			st.Ignored = append(st.Ignored, name)
		}
	}
	slices.Sort(st.Ignored)
	return problems
}

// unitVariables are variables for etcd's units and wrappers, which etcd itself ignores.
var unitVariables = []string{
	"ETCD_OPTS", "ETCD_USER", "ETCD_IMAGE", "ETCD_IMAGE_TAG", "ETCD_IMAGE_URL", "ETCD_IMAGE_ARGS", "ETCD_SSL_DIR", "ETCD_UNSUPPORTED_ARCH",
}

// rejectsBoth reports whether etcd of this version fails if a flag and its variable are
// both set. version is "" if it is not known.
func rejectsBoth(version string) bool {
	return !releases.IsBefore(version, "3.4")
}

// flagNames returns the names of the flags in a command line, each once.
func flagNames(words []string) []string {
	names := []string{}
	for _, w := range words {
		if w == "--" {
			break
		}
		name, _, _ := strings.Cut(w, "=")
		if bare := strings.TrimPrefix(strings.TrimPrefix(name, "-"), "-"); bare != name && bare != "" && !slices.Contains(names, bare) {
			names = append(names, bare)
		}
	}
	return names
}

func reportFlags(_ flagsArgs, st flagsState) flagsResults { return st.flagsResults }

func planFlags(p engine.Planning, a flagsArgs, st flagsState) (engine.Planned, flagsResults) {
	switch {
	case !p.Observed && p.Unknown["unit"]:
		return engine.Planned{Summary: "whether etcd accepts its flags"}, flagsResults{}
	case !p.Observed:
		return engine.Planned{Summary: "whether etcd accepts the flags of " + a.Unit}, flagsResults{}
	case st.Version == "":
		return engine.Planned{Summary: fmt.Sprintf("%d flags; version of etcd unknown (%s)", len(st.Flags), st.Source)}, reportFlags(a, st)
	}
	return engine.Planned{Summary: fmt.Sprintf("%d flags, all supported by etcd %s (%s)", len(st.Flags), st.Version, st.Source)}, reportFlags(a, st)
}
