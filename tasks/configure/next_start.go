package configure

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/flags"
)

// NextStart is what a unit would start, compared with the etcd that it runs.
type NextStart struct {
	etcdunit.Changes
	Version string `json:"version,omitempty"` // "" if it is not known
	// Problems say why the etcd that runs would not come back, each with its place.
	Problems []string `json:"problems,omitempty"`
}

// ReadNextStart compares start with the main process of its unit; pid is 0 if it has none. Only
// what has changed can be a problem: etcd has started with the rest.
func ReadNextStart(ctx context.Context, r conn.Reader, start etcdunit.Start, pid int) (n NextStart, err error) {
	if n.Problems, err = start.FindObstacles(ctx, r); err != nil || len(n.Problems) > 0 {
		if pid == 0 {
			n.Problems = nil
		}
		return n, err
	}
	version, source, askErr := start.Version(ctx, r, nil)
	n.Version = version
	if n.Changes, err = start.Changes(ctx, r, pid); err != nil {
		return n, err
	}
	if _, image := start.Image(); n.Program && !image && version == "" && path.Base(start.Program()) == "etcd" {
		if askErr != nil {
			source = askErr.Error()
		}
		n.Problems = append(n.Problems, "its program was replaced by one that does not run: "+source)
		return n, ctx.Err()
	}
	changed := n.Settings
	if len(n.Files) > 0 {
		changed = start.Flags()
	}
	if askErr != nil || len(changed) == 0 && !n.Program {
		return n, nil // the login may lack the permission to run etcd
	}
	if n.Problems, err = flags.FindRejected(ctx, r, start); err != nil || len(n.Problems) > 0 {
		return n, err
	}
	n.Problems, err = findUnusable(ctx, r, start, version, changed)
	return n, err
}

// findUnusable returns the settings among changed with which a member that has data cannot start.
func findUnusable(ctx context.Context, r conn.Reader, start etcdunit.Start, version string, changed []string) (problems []string, err error) {
	get := func(flag string) string { set, _ := start.Setting(flag); return set.Value }
	if why := findConflict(get, changed); why != "" {
		problems = append(problems, why)
	}
	isMissing := func(file string) bool {
		_, err := r.Stat(ctx, file)
		return errors.Is(err, fs.ErrNotExist)
	}
	var given []string
	for _, flag := range changed {
		set, _ := start.Setting(flag)
		if set.Value == "" || !etcdflags.IsKnown(flag) || flags.Unsupported(version, flag) != "" {
			continue // etcd ignores it
		}
		if file := start.HostPath(set.Value); strings.HasSuffix(flag, "-file") && file != "" && isMissing(file) {
			problems = append(problems, fmt.Sprintf("%s does not exist (%s)", file, set))
		}
		if get("config-file") == "" { // whose values have other forms than those of flags
			given = append(given, "--"+flag+"="+set.Value)
		}
	}
	if slices.Contains(changed, "data-dir") || slices.Contains(changed, "name") {
		if dir, _ := start.DataDir(); dir.Value != "" && isMissing(path.Join(dir.Value, "member")) {
			problems = append(problems, fmt.Sprintf("its data directory would be %s, which has no data of a member", dir.Value))
		}
	}
	why, err := start.Refuses(ctx, r, given)
	if why != "" {
		problems = append(problems, "etcd "+version+" refuses its settings: "+why)
	}
	return problems, err
}
