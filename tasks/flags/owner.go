package flags

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// observeHost reads the settings of the host, and whether it has the user and the group that
// get the data.
func observeHost(ctx context.Context, l engine.Look, a settingsArgs) (settingsState, error) {
	st, err := observeSettings(ctx, l, a)
	if err != nil || st.Manager != "" {
		return st, err
	}
	return st, st.findOwner(ctx, l)
}

// ownerScript prints "user" if the user $1 does not exist, and "group" if the group $2 does not.
// A number or an empty name needs no entry.
const ownerScript = `case $1 in *[!0-9]*) id -u "$1" >/dev/null 2>&1 || echo user ;; esac
case $2 in *[!0-9]*) getent group "$2" >/dev/null 2>&1 || grep -q "^$2:" /etc/group || echo group ;; esac`

// findOwner adds a problem if a playbook could not give the data directory to its owner. It
// would notice that only after it has removed the old member.
func (st *settingsState) findOwner(ctx context.Context, l engine.Look) error {
	owner := map[string]string{"user": l.Cluster.User, "group": l.Cluster.Group}
	result, err := l.Host.Query(ctx, conn.Command{Argv: []string{"sh", "-c", ownerScript, "sh", owner["user"], owner["group"]}, Brief: true})
	if errors.Is(err, engine.ErrImagined) {
		return nil // a plan can look at files only
	}
	for _, kind := range strings.Fields(string(result.Stdout)) {
		missing := fmt.Sprintf("the %s %s does not exist", kind, owner[kind])
		if !slices.ContainsFunc(st.Problems, func(p string) bool { return strings.HasPrefix(p, missing) }) { // else the unit names it as well
			st.addProblem("%s, but the inventory gives it the data directory", missing)
		}
	}
	return err
}
