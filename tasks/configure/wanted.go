package configure

import (
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// ListUnapplied returns the flags of the wanted settings that start has with another meaning, sorted. It leaves out a
// flag whose value cannot be determined.
func ListUnapplied(wanted map[string]string, start etcdunit.Start) (differing []string) {
	settings := args{Settings: wanted}.settings()
	inFile := start.Value("config-file") != ""
	for _, flag := range slices.Sorted(maps.Keys(settings)) {
		set, unclear := start.Setting(flag)
		if unclear == "" && !isEqual(flag, set.Value, settings[flag], inFile) {
			differing = append(differing, flag)
		}
	}
	return differing
}
