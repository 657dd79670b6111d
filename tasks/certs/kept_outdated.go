package certs

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/lists"
)

// isKeptOutdated reports whether other runs have made the certificate that this run has kept for a file worse
// than the present one: they have replaced the file again, or removed the old authority. seen has both.
func isKeptOutdated(ctx context.Context, l engine.Look, file string, seen map[string]hostFile) (bool, error) {
	kept := seen[keptName(file, l.RunID)]
	if !kept.exists {
		return false, nil
	}
	if y, err := readLayout(ctx, l); err == nil { // settings that cannot be read must not stop a rescue
		var trusted chain
		for _, authorities := range y.authorities {
			trusted = append(trusted, y.seen[authorities].chain...)
		}
		if isIssued(seen[file].chain, trusted) && !isIssued(kept.chain, trusted) {
			return true, nil
		}
	}
	all, err := l.Host.ReadDir(ctx, path.Dir(file))
	if err != nil {
		return false, err
	}
	all = lists.Filter(all, func(i conn.Info) bool { return strings.HasPrefix(path.Base(i.Path), keptName(path.Base(file), "")) })
	slices.SortStableFunc(all, func(a, b conn.Info) int { return a.MTime.Compare(b.MTime) }) // then by the IDs of the runs
	return len(all) > 0 && !strings.HasSuffix(all[len(all)-1].Path, keptName("", l.RunID)), nil
}
