package inuse

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// NamedAfterData is a path that consists of a directory of the member, a dot, and a suffix.
type NamedAfterData struct{ Dir, Suffix string }

// Path returns the whole path.
func (n NamedAfterData) Path() string { return n.Dir + "." + n.Suffix }

// ListNamedAfterData returns the paths on a host that have the ID of a run in their name, and are named after the
// member's data: DATA_DIR.NAME, DATA_DIR/member.NAME and WAL_DIR.NAME. They are listed by the last ID in
// their name, which is that of the run that has given them the name. Neither directory itself is among them.
func ListNamedAfterData(ctx context.Context, r conn.Reader, c engine.Cluster) (byRun map[string][]NamedAfterData, err error) {
	dirs, err := listMemberDirs(ctx, r, c)
	if err != nil {
		return nil, err
	}
	var stems []string
	for _, dir := range dirs {
		stems = lists.AppendNew(lists.AppendNew(stems, dir), path.Join(dir, "member"))
	}
	byRun = map[string][]NamedAfterData{}
	for _, stem := range stems {
		parent, err := conn.Resolve(ctx, r, path.Dir(stem))
		var entries []conn.Info
		if err == nil {
			entries, err = r.ReadDir(ctx, parent)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
			return nil, err
		}
		for _, e := range entries {
			found := path.Join(path.Dir(stem), path.Base(e.Path))
			ending, isNamedAfter := strings.CutPrefix(found, stem+".")
			if ids := RunInName.FindAllString(ending, -1); isNamedAfter && len(ids) > 0 && !slices.Contains(dirs, found) {
				byRun[ids[len(ids)-1]] = lists.AppendNew(byRun[ids[len(ids)-1]], NamedAfterData{Dir: stem, Suffix: ending})
			}
		}
	}
	return byRun, nil
}

var RunInName = lazyregexp.New(`[0-9]{8}T[0-9]{6}Z-[0-9a-f]{4}`)

// IsWithin reports whether p is root or below it. A root that ends in ".*" matches all
// paths with that prefix in the same directory.
func IsWithin(p, root string) bool {
	prefix, siblings := strings.CutSuffix(root, ".*")
	if !siblings {
		return p == root || strings.HasPrefix(p, strings.TrimSuffix(root, "/")+"/")
	}
	rest, ok := strings.CutPrefix(p, prefix+".")
	return ok && rest != "" && rest[0] != '/'
}
