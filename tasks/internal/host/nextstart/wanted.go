package nextstart

import (
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// ListUnapplied returns the flags of the wanted settings that start has with another meaning, sorted. It leaves out a
// flag whose value cannot be determined.
func ListUnapplied(wanted map[string]string, start etcdunit.Start) (differing []string) {
	settings := KeyByFlag(wanted)
	inFile := start.Value("config-file") != ""
	for _, flag := range slices.Sorted(maps.Keys(settings)) {
		set, unclear := start.Setting(flag)
		if unclear == "" && !IsEqual(flag, set.Value, settings[flag], inFile) {
			differing = append(differing, flag)
		}
	}
	return differing
}

// KeyByFlag returns settings by the name of their flag, and without spaces around their values.
func KeyByFlag(given map[string]string) map[string]string {
	settings := map[string]string{}
	for name, value := range given {
		settings[etcdflags.Name(name)] = strings.TrimSpace(value)
	}
	return settings
}
