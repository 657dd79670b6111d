package nextstart

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

type FlagsResults struct {
	Version string   `play:"version" doc:"The version of etcd that the unit runs; empty if it is unknown. Then only flags that no etcd version supports are errors."`
	Flags   []string `play:"flags" doc:"The flags that etcd gets, without dashes."`
	Ignored []string `play:"ignored" doc:"The variables that this etcd version does not support and ignores."`
}

type FlagsState struct {
	FlagsResults
	Source string `json:"source"` // of the version
}

// FindRejected returns why etcd on a host would refuse flags and variables that it is going
// to get.
func FindRejected(ctx context.Context, host conn.Reader, start etcdunit.Start) ([]string, error) {
	version, _, err := start.Version(ctx, host, nil)
	if err != nil {
		return nil, err
	}
	st := FlagsState{Version: version, Flags: FlagNames(start.Args)}
	release, known := etcdflags.Release(version)
	return st.FindProblems(release, known, start), nil
}

// FindUnsupported returns why etcd of another version than the present one would not start with its
// flags. What no release has is not etcd's, but an option of the container or wrapper.
func FindUnsupported(version string, start etcdunit.Start) (reasons []string) {
	for _, flag := range FlagNames(start.Args) {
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

// FindProblems returns all reasons why etcd would not start, and sets st.Ignored.
func (st *FlagsState) FindProblems(release string, known bool, start etcdunit.Start) (problems []string) {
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

// FlagNames returns the names of the flags in a command line, each once.
func FlagNames(words []string) []string {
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
