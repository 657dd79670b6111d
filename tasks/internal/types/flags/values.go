package flags

import (
	"context"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func sensitiveOfSettings(a settingsArgs) []string {
	if a.Values && plans.ValueOr(a.Sensitive, true) {
		return []string{"values", "running_values"}
	}
	return nil
}

// recallSettings returns the present settings, because a host has no history of them.
func recallSettings(ctx context.Context, l engine.Look, a settingsArgs, _ settingsResults) (settingsResults, error) {
	return observeHost(ctx, l, a)
}

// listValues returns the settings by flag. It returns nil unless all are known, because a playbook would take a
// missing one for etcd's default.
func listValues(start etcdunit.Start) *map[string]string {
	if !start.ShowsAll() {
		return nil
	}
	values := map[string]string{}
	for _, flag := range start.Flags() {
		set, why := start.Setting(flag)
		if why != "" {
			return nil
		}
		isForWrapper := strings.HasPrefix(set.Name, "ETCD_") && !etcdflags.IsKnown(flag) // such as ETCD_IMAGE_TAG
		if !isForWrapper {
			values[flag] = set.Value
		}
	}
	return &values
}
