package configure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// findUnsupported returns why etcd cannot have the given settings: the release that it will run
// does not have a flag, or the one on the host cannot parse a value.
func (a args) findUnsupported(ctx context.Context, host conn.Reader, start etcdunit.Start) (string, error) {
	installed, _, err := start.Version(ctx, host, nil)
	imagined := errors.Is(err, engine.ErrImagined) // a plan can read files only; the run checks the rest
	if err != nil && !imagined || imagined && a.Version == nil {
		return "", plans.IgnoreImagined(err)
	}
	version := cmp.Or(a.version(), installed)
	var given []string
	settings := a.settings()
	for _, flag := range slices.Sorted(maps.Keys(settings)) {
		value := settings[flag]
		if value == "" {
			continue // to be removed
		}
		if why := nextstart.Unsupported(version, flag); why != "" {
			return why, nil
		}
		written, err := spell(flag, value, false)
		if err != nil {
			return err.Error(), nil
		}
		if why := etcdflags.WhyNoKey(version, flag); why != "" && start.Value("config-file") != "" {
			return why, nil
		}
		for _, file := range filesIn(flag, value) {
			if start.HostPath(file) == "" && a.ClientScheme != nil {
				return fmt.Sprintf("etcd runs in a container that does not see %s (%s); "+
					"mount that directory at the same path, or choose a directory that is already mounted: --var directory=DIR", file, flag), nil
			}
			if file = start.HostPath(file); file == "" {
				continue
			}
			if _, err := host.Stat(ctx, file); errors.Is(err, fs.ErrNotExist) {
				return fmt.Sprintf("%s does not exist (%s)", file, flag), nil
			}
		}
		if nextstart.Unsupported(installed, flag) == "" {
			given = append(given, "--"+flag+"="+written)
		}
	}
	why, err := start.Refuses(ctx, host, given)
	if why != "" {
		why = "etcd " + installed + " refuses the settings: " + why
	}
	return why, plans.IgnoreImagined(err)
}

// compareFiles returns why etcd cannot use the files that its new settings name, or whom it would lock out.
func (a args) compareFiles(ctx context.Context, l engine.Look, before, after etcdunit.Start) ([]string, error) {
	was, next := startfile.Find(before), startfile.Find(after)
	if next.DependsOnVersion() {
		was.Version, _, _ = before.Version(ctx, l.Host, nil) // a plan may not know it
		next.Version = cmp.Or(a.version(), was.Version)
	}
	return startfile.Compare(ctx, l, was, next)
}

// runsOtherwise reports whether etcd does not run with the wanted settings, although its files
// have them. lacks is the flags that the process is seen to have with other values.
func (a args) runsOtherwise(ctx context.Context, l engine.Look, start etcdunit.Start) (is bool, lacks []string, err error) {
	u, err := l.Host.Unit(ctx, a.unit(l.Cluster))
	if err != nil {
		return false, nil, err
	}
	if u.ActiveState != "active" {
		return true, nil, nil
	}
	// A run that has failed may have replaced a file, and not restarted the member. One that replaces it now sees to that.
	if files := a.files(start); files != nil {
		for _, file := range start.WrittenSinceStart(ctx, l.Host, files...) {
			if _, err := l.Host.Stat(ctx, startfile.KeptName(file, l.RunID)); err != nil && startfile.Find(start).IsReadOnce(file) {
				return true, nil, nil
			}
		}
	}
	running, known, err := start.Running(ctx, l.Host, u.MainPID)
	if err != nil || !known {
		return false, nil, err
	}
	for flag, value := range a.settings() {
		if have := running[flag]; flag != "initial-cluster-state" && have != value && !nextstart.IsEqual(flag, have, value, false) {
			lacks = append(lacks, flag)
		}
	}
	slices.Sort(lacks)
	return len(lacks) > 0, lacks, nil
}
