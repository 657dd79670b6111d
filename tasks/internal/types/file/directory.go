package file

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/preserve"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Directory makes sure that a directory exists.
func Directory() *engine.Type {
	return engine.Define(engine.Spec[directoryArgs, directoryState, directoryResults]{
		Name: "directory", Purpose: engine.SetsOwner,
		DeedOf: func(a directoryArgs, _ map[string]bool) engine.Deed {
			return engine.Deed{Path: a.Path}
		},
		Doc: "Makes sure that a directory exists, with the given mode and owner. Missing parents are created with mode 0755. " +
			"Existing parents, and files in the directory, are not changed. If the member's data directory or a parent directory is a " +
			"symbolic link, the task applies to the link's target. If the run has moved a directory away from the path, the new one gets its " +
			"ACL, SELinux label and other extended attributes. Otherwise a new data directory gets the label of the host's policy.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Usual: engine.Usual{Seconds: 0.05},
		Observe: observeDirectory, Plan: plans.Saying("create a directory, or set its mode and owner", planDirectory), Guard: guardDirectory, Apply: applyDirectory,
		Settle: settleDirectory, Verify: verifyDirectory, Advance: advanceDirectory,
		Footprint: footprintOfDirectory,
	})
}

type directoryArgs struct {
	Path    string  `play:"path,required,abspath,nosecret" doc:"The directory."`
	Mode    *string `play:"mode,mode" doc:"Its permission bits." default:"0700 for a new directory, else unchanged"`
	Owner   *string `play:"owner,nosecret" doc:"Its owner: a name, or a decimal uid." default:"unchanged"`
	Group   *string `play:"group,nosecret" doc:"Its group: a name, or a decimal gid." default:"unchanged"`
	KeepACL bool    `play:"keep_acl" doc:"Apply mode and group only if the directory has no ACL, since both change what an ACL grants." default:"false"`
}

type directoryResults struct {
	Changed bool   `play:"changed" doc:"Whether anything had to be done."`
	Path    string `play:"path" doc:"The directory; for a symbolic link, its target."`
}

type directoryState struct {
	pathState
	Mismatch  []string `json:"mismatch"`            // differences to the arguments: "mode 0755 -> 0700"
	Target    string   `json:"target,omitempty"`    // what the other fields describe, if the path is a symbolic link
	Unmounted bool     `json:"unmounted,omitempty"` // not even the folder of Target exists
	HasACL    bool     `json:"has_acl,omitempty"`   // read only if keep_acl makes a difference
}

// path returns the directory that is changed.
func (s directoryState) path(a directoryArgs) string { return cmp.Or(s.Target, a.Path) }

// follow reads what the symbolic link p leads to.
func (s *directoryState) follow(ctx context.Context, r conn.Reader, p string) error {
	target, err := conn.Follow(ctx, r, p)
	s.Target = target.Path
	if s.pathState, err = pathStateOf(target, err); err != nil || s.Exists {
		return err
	}
	above, err := statPath(ctx, r, path.Dir(s.Target))
	s.Unmounted = !above.Exists
	return err
}

func observeDirectory(ctx context.Context, l engine.Look, a directoryArgs) (s directoryState, err error) {
	s.pathState, err = statPath(ctx, l.Host, a.Path)
	if err == nil && s.IsLink() && leadsToData(l.Cluster, a.Path) {
		err = s.follow(ctx, l.Host, a.Path)
	}
	if err == nil && s.Exists {
		s.Mismatch = compareAttrs(ctx, l.Host, s.pathState, a.Mode, a.Owner, a.Group)
	}
	if len(s.Mismatch) > 0 && a.KeepACL && !s.Imagined() {
		s.HasACL, err = preserve.HasACL(ctx, l.Host, s.path(a))
	}
	if s.HasACL {
		s.Mismatch = compareAttrs(ctx, l.Host, s.pathState, nil, a.Owner, nil)
	}
	return s, err
}

func planDirectory(p engine.Planning, a directoryArgs, s directoryState) (engine.Planned, directoryResults) {
	a.Path = s.path(a)
	r := directoryResults{Changed: true, Path: a.Path}
	if !p.Observed {
		unknown := unknownResults(p, "changed", "path")
		if leadsToData(p.Cluster, a.Path) { // it may be a link
			unknown = []string{"changed", "path"}
		}
		return engine.Planned{Needed: true, Summary: plans.ShowArg(p, "path", a.Path), Unknown: unknown}, r
	}
	switch {
	case s.Imagined():
		return engine.Planned{Needed: true, Summary: fmt.Sprintf("%q", a.Path), Unknown: []string{"changed"}}, r
	case !s.Exists:
		return engine.Planned{
			Needed: true, Summary: fmt.Sprintf("%q: create", a.Path), Details: attrDetails(a.Mode, a.Owner, a.Group),
			Also: "create a directory", IsPreparation: true,
		}, r
	case len(s.Mismatch) > 0:
		summary := fmt.Sprintf("%q: %s", a.Path, strings.Join(s.Mismatch, ", "))
		return engine.Planned{Needed: true, Summary: summary, Action: changeAttributes(p, a.Path, s.Mismatch)}, r
	}
	r.Changed = false
	return engine.Planned{Summary: fmt.Sprintf("%q: already exists", a.Path)}, r
}

// footprintOfDirectory has no folder for a directory that exists: its attributes are set from inside.
func footprintOfDirectory(_ context.Context, l engine.Look, a directoryArgs, s directoryState) (f engine.Footprint) {
	dir := s.path(a)
	if dir == "" {
		return f
	}
	if s.Looked && !s.Exists {
		f.Folders = []string{dir}
	}
	f.AsOwner = plans.ValueOr(a.Owner, "") == l.Cluster.User
	f.Attrs = map[string]conn.Attr{dir: {Mode: parseMode(a.Mode), Owner: plans.ValueOr(a.Owner, ""), Group: plans.ValueOr(a.Group, "")}}
	return f
}

func guardDirectory(_ string, a directoryArgs, s directoryState, _ *world.World) world.Verdict {
	if s.Unmounted {
		return world.Verdict{Checks: []world.Check{plans.Check("link-leads-somewhere", false,
			"mount the disk, create that directory, or correct the link", "%q is a symbolic link to %q, but %q does not exist", a.Path, s.Target, path.Dir(s.Target))}}
	}
	if !s.Exists || s.Mode.IsDir() {
		return world.Verdict{}
	}
	return world.Verdict{Checks: []world.Check{plans.Check("is-directory", false,
		"use another path, or move the existing file aside", "%q is %s, not a directory", a.Path, s.Kind())}}
}

func applyDirectory(ctx context.Context, h engine.Hands, a directoryArgs, s directoryState) (directoryResults, error) {
	r := directoryResults{Changed: !s.Exists || len(s.Mismatch) > 0, Path: s.path(a)}
	if !r.Changed {
		return r, nil
	}
	attr := conn.Attr{Mode: parseMode(a.Mode), Owner: plans.ValueOr(a.Owner, ""), Group: plans.ValueOr(a.Group, "")}
	if s.HasACL {
		attr = conn.Attr{Owner: attr.Owner}
	}
	if !s.Exists {
		old := preserve.FindMovedAside(h.Look, r.Path)
		if old != "" || a.Path == h.Cluster.DataDir {
			return r, a.createLike(ctx, h, r.Path, old, attr)
		}
	}
	return r, h.Host.Mkdir(ctx, r.Path, attr)
}

// createLike creates a directory with the attributes of an old one, which may be "". It gets its name last, so that an
// interrupted task leaves no directory that lacks them.
func (a directoryArgs) createLike(ctx context.Context, h engine.Hands, dir, oldDir string, attr conn.Attr) error {
	staging := dir + ".etcdplay.new"
	if oldDir == "" { // so its parents may be missing
		if err := h.Host.Mkdir(ctx, staging, conn.Attr{Owner: attr.Owner}); err != nil {
			return err
		}
	}
	old, err := preserve.Directory{Path: staging, Old: oldDir, Final: dir}.Inherit(ctx, h.Host)
	if err != nil {
		return err
	}
	if old.HasACL && (a.KeepACL || a.Mode == nil) {
		attr.Mode = old.Mode
	}
	if old.HasACL && (a.KeepACL || a.Group == nil) {
		attr.Group = old.Group
	}
	if err := h.Host.Mkdir(ctx, staging, attr); err != nil {
		return err
	}
	return h.Host.Rename(ctx, staging, dir)
}

func settleDirectory(ctx context.Context, l engine.Look, a directoryArgs, before directoryState) (engine.Settlement, directoryResults, error) {
	r := directoryResults{Changed: true, Path: before.path(a)}
	s, err := observeDirectory(ctx, l, a)
	switch {
	case err != nil:
		return "", r, err
	case s.Exists && !s.Mode.IsDir(), before.Exists && !before.Same(s.pathState):
		return engine.Conflict, r, nil
	}
	return plans.Settlement(s.Exists && len(s.Mismatch) == 0, s.Exists && !before.Exists), r, nil
}

func verifyDirectory(ctx context.Context, l engine.Look, a directoryArgs, _ directoryResults) error {
	s, err := observeDirectory(ctx, l, a)
	switch {
	case err != nil:
		return err
	case !s.Exists || !s.Mode.IsDir():
		return fmt.Errorf("%s %s; a directory is expected", a.Path, s.Describe())
	case len(s.Mismatch) > 0:
		return fmt.Errorf("%s has the wrong attributes: %s", a.Path, strings.Join(s.Mismatch, ", "))
	}
	return nil
}

// advanceDirectory cannot distinguish a new, empty directory from one that only gets
// another mode, unless the plan itself has removed the old one.
func advanceDirectory(host, _ string, a directoryArgs, r directoryResults, w *world.World) {
	h := w.Host(host)
	dir := cmp.Or(r.Path, a.Path)
	switch state, _, _ := h.Look(dir); {
	case state == world.Absent:
		h.Mkdir(dir)
	case r.Changed:
		h.EnsureDir(dir)
	}
}

// attrDetails lists the attributes that the playbook sets.
func attrDetails(mode, owner, group *string) []engine.Detail {
	var ds []engine.Detail
	for _, d := range []struct {
		name  string
		value *string
	}{{"mode", mode}, {"owner", owner}, {"group", group}} {
		if d.value != nil {
			ds = append(ds, engine.Detail{Name: d.name, Value: *d.value})
		}
	}
	return ds
}

// unknownResults names the results that are not known in a plan: always, and those that
// repeat an unknown argument.
func unknownResults(p engine.Planning, always string, repeated ...string) []string {
	return append([]string{always}, lists.Filter(repeated, func(r string) bool { return p.Unknown[r] })...)
}
