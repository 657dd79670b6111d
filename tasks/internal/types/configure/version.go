package configure

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

var wholeVersion = lazyregexp.New(`^v?\d+\.\d+\.\d+$`)

// version returns the version that etcd will run; "" if it is the present one.
func (a args) version() string {
	return strings.TrimPrefix(plans.ValueOr(a.Version, ""), "v")
}

// checkVersion refuses a version whose settings are not known.
func (a args) checkVersion() error {
	if a.Version == nil {
		return nil
	}
	_, known := etcdflags.Release(*a.Version)
	switch releases := etcdflags.Releases(); {
	case !wholeVersion.MatchString(*a.Version):
		return &engine.ArgError{Arg: "version", Text: "it must be a full version, such as 3.6.16."}
	case !known:
		return &engine.ArgError{Arg: "version", Text: fmt.Sprintf("the settings of etcd %s are not known. Known versions: %s.", *a.Version, strings.Join(releases, ", "))}
	case a.Member != nil:
		return &engine.ArgError{Arg: "version", Text: "it cannot be combined with member, because a new member runs the version that its host has."}
	}
	return nil
}

const skipSAN = "peer-skip-client-san-verification"

// translation is what changes for another version.
type translation struct {
	settings []string // the flags that differ, sorted
	image    bool     // of the container
	steps    []string // in words: "replace debug with log-level", "remove proxy"
}

// translate gives the member the settings that its next version knows, and its container the
// image of that version. Settings that the task is given are left to configure.
func (a args) translate(ctx context.Context, c *etcdunit.Configuration) (t translation, err error) {
	version, given, settings := a.version(), a.settings(), map[string]string{}
	if version == "" {
		return t, nil
	}
	for _, flag := range c.Flags() {
		if _, ok := given[flag]; !ok {
			settings[flag], _ = c.Value(flag)
		}
	}
	changes, undecided := etcdflags.Translate(version, settings)
	if len(undecided) > 0 {
		return t, refuseUndecided(version, undecided, c.Start())
	}
	if file, _ := c.Value("config-file"); file != "" && releases.Minor(version) == "3.5" && settings[skipSAN] == "true" {
		set, _ := c.Start().Setting(skipSAN)
		return t, fmt.Errorf("%s: etcd 3.5 does not read this from a configuration file, and would refuse the certificates of some peers; "+
			"fix those certificates, then remove the setting", set)
	}
	t.settings = slices.Sorted(maps.Keys(changes))
	replaced := map[string][]string{} // by what they are replaced with
	for _, flag := range t.settings {
		if changes[flag] != "" {
			continue
		}
		successors, _ := etcdflags.Translate(version, map[string]string{flag: settings[flag]})
		maps.DeleteFunc(successors, func(next, _ string) bool { return changes[next] == "" })
		for next := range successors {
			successors[next] = changes[next] // feature gates are joined with those of other settings
		}
		if err := c.Replace(ctx, flag, successors); err != nil {
			return t, err
		}
		by := strings.Join(slices.Sorted(maps.Keys(successors)), " and ")
		replaced[by] = append(replaced[by], flag)
	}
	for _, by := range slices.Sorted(maps.Keys(replaced)) {
		if by == "" {
			t.steps = append(t.steps, "remove "+strings.Join(replaced[by], " and "))
		} else {
			t.steps = append(t.steps, "replace "+strings.Join(replaced[by], " and ")+" with "+by)
		}
	}
	for _, flag := range t.settings {
		if have, _ := c.Value(flag); changes[flag] != "" && have != changes[flag] {
			if err := c.Set(ctx, flag, changes[flag]); err != nil {
				return t, err
			}
			t.steps = append(t.steps, "change "+flag)
		}
	}
	// Beside a configuration file, etcd ignores flags, but refuses those that it does not know.
	if left := nextstart.FindUnsupported(version, c.Start()); len(left) > 0 {
		return t, errors.New(strings.Join(left, "; "))
	}
	tag, err := c.SetVersion(ctx, version)
	if t.image = tag != ""; t.image {
		t.steps = append(t.steps, "change the image to "+tag)
	}
	return t, err
}

// refuseUndecided says which settings a version does not support, where they are, and what a
// person has to decide.
func refuseUndecided(version string, undecided []string, start etcdunit.Start) error {
	var reasons []string
	for _, flag := range undecided {
		set, _ := start.Setting(flag)
		reasons = append(reasons, fmt.Sprintf("%s: %s", set, nextstart.Unsupported(version, flag)))
	}
	return errors.New(strings.Join(reasons, "; "))
}
