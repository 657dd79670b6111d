package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/inuse"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Remove permanently deletes a file or a directory.
func Remove() *engine.Type {
	return engine.Define(engine.Spec[removeArgs, removeState, removeResults]{
		Name: "remove",
		Doc: "Permanently deletes a file or a directory. Use move if it may be needed again. Only paths below the cluster's " +
			"remove_roots can be deleted (by default the data directory, and paths with its name and a suffix, such as " +
			"/var/lib/etcd.old), paths with the run's own ID in their name, paths that a finished run on this cluster created with its ID in the name, and the directories of etcdplay schedule. Mount " +
			"points, and paths through a symbolic link other than one to the data directory, are refused.",
		Effect: engine.Destroy, Where: engine.OnHost, Retryable: true, Usual: engine.Usual{Seconds: 0.05},
		Check: checkRemove, Observe: observeRemove, Plan: planNamedRemoval, Guard: guardRemove, Apply: applyRemove,
		Settle: settleRemove, Verify: verifyRemove, Advance: advanceRemove,
		Footprint: atPath[removeArgs, removeState](func(a removeArgs) string { return a.Path }),
	})
}

type removeArgs struct {
	Path      string `play:"path,required,abspath,nosecret" doc:"The file or directory to delete."`
	Recursive bool   `play:"recursive" doc:"Delete a directory with everything in it." default:"false"`
}

type removeResults struct {
	Path    string `play:"path" doc:"The path."`
	Removed bool   `play:"removed" doc:"Whether there was a file or directory to delete."`
}

type removeState struct {
	pathState
	Entries int      `json:"entries"`       // directly in the directory
	Allowed bool     `json:"allowed"`       // within the roots
	Roots   []string `json:"roots"`         // nil only if not observed
	Link    string   `json:"link"`          // the first parent that is a symbolic link
	Use     string   `json:"use,omitempty"` // why what another run has moved aside is in use again
}

func checkRemove(a removeArgs) error {
	if !path.IsAbs(a.Path) || path.Clean(a.Path) != a.Path || strings.ContainsFunc(a.Path, unicode.IsControl) {
		return &engine.ArgError{Arg: "path", Text: fmt.Sprintf("%q is not an absolute path in its shortest form.", a.Path)}
	}
	if strings.Count(a.Path, "/") < 2 {
		return &engine.ArgError{Arg: "path", Text: fmt.Sprintf("%q is directly below the root directory. Such paths are never deleted.", a.Path)}
	}
	return nil
}

func observeRemove(ctx context.Context, l engine.Look, a removeArgs) (removeState, error) {
	s := removeState{Roots: append([]string{}, l.Cluster.RemoveRoots...)}
	isOfThisRun := l.RunID != "" && strings.Contains(path.Base(a.Path), l.RunID) // only this run creates such names
	s.Allowed = isOfThisRun || scheduled.MatchString(a.Path)
	if len(s.Roots) == 0 && l.Cluster.DataDir != "" {
		s.Roots = append(s.Roots, l.Cluster.DataDir, l.Cluster.DataDir+".*")
	}
	s.Allowed = s.Allowed || slices.ContainsFunc(s.Roots, func(root string) bool { return inuse.IsWithin(a.Path, root) })
	if s.Allowed = s.Allowed || isLeftByRun(l, a.Path) || isLeftByKill(ctx, l, a.Path); !s.Allowed {
		return s, nil // the path is not even read
	}
	var err error
	if s.Link, err = symlinkAbove(ctx, l.Host, l.Cluster, a.Path); err != nil || s.Link != "" {
		return s, err
	}
	if s.pathState, err = statPath(ctx, l.Host, a.Path); err != nil || !s.Exists || !s.Mode.IsDir() {
		return s, err
	}
	if id := inuse.RunInName.FindString(path.Base(a.Path)); id != "" && id != l.RunID {
		if s.Use, err = inuse.FindUse(ctx, l.Host, l.Cluster, a.Path); err != nil {
			return s, err
		}
	}
	entries, err := l.Host.ReadDir(ctx, a.Path)
	if errors.Is(err, fs.ErrNotExist) {
		s.pathState, err = pathState{Looked: true}, nil
	}
	s.Entries = len(entries)
	return s, err
}

// isLeftByRun reports whether the journal of a finished run shows that it has made this path on the host, or
// the snapshot that the path is a record of.
func isLeftByRun(l engine.Look, p string) bool {
	r := findFinishedRun(l, inuse.RunInName.FindString(path.Base(p)))
	if r == nil {
		return false
	}
	for _, t := range r.History {
		if !t.Changed || t.Host != l.Host.Name() || t.Results.IsNull() || !t.Results.Type().IsObjectType() {
			continue
		}
		for _, v := range t.Results.AsValueMap() {
			if v.Type() == cty.String && !v.IsNull() && slices.Contains([]string{v.AsString(), v.AsString() + ".json", v.AsString() + ".trial.json"}, p) {
				return true
			}
		}
	}
	return false
}

// isLeftByKill reports whether the path is one that the command purge finds without the result of a task: the
// temporary file of a writer that has died, or what is named after the member's data and a finished run of this cluster.
// What cannot be read is neither.
func isLeftByKill(ctx context.Context, l engine.Look, p string) bool {
	if isTemporary(p) {
		abandoned, _ := listAbandoned(ctx, l.Host, path.Dir(p))
		return slices.Contains(abandoned, engine.StagedCopy{Path: p})
	}
	ids := inuse.RunInName.FindAllString(path.Base(p), -1)
	if len(ids) == 0 || findFinishedRun(l, ids[len(ids)-1]) == nil {
		return false
	}
	named, _ := inuse.ListNamedAfterData(ctx, l.Host, l.Cluster)
	return slices.ContainsFunc(named[ids[len(ids)-1]], func(n inuse.NamedAfterData) bool { return n.Path() == p })
}

// findFinishedRun returns nil unless this machine has the record of the run, which has ended on this cluster.
func findFinishedRun(l engine.Look, id string) *runs.Record {
	if id == "" || l.StateDir == "" {
		return nil
	}
	r, err := runs.OpenRun(l.StateDir, id)
	if err != nil || r.Cluster != l.Cluster.Name || (r.State != runs.RunOK && r.State != runs.RunAborted) {
		return nil
	}
	return r
}

// scheduled matches the directories that the playbook schedule creates, the units of its recorder, and the metrics that its
// services write. Nobody else has such names.
var scheduled = lazyregexp.New(`^/(etc|opt|var/lib)/etcdplay-[^/]+(/.+)?$|/etcdplay-[^/]+\.prom$|^/etc/systemd/system/etcdplay-(record|refresh)-[^/]+\.(service|timer)$`)

func planRemove(p engine.Planning, a removeArgs, s removeState) (engine.Planned, removeResults) {
	r := removeResults{Path: a.Path, Removed: true}
	if !p.Observed {
		return engine.Planned{Needed: true, Summary: plans.ShowArg(p, "path", a.Path) + ": delete", Unknown: unknownResults(p, "removed", "path")}, r
	}
	switch {
	case !s.Allowed || s.Link != "": // so it was not observed, and the guard refuses it
		return engine.Planned{Needed: true, Summary: fmt.Sprintf("%q: delete", a.Path)}, r
	case s.Exists && s.Mode.IsDir():
		return engine.Planned{Needed: true, Summary: fmt.Sprintf("%q: delete with everything in it", a.Path)}, r
	case s.Exists:
		return engine.Planned{Needed: true, Summary: fmt.Sprintf("%q: delete", a.Path)}, r
	}
	r.Removed = false
	return engine.Planned{Summary: fmt.Sprintf("%q: does not exist", a.Path)}, r
}

func guardRemove(_ string, a removeArgs, s removeState, _ *world.World) (v world.Verdict) {
	if s.Roots == nil {
		return v // not observed
	}
	if len(s.Roots) == 0 && !s.Allowed {
		v.Checks = append(v.Checks, plans.Check("within-remove-roots", false,
			"set data_dir or remove_roots of the cluster in the inventory", "the inventory does not allow deleting any path"))
		return v
	}
	v.Checks = append(v.Checks, plans.Check("within-remove-roots", s.Allowed,
		"move it aside instead, or add its directory to remove_roots of the cluster in the inventory",
		"%q is %s of %s", a.Path, map[bool]string{true: "owned by this run, or inside one", false: "outside"}[s.Allowed], strings.Join(s.Roots, ", ")))
	if !s.Allowed {
		return v
	}
	v.Checks = append(v.Checks, plans.Check("no-symbolic-link", s.Link == "",
		"use the real path", "%s", linkText(a.Path, s.Link)))
	if !s.Exists {
		return v
	}
	v.Checks = append(v.Checks, plans.Check("no-mount-point", !s.Mount,
		"unmount it first, or delete its files by name", "%q is %s", a.Path, mountText(s.pathState)))
	if s.Use != "" {
		v.Checks = append(v.Checks, plans.Check("not-in-use", false, "leave it where it is", "%q is not old data any more: %s", a.Path, s.Use))
	}
	if s.Mode.IsDir() && !a.Recursive && s.Entries > 0 {
		v.Checks = append(v.Checks, plans.Check("empty", false,
			"set recursive = true to delete everything in it", "%q is a directory with %d entries", a.Path, s.Entries))
	}
	return v
}

func linkText(p, link string) string {
	if link == "" {
		return fmt.Sprintf("no directory above %q is a symbolic link", p)
	}
	return fmt.Sprintf("%q, above %q, is a symbolic link", link, p)
}

func applyRemove(ctx context.Context, h engine.Hands, a removeArgs, s removeState) (removeResults, error) {
	r := removeResults{Path: a.Path, Removed: s.Exists}
	if !s.Exists {
		return r, nil
	}
	return r, h.Host.Remove(ctx, a.Path, a.Recursive)
}

func settleRemove(ctx context.Context, l engine.Look, a removeArgs, before removeState) (engine.Settlement, removeResults, error) {
	r := removeResults{Path: a.Path, Removed: before.Exists}
	now, err := observeRemove(ctx, l, a)
	switch {
	case err != nil:
		return "", r, err
	case now.Exists && !now.Same(before.pathState):
		return engine.Conflict, r, nil
	}
	return plans.Settlement(!now.Exists, a.Recursive && now.Entries < before.Entries), r, nil
}

func verifyRemove(ctx context.Context, l engine.Look, a removeArgs, _ removeResults) error {
	s, err := statPath(ctx, l.Host, a.Path)
	if err == nil && s.Exists {
		return fmt.Errorf("%s still exists", a.Path)
	}
	return err
}

func advanceRemove(host, _ string, a removeArgs, r removeResults, w *world.World) {
	if r.Removed {
		w.Host(host).Delete(a.Path)
	}
}
