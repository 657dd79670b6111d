package flags

import (
	"context"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/host/owner"
)

// observeHost reads the settings of the host, and whether it has the user and the group that
// get the data.
func observeHost(ctx context.Context, l engine.Look, a settingsArgs) (settingsResults, error) {
	st, err := observeSettings(ctx, l, a)
	if err != nil || st.Manager != "" {
		return st, err
	}
	// A playbook that cannot give the data directory to its owner would notice that only
	// after it has removed the old member.
	all, err := owner.FindMissing(ctx, l.Host, l.Cluster.User, l.Cluster.Group)
	for _, missing := range all {
		if !slices.ContainsFunc(st.Problems, func(p string) bool { return strings.HasPrefix(p, missing) }) { // else the unit names it as well
			st.addProblem("%s, but the inventory sets it as the owner of the data directory", missing)
		}
	}
	return st, err
}
