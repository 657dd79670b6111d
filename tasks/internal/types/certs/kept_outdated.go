package certs

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
)

// isKeptOutdated reports whether other runs have made the certificate that this run has kept for a file worse
// than the present one: they have replaced the file again, or removed the old authority. seen has both.
func isKeptOutdated(ctx context.Context, l engine.Look, file string, seen map[string]pki.File) (bool, error) {
	kept := seen[startfile.KeptName(file, l.RunID)]
	if !kept.Exists {
		return false, nil
	}
	if y, err := readLayout(ctx, l); err == nil { // settings that cannot be read must not stop a rescue
		var trusted pki.Chain
		for _, authorities := range y.authorities {
			trusted = append(trusted, y.seen[authorities].Chain...)
		}
		if seen[file].Chain.IsIssued(trusted) && !kept.Chain.IsIssued(trusted) {
			return true, nil
		}
	}
	all, err := l.Host.ReadDir(ctx, path.Dir(file))
	if err != nil {
		return false, err
	}
	prefix, name := startfile.KeptName(path.Base(file), ""), startfile.KeptName(path.Base(file), l.RunID)
	own := slices.IndexFunc(all, func(i conn.Info) bool { return path.Base(i.Path) == name })
	// Later runs come after it by name. One that has kept an older file has ended before this run was resumed.
	return own >= 0 && slices.ContainsFunc(all[own+1:], func(i conn.Info) bool {
		return strings.HasPrefix(path.Base(i.Path), prefix) && !i.MTime.Before(all[own].MTime)
	}), nil
}
