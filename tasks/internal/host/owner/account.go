package owner

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// script prints "user" if the user $1 does not exist, and "group" if the group $2 does not.
// A number or an empty name needs no entry.
const script = `case $1 in *[!0-9]*) id -u "$1" >/dev/null 2>&1 || echo user ;; esac
case $2 in *[!0-9]*) getent group "$2" >/dev/null 2>&1 || grep -q "^$2:" /etc/group || echo group ;; esac`

// FindMissing returns a clause such as "the user etcd does not exist" for each of the two that the host lacks.
// It finds none in a plan that has changed the host before: that can read files only.
func FindMissing(ctx context.Context, r conn.Reader, user, group string) (missing []string, err error) {
	result, err := r.Query(ctx, conn.Command{Argv: []string{"sh", "-c", script, "sh", user, group}, Brief: true})
	if errors.Is(err, engine.ErrImagined) {
		return nil, nil
	}
	names := map[string]string{"user": user, "group": group}
	for kind := range strings.FieldsSeq(string(result.Stdout)) {
		missing = append(missing, fmt.Sprintf("the %s %s does not exist", kind, names[kind]))
	}
	return missing, err
}
