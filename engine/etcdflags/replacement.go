package etcdflags

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Translate returns how settings have to be changed for a release, by flag; an empty value
// means that the setting has to be removed. undecided are the flags without which etcd would lack
// something that clients or members may rely on, so that a person has to decide; Advice says what to do.
// Defaults that differ between releases are not set.
func Translate(release string, settings map[string]string) (changed map[string]string, undecided []string) {
	release, known := Release(release)
	if !known {
		return nil, nil
	}
	changed = map[string]string{}
	gates := settings[gatesFlag]
	for _, flag := range slices.Sorted(maps.Keys(settings)) {
		value := settings[flag]
		if accepts(release, flag, value) && !isSetTwice(release, flag, settings) {
			continue
		}
		successors, ok := successorsOf(release, flag, value)
		if !ok {
			undecided = append(undecided, flag)
			continue
		}
		changed[flag] = ""
		for _, s := range successors {
			if s.flag == gatesFlag && flag != gatesFlag {
				changed[gatesFlag] = "" // they are joined below
				gates = addGate(gates, s.value)
			} else if settings[s.flag] != s.value || s.flag == flag {
				changed[s.flag] = s.value
			}
		}
	}
	if _, joined := changed[gatesFlag]; joined && Has(release, gatesFlag) {
		changed[gatesFlag] = withoutLater(release, gates)
	}
	return changed, undecided
}

// setting is a flag with its value.
type setting struct{ flag, value string }

const gatesFlag = "feature-gates"

// accepts reports whether a release starts with a setting. One that no known release has is not
// etcd's, such as a variable of its unit.
func accepts(release, flag, value string) bool {
	if !Has(release, flag) {
		return !IsKnown(flag)
	}
	switch flag {
	case "logger":
		return value != "capnslog" || release == "3.4"
	case "v2-deprecation":
		return value != "not-yet" || release == "3.5"
	case "discovery-fallback":
		return value != "proxy" || release == "3.4" || release == "3.5"
	case "auto-compaction-mode":
		return value != "" || release == "3.4" || release == "3.5"
	case gatesFlag:
		return withoutLater(release, value) == value
	}
	return true
}

// isSetTwice reports whether a setting has both its old and its new name, and the release
// refuses that. An older release ignores the variable or the key that it does not know.
func isSetTwice(release, flag string, settings map[string]string) bool {
	bare, experimental := strings.CutPrefix(flag, "experimental-")
	if gate := featureGates()[bare]; experimental && gate != "" {
		return Has(release, gatesFlag) && strings.Contains(settings[gatesFlag], gate)
	}
	_, twice := settings[bare]
	return experimental && twice && Has(release, bare)
}

// successorsOf returns the settings of a release that have the effect of one that it does not
// accept. ok is false if none has it, and clients or members may rely on it.
func successorsOf(release, flag, value string) (successors []setting, ok bool) {
	bare, experimental := strings.CutPrefix(flag, "experimental-")
	on, err := strconv.ParseBool(value)
	switch gate := featureGates()[bare]; {
	case value == "":
		return nil, true
	case flag == gatesFlag:
		return flagsOf(release, value)
	case experimental && Has(release, bare):
		return []setting{{bare, value}}, true
	case experimental && gate != "" && Has(release, gatesFlag):
		return []setting{{gatesFlag, gate + "=" + value}}, true
	case !experimental && Has(release, "experimental-"+flag):
		return []setting{{"experimental-" + flag, value}}, true
	}
	switch bare {
	case "discovery", "discovery-endpoints":
		// Members are only upgraded once they have data, and etcd reads it before that. Without
		// either, a member that loses its data would start a cluster of its own.
		return []setting{{"initial-cluster-state", "existing"}}, true
	case "debug":
		if on {
			return []setting{{"log-level", "debug"}}, true
		}
		return nil, err == nil
	case "log-output":
		if strings.Contains(value, ",") {
			return []setting{{"log-outputs", value}}, true
		}
		return nil, true // 3.4 warns of a single one, and does not use it
	case "enable-v2":
		return nil, err == nil && !on
	case "enable-v2v3":
		return nil, false
	case "proxy":
		return nil, value == "off"
	case "max-learners":
		n, err := strconv.Atoi(value)
		return nil, err == nil && n <= 1 // which is what older releases allow
	case "logger", "v2-deprecation", "discovery-fallback", // the release has one value left
		"log-format", "log-package-levels", "warning-unary-request-duration", // which only change the log
		"next-cluster-version-compatible": // for a 3.4 among members of 3.5
		return nil, true
	}
	return nil, strings.HasPrefix(flag, "discovery-") || strings.HasPrefix(flag, "proxy-")
}

// addGate adds a feature gate to others, in place of one with the same name.
func addGate(gates, gate string) string {
	all := strings.Split(gates, ",")
	all = slices.DeleteFunc(all, func(g string) bool { return g == "" || nameOf(g) == nameOf(gate) })
	return strings.Join(append(all, gate), ",")
}

func nameOf(gate string) string {
	name, _, _ := strings.Cut(gate, "=")
	return strings.TrimSpace(name)
}

// withoutLater returns feature gates without those that came after a release, for features that
// it does not have.
func withoutLater(release, gates string) string {
	if release != "3.6" {
		return gates
	}
	all := strings.Split(gates, ",")
	all = slices.DeleteFunc(all, func(g string) bool {
		return slices.Contains([]string{"FastLeaseKeepAlive", "PriorityRequest"}, nameOf(g))
	})
	return strings.Join(all, ",")
}

// flagsOf returns the flags that a release without feature gates has for them.
func flagsOf(release, gates string) (flags []setting, ok bool) {
	if Has(release, gatesFlag) {
		return nil, true // withoutLater has what is left
	}
	for gate := range strings.SplitSeq(gates, ",") {
		_, value, _ := strings.Cut(gate, "=")
		on, err := strconv.ParseBool(strings.TrimSpace(value))
		switch nameOf(gate) {
		case "AllAlpha", "SetMemberLocalAddr":
			if on || err != nil {
				return nil, false
			}
		case "AllBeta":
			if !on || err != nil {
				return nil, false
			}
		}
		for flag, name := range featureGates() {
			if name == nameOf(gate) && Has(release, "experimental-"+flag) {
				flags = append(flags, setting{"experimental-" + flag, strconv.FormatBool(on)})
			}
		}
	}
	return flags, true
}
