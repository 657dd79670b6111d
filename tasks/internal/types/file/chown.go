package file

import (
	"context"
	"fmt"
	"path"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Chown sets the owner of a file or a directory tree.
func Chown() *engine.Type {
	return engine.Define(engine.Spec[chownArgs, chownState, chownResults]{
		Name: "chown", Purpose: engine.SetsOwner,
		DeedOf: func(a chownArgs, _ map[string]bool) engine.Deed {
			return engine.Deed{Path: a.Path}
		},
		Doc: "Sets the owner and group of a file or directory; with recursive also of everything below it on " +
			"the same file system. Symbolic links are never followed: the link itself gets the owner.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Usual: engine.Usual{Seconds: 0.05},
		Observe: observeChown, Plan: planChown, Guard: guardChown, Apply: applyChown,
		Settle: settleChown, Verify: verifyChown,
		Footprint: footprintOfChown,
	})
}

type chownArgs struct {
	Path      string  `play:"path,required,abspath,nosecret" doc:"The file or directory."`
	Owner     string  `play:"owner,required,nosecret" doc:"Its owner: a name, or a decimal uid."`
	Group     *string `play:"group,nosecret" doc:"Its group: a name, or a decimal gid." default:"unchanged"`
	Recursive bool    `play:"recursive" doc:"Include everything below it." default:"false"`
}

type chownResults struct {
	Changed bool `play:"changed" doc:"Whether anything had to be done."`
}

type chownState struct {
	pathState
	Wrong string `json:"wrong"` // the first file found with another owner: "/a/b: root:root"
}

// maxWalk is how many files are checked before the rest is assumed to need the change:
// setting an owner twice is harmless, but reading a million files is slow.
const maxWalk = 10_000

// tooMany takes the place of a file with a wrong owner if there are more than maxWalk files.
var tooMany = fmt.Sprintf("more than %d files", maxWalk)

func observeChown(ctx context.Context, l engine.Look, a chownArgs) (chownState, error) {
	top, err := statPath(ctx, l.Host, a.Path)
	if err != nil || !top.Exists {
		return chownState{pathState: top}, err
	}
	who := readOwners(ctx, l.Host, a.Owner, plans.ValueOr(a.Group, ""))
	right := func(owner, group string) bool {
		return who.isUser(owner, a.Owner) && who.isGroup(group, plans.ValueOr(a.Group, ""))
	}
	st := chownState{pathState: top}
	if !right(top.Owner, top.Group) {
		st.Wrong = a.Path + ": " + top.Owner + ":" + top.Group
		return st, nil
	}
	if !a.Recursive || !top.Mode.IsDir() {
		return st, nil
	}
	st.Wrong, err = findWrongOwner(ctx, l.Host, a.Path, top.Device, right)
	return st, err
}

// findWrongOwner returns the first file below dir, on one file system, whose owner is not
// the wanted one.
func findWrongOwner(ctx context.Context, r conn.Reader, dir string, device uint64, right func(owner, group string) bool) (string, error) {
	observed := 0
	for dirs := []string{dir}; len(dirs) > 0; {
		entries, err := r.ReadDir(ctx, dirs[0])
		if err != nil {
			return "", err
		}
		dirs = dirs[1:]
		for _, e := range entries {
			if e.Device != device {
				continue
			}
			if observed++; observed > maxWalk {
				return tooMany, nil
			}
			if !right(e.Owner, e.Group) {
				return e.Path + ": " + e.Owner + ":" + e.Group, nil
			}
			if e.Mode.IsDir() {
				dirs = append(dirs, path.Clean(e.Path))
			}
		}
	}
	return "", nil
}

func planChown(p engine.Planning, a chownArgs, s chownState) (engine.Planned, chownResults) {
	to := a.Owner
	if a.Group != nil {
		to += ":" + *a.Group
	}
	if p.Unknown["owner"] || p.Unknown["group"] {
		to = plans.KnownLater
	}
	summary := plans.ShowArg(p, "path", a.Path) + " -> " + to
	action := engine.Action{Do: "give " + plans.ShowArg(p, "path", a.Path) + " to " + to + " on", Whom: p.Host}
	r := chownResults{Changed: true}
	if !p.Observed || s.Imagined() {
		return engine.Planned{Needed: true, Summary: summary, Action: action, Unknown: []string{"changed"}}, r
	}
	if s.Wrong != "" || !s.Exists {
		return engine.Planned{Needed: true, Summary: summary, Action: action}, r
	}
	r.Changed = false
	return engine.Planned{Summary: fmt.Sprintf("%q: already owned by %s", a.Path, to)}, r
}

func footprintOfChown(_ context.Context, _ engine.Look, a chownArgs, _ chownState) engine.Footprint {
	f := plans.OwnerFootprint(a.Path)
	if a.Path != "" {
		f.Attrs = map[string]conn.Attr{a.Path: {Owner: a.Owner, Group: plans.ValueOr(a.Group, "")}}
	}
	return f
}

func guardChown(_ string, a chownArgs, s chownState, _ *world.World) world.Verdict {
	if !s.Looked {
		return world.Verdict{}
	}
	return world.Verdict{Checks: []world.Check{plans.Check("path-exists", s.Exists,
		"create it first, for example with a task of type directory", "%q %s", a.Path, s.Describe())}}
}

func applyChown(ctx context.Context, h engine.Hands, a chownArgs, s chownState) (chownResults, error) {
	r := chownResults{Changed: s.Wrong != ""}
	if !r.Changed {
		return r, nil
	}
	return r, h.Host.SetAttr(ctx, a.Path, conn.Attr{Owner: a.Owner, Group: plans.ValueOr(a.Group, "")}, a.Recursive)
}

func settleChown(ctx context.Context, l engine.Look, a chownArgs, before chownState) (engine.Settlement, chownResults, error) {
	r := chownResults{Changed: true}
	now, err := observeChown(ctx, l, a)
	switch {
	case err != nil:
		return "", r, err
	case !now.Same(before.pathState):
		return engine.Conflict, r, nil
	}
	return plans.Settlement(now.Wrong == "", now.Wrong != before.Wrong), r, nil
}

func verifyChown(ctx context.Context, l engine.Look, a chownArgs, _ chownResults) error {
	s, err := observeChown(ctx, l, a)
	switch {
	case err != nil:
		return err
	case !s.Exists:
		return fmt.Errorf("%s does not exist", a.Path)
	case s.Wrong != "" && s.Wrong != tooMany:
		return fmt.Errorf("wrong owner: %s", s.Wrong)
	}
	return nil
}
