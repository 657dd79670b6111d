package etcdunit

import (
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/source"
)

// Ineffective is a setting that is written on a host, and that etcd does not use.
type Ineffective struct {
	Setting
	Why string // a clause
}

// ListIneffective returns the settings in the files of the unit and of etcd that have no effect. version may be "".
func (s Start) ListIneffective(version string) []Ineffective {
	if s.whyUnread != "" || len(s.Argv) == 0 {
		return nil
	}
	return slices.Concat(s.listBesideConfig(), s.listUnknown(version), s.listOverridden())
}

// listBesideConfig returns the flags and variables that differ from the configuration file.
func (s Start) listBesideConfig() (all []Ineffective) {
	file := s.settings["config-file"]
	if file.Value == "" {
		return nil
	}
	given := settingsOf(s.Env, s.Args)
	for _, flag := range slices.Sorted(maps.Keys(given)) {
		set := given[flag]
		set.At = source.Locate(s.sources[:len(s.sources)-1], set.Name, set.Value, set.Value == "true") // the last source is that file
		isIgnored := flag != "config-file" && etcdflags.IsKnown(flag) && set.Value != s.settings[flag].Value
		if isIgnored && !isPackaged(set.At) && !strings.Contains(set.Value, cmdline.Unknown) {
			all = append(all, Ineffective{set, "with --config-file, etcd ignores all other flags and variables, and reads only " + file.Value})
		}
	}
	return all
}

// listUnknown returns the variables and keys that etcd skips. It refuses to start with an unknown flag. A name that is not
// close to that of any flag is probably meant for a wrapper.
func (s Start) listUnknown(version string) (all []Ineffective) {
	release, isKnownRelease := etcdflags.Release(version)
	for _, flag := range slices.Sorted(maps.Keys(s.settings)) {
		set := s.settings[flag]
		isKey := s.settings["config-file"].Value != "" && flag != "config-file"
		why := ""
		switch {
		case strings.HasPrefix(set.Name, "--"):
		case isKey && strings.Contains(flag, "_") && etcdflags.IsKnown(etcdflags.Name(flag)):
			why = "the key is spelled " + etcdflags.Name(flag)
		case !etcdflags.IsKnown(flag) && etcdflags.Closest(flag) != "":
			why = "etcd has no such setting, but has " + etcdflags.Closest(flag)
		case !etcdflags.IsKnown(flag), !isKnownRelease:
		case !etcdflags.Has(release, flag), etcdflags.Since(version, flag) != "":
			why = "etcd " + version + " does not have it"
		case isKey && etcdflags.WhyNoKey(version, flag) != "":
			why = "etcd " + version + " does not read it from a configuration file"
		}
		if why == "" {
			continue
		}
		if set.At = s.locate(set); !isPackaged(set.At) {
			all = append(all, Ineffective{set, why})
		}
	}
	return all
}

// assignment matches a line of a unit file or an environment file that sets one variable to a plain value.
var assignment = lazyregexp.New(`^\s*(export\s+)?(?:Environment=)?["']?(ETCD_[A-Z0-9_]+)=["']?([^"'%$\\\s]+)["']?\s*$`)

// listOverridden returns the variables in the files of the unit that do not reach etcd with their values.
func (s Start) listOverridden() (all []Ineffective) {
	if !s.ShowsAll() || s.settings["config-file"].Value != "" {
		return nil
	}
	for _, file := range s.unit.Sources {
		for i, line := range strings.Split(file.Text, "\n") {
			parts := assignment.FindStringSubmatch(line)
			if parts == nil || isPackaged(file.Path) || !etcdflags.IsKnown(etcdflags.Name(parts[2])) {
				continue
			}
			set := newSetting(etcdflags.Name(parts[2]), parts[2], parts[3])
			set.At = file.NameLine(i + 1)
			if why := s.explainOverridden(set, parts[1] != ""); why != "" {
				all = append(all, Ineffective{set, why})
			}
		}
	}
	return all
}

// explainOverridden returns "" if the setting is in effect. A playbook overrides those of membership on purpose.
func (s Start) explainOverridden(set Setting, isExported bool) string {
	effective, isSet := s.settings[set.Flag]
	switch {
	case effective.Value == set.Value, strings.Contains(effective.Value, cmdline.Unknown):
		return ""
	case isExported && s.unit.Env[set.Name] == "":
		return "systemd skips a line that begins with export"
	case etcdflags.Membership(set.Flag) != "":
		return ""
	case isSet:
		return "it is overridden in " + s.locate(effective)
	}
	return "it does not reach etcd, because it is reset later, is outside of [Service], or is not passed on"
}

// isPackaged reports whether a file has the defaults of a package, which a site overrides on purpose.
func isPackaged(file string) bool {
	return strings.HasPrefix(file, "/lib/") || strings.HasPrefix(file, "/usr/lib/")
}
