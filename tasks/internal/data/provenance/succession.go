package provenance

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// Succession is a restore, or the undo of a restore, that has given a cluster another ID.
type Succession struct {
	Run    string
	IsUndo bool `json:",omitempty"`
	// From and To are the cluster IDs. The ID from before a restore is "" if the old data was lost, moved or purged.
	From, To string
}

// setAside matches the suffix of a directory that a restore or an undo has kept.
var setAside = lazyregexp.New(`^\.(before|undone)-(.+?)(?:-by-(.+))?$`)

// ReadSuccessions returns the restores and undos that a host records, in and beside its data directory.
func ReadSuccessions(ctx context.Context, r conn.Reader, dataDir string) ([]Succession, error) {
	kept, err := listKeptDirs(ctx, r, dataDir)
	if err != nil {
		return nil, err
	}
	var all []Succession
	for _, dir := range append(kept, keptDir{path: dataDir}) {
		marker, isRestored, err := ReadMarker(ctx, r, dir.path)
		if err != nil {
			return nil, err
		}
		if !isRestored {
			continue
		}
		replaced, err := readReplacedID(ctx, r, dataDir, marker.Run, kept)
		if err != nil {
			return nil, err
		}
		all = append(all, Succession{Run: marker.Run, From: replaced, To: marker.ClusterID})
		if dir.undoneBy != "" {
			all = append(all, Succession{Run: dir.undoneBy, IsUndo: true, From: marker.ClusterID, To: replaced})
		}
	}
	return all, nil
}

// keptDir is data that a run has set aside.
type keptDir struct {
	path                 string
	replacedBy, undoneBy string // one of the two has the ID of the run
}

// ListSiblings lists the directory that contains dir.
func ListSiblings(ctx context.Context, r conn.Reader, dir string) ([]conn.Info, error) {
	parent, err := conn.Resolve(ctx, r, path.Dir(dir))
	if err != nil {
		return nil, err
	}
	return r.ReadDir(ctx, parent)
}

// listKeptDirs also looks into the data directory, because only member is replaced in a mount point.
func listKeptDirs(ctx context.Context, r conn.Reader, dataDir string) (all []keptDir, err error) {
	for _, live := range []string{path.Clean(dataDir), path.Join(dataDir, "member")} {
		entries, err := ListSiblings(ctx, r, live)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, e := range entries {
			suffix, isBeside := strings.CutPrefix(path.Base(e.Path), path.Base(live))
			parts := setAside.FindStringSubmatch(suffix)
			switch {
			case !isBeside || parts == nil || !e.Mode.IsDir():
			case parts[1] == "before":
				all = append(all, keptDir{path: e.Path, replacedBy: parts[2]})
			default:
				all = append(all, keptDir{path: e.Path, undoneBy: cmp.Or(parts[3], parts[2])})
			}
		}
	}
	return all, nil
}

// readReplacedID returns the ID of the cluster that a restore has replaced; "" if the host does not record it. Only the
// restore of a serving cluster has a restore point.
func readReplacedID(ctx context.Context, r conn.Reader, dataDir, run string, kept []keptDir) (string, error) {
	point, err := ReadPoint(ctx, r, dataDir, run)
	if !errors.Is(err, fs.ErrNotExist) {
		return point.ClusterID, err
	}
	old := lists.Find(kept, func(d keptDir) bool { return d.replacedBy == run })
	if old == nil {
		return "", nil
	}
	owner, _ := inspect.OwnerOfData(ctx, r, old.path, etcdunit.Start{}) // the data may have been replaced because it was damaged
	return owner.Cluster, ctx.Err()
}

// ExplainID returns the last of the successions that lead from one cluster ID to another; nil if none do. recorded has
// the successions of all hosts. isProven is false if the way begins with a restore of which no host knows what it replaced.
func ExplainID(recorded []Succession, from, to string) (last *Succession, isProven bool) {
	steps := lists.Filter(recorded, func(s Succession) bool {
		isKnownElsewhere := slices.ContainsFunc(recorded, func(o Succession) bool { return o.Run == s.Run && o.To == s.To && o.From != "" })
		return s.To != "" && (s.From != "" || !isKnownElsewhere)
	})
	slices.SortStableFunc(steps, func(a, b Succession) int { return strings.Compare(b.Run, a.Run) }) // the newest first
	earlier := []string{to}
	for i := 0; i < len(earlier); i++ {
		for _, s := range steps {
			if s.To == earlier[i] {
				earlier = lists.AppendNew(earlier, s.From)
			}
		}
	}
	isProven = slices.Contains(earlier, from)
	isLater := slices.ContainsFunc(steps, func(s Succession) bool { return s.To == from && slices.Contains(earlier, s.From) && s.From != "" })
	mayBeEarlier := slices.Contains(earlier, "") && !isLater
	if from == to || (!isProven && !mayBeEarlier) {
		return nil, false
	}
	return lists.Find(steps, func(s Succession) bool { return s.To == to }), isProven
}
