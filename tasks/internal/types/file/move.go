package file

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/oldcluster"
	"github.com/etcdplay/etcdplay/tasks/internal/data/v2data"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Move renames a file or a directory.
func Move() *engine.Type {
	return engine.Define(engine.Spec[moveArgs, moveState, moveResults]{
		Name: "move", Purpose: engine.MovesData, Loses: findLossOfMove,
		Doc: "Renames a file or a directory. It never overwrites and never copies: both paths must be on the same file system, " +
			"and the new path must not exist. So a move can always be undone. A mount point cannot be renamed. If the member's data " +
			"directory is a mount point or a symbolic link, its subdirectory member is renamed instead, with the suffix of the new path: /var/lib/etcd/member.old " +
			"for /var/lib/etcd.old. The results have the paths.",
		Effect: engine.Change, Where: engine.OnHost,
		Usual: engine.Usual{Seconds: 0.06}, Aside: []string{"to"},
		Check: checkMove, Observe: observeMove, Plan: planMove, Guard: guardMove, Apply: applyMove,
		Settle: settleMove, Remains: remainsOfMove, Verify: verifyMove, Advance: advanceMove,
		Footprint: footprintOfMove,
	})
}

type moveArgs struct {
	From      string `play:"from,required,abspath,nosecret" doc:"The file or directory to move."`
	To        string `play:"to,required,abspath,nosecret" doc:"The new path. Its directory must exist."`
	MissingOK bool   `play:"missing_ok" doc:"Do not fail if from does not exist." default:"false"`
}

type moveResults struct {
	From  string `play:"from" doc:"The old path."`
	Moved bool   `play:"moved" doc:"Whether there was a file or directory to move."`
	To    string `play:"to" doc:"The new path."`
}

type moveState struct {
	From   pathState `json:"from"`
	To     pathState `json:"to"`
	Parent pathState `json:"parent"` // the directory of to
	// Inside reports that from is a data directory that is a mount point or a symbolic link, so the
	// other fields describe the directory member in it.
	Inside bool `json:"inside,omitempty"`
	// Linked reports that both paths are hard links to one file. An interrupted rename on NFS leaves that.
	Linked bool `json:"linked,omitempty"`
	// IsEmptied reports that to exists, and that from is an empty directory, as a new member needs it.
	IsEmptied bool `json:"emptied,omitempty"`
}

// paths returns what is renamed, and its new path.
func (a moveArgs) paths(inside bool) (from, to string) {
	if inside {
		from = path.Join(a.From, "member")
		return from, from + strings.TrimPrefix(a.To, a.From)
	}
	return a.From, a.To
}

// results returns the results of a move that starts from state s.
func (a moveArgs) results(s moveState) moveResults {
	r := moveResults{Moved: s.From.Exists}
	r.From, r.To = a.paths(s.Inside)
	return r
}

func checkMove(a moveArgs) error {
	if a.From == a.To || strings.HasPrefix(a.To, a.From+"/") {
		return &engine.ArgError{Arg: "to", Text: fmt.Sprintf("A directory cannot be moved to or into itself. Use a path next to it, such as %q.", a.From+".old")}
	}
	return nil
}

func observeMove(ctx context.Context, l engine.Look, a moveArgs) (s moveState, err error) {
	all, err := statPaths(ctx, l.Host, a.From, a.To, path.Dir(a.To))
	if err != nil {
		return s, err
	}
	s.From, s.To, s.Parent = all[0], all[1], all[2]
	s.Inside = (s.From.Mount || s.From.IsLink()) && a.From == l.Cluster.DataDir && strings.HasPrefix(a.To, a.From+".")
	from, to := a.paths(s.Inside)
	if s.Inside {
		if all, err = statPaths(ctx, l.Host, from, to); err != nil {
			return s, err
		}
		s.From, s.To, s.Parent = all[0], all[1], s.From
	}
	if s.Parent.IsLink() {
		s.Parent, err = followPath(ctx, l.Host, path.Dir(to))
	}
	if err == nil {
		s.Linked, err = s.hasBothNames(ctx, l.Host, from, to)
	}
	if err == nil && s.To.Exists && s.From.Mode.IsDir() {
		entries, readErr := l.Host.ReadDir(ctx, from)
		s.IsEmptied = readErr == nil && len(entries) == 0
	}
	return s, err
}

// hasBothNames reports whether the file stays at to if from is removed. The same inode does not prove that: a link to
// the directory, or a file system that ignores case, gives two paths to a single name.
func (s moveState) hasBothNames(ctx context.Context, r conn.Reader, from, to string) (bool, error) {
	hasTrueInode := !s.From.Imagined() && !s.To.Imagined() && !s.From.Same(s.Parent)
	isOneFile := hasTrueInode && s.From.Same(s.To) && !s.From.Mode.IsDir() && !s.To.Mount
	if !isOneFile {
		return false, nil
	}
	oldParent, err := followPath(ctx, r, path.Dir(from))
	if err != nil {
		return false, err
	}
	if !oldParent.Same(s.Parent) {
		return true, nil
	}
	entries, err := r.ReadDir(ctx, path.Dir(to))
	names := []string{path.Base(from), path.Base(to)}
	return lists.Count(entries, func(i conn.Info) bool { return slices.Contains(names, path.Base(i.Path)) }) == len(names), err
}

func planMove(p engine.Planning, a moveArgs, s moveState) (engine.Planned, moveResults) {
	if !p.Observed {
		r := moveResults{From: a.From, Moved: true, To: a.To}
		unknown := unknownResults(p, "moved", "from", "to")
		from := plans.ShowArg(p, "from", a.From)
		planned := engine.Planned{Needed: true, Summary: from + " -> " + plans.ShowArg(p, "to", a.To), Unknown: unknown, Also: "move " + from}
		if p.Unknown["from"] {
			planned.Also = "move files"
		}
		if a.From == p.Cluster.DataDir { // it may be a mount point or a link
			planned.Unknown, planned.Also = []string{"moved", "from", "to"}, "move any old data aside"
		}
		return planned, r
	}
	r := a.results(s)
	if !r.Moved {
		isRefused := !a.MissingOK && !s.To.Exists // the guard is asked only about a needed change
		return engine.Planned{Needed: isRefused, Summary: fmt.Sprintf("%q: does not exist, nothing to move", r.From)}, r
	}
	planned := engine.Planned{Needed: true, Summary: fmt.Sprintf("%q -> %q", r.From, r.To), Also: fmt.Sprintf("move %q", r.From)}
	if a.From == p.Cluster.DataDir {
		planned.Action = engine.Action{Do: "move the old data aside on", Whom: p.Host}
	}
	return planned, r
}

func footprintOfMove(_ context.Context, _ engine.Look, a moveArgs, s moveState) engine.Footprint {
	return plans.OwnerFootprint(a.paths(s.Inside))
}

// findLossOfMove finds later writes, and v2 keys of which the move takes the last copy. Even a cluster that serves may
// lack those keys: members that start without data can bootstrap an empty one.
func findLossOfMove(ctx context.Context, l engine.Look, a moveArgs, w *world.World) engine.Loss {
	takesData := a.From == l.Cluster.DataDir || a.From == path.Join(l.Cluster.DataDir, "member")
	isOnMember := l.Host != nil && slices.Contains(l.Cluster.Members, l.Host.Name())
	if !takesData || !isOnMember {
		return engine.Loss{}
	}
	if loss := a.findLaterWrites(ctx, l, w.Cluster); loss.Typed != "" || w.Cluster.Replaced {
		return loss
	}
	before := w.HalfwayOn(&w.Cluster, func(host string) (unit, dataDir string) {
		return l.Cluster.On(host).Unit, l.Cluster.On(host).DataDir
	})
	givenUp := append(before.Aside, l.Host.Name())
	return v2data.FindLoss(ctx, l, w.Cluster, givenUp, lists.Without(l.Cluster.Members, givenUp...))
}

// findLaterWrites is for the old data of a cluster that this run has replaced on other hosts. The old members may have
// formed a quorum while the run was interrupted. Data that gets another name, as after a failed join, is the new cluster's.
func (a moveArgs) findLaterWrites(ctx context.Context, l engine.Look, c world.Cluster) engine.Loss {
	if a.To != startfile.KeptName(a.From, l.RunID) {
		return engine.Loss{}
	}
	loss := oldcluster.FindLaterWrites(ctx, l, []string{l.Host.Name()})
	// The model lacks a swap whose result was not recorded. The other hosts are asked last, because some may be lost.
	isSwapped := func(host string) bool { return oldcluster.IsSwappedOn(ctx, l, host) }
	if loss.Typed == "" || c.Replaced || slices.ContainsFunc(l.Cluster.Members, isSwapped) {
		return loss
	}
	return engine.Loss{}
}

func guardMove(_ string, a moveArgs, s moveState, _ *world.World) (v world.Verdict) {
	if !s.From.Looked {
		return v
	}
	from, to := a.paths(s.Inside)
	if !s.From.Exists {
		v.Checks = append(v.Checks, plans.Check("source-exists", a.MissingOK,
			"correct from, or set missing_ok = true", "%q does not exist", from))
		return v
	}
	v.Checks = append(v.Checks, plans.Check("source-is-no-mount", !s.From.Mount,
		"unmount it, or move its files one by one to a directory on the same file system",
		"%q is %s", from, mountText(s.From)))
	v.Checks = append(v.Checks, plans.Check("target-is-free", !s.To.Exists || s.Linked,
		"choose another name, for example one with ${run.id}; a move never overwrites",
		"%q %s", to, s.To.Describe()))
	v.Checks = append(v.Checks, plans.Check("target-directory-exists", s.Parent.Exists && s.Parent.Mode.IsDir(),
		"create it first with a task of type directory", "%q %s", path.Dir(to), s.Parent.Describe()))
	if s.Parent.Exists && !s.From.Mount && !s.From.Imagined() && !s.Parent.Imagined() {
		same := s.Parent.Device == s.From.Device
		v.Checks = append(v.Checks, plans.Check("one-file-system", same,
			"choose a path on the same file system; a move renames and never copies",
			"%q and %q are %s", from, to, sameText(same)))
	}
	return v
}

func mountText(s pathState) string {
	if s.Mount {
		return "a mount point, which cannot be renamed"
	}
	return "not a mount point"
}

func sameText(same bool) string {
	if same {
		return "on the same file system"
	}
	return "on different file systems"
}

func applyMove(ctx context.Context, h engine.Hands, a moveArgs, s moveState) (moveResults, error) {
	r := a.results(s)
	if !r.Moved {
		return r, nil
	}
	// The host is asked, since a command may have stopped etcd.
	if data := h.Cluster.DataDir; h.Cluster.Unit != "" && (a.From == data || a.From == path.Join(data, "member")) {
		if u, err := h.Host.Unit(conn.Afresh(ctx), h.Cluster.Unit); err == nil && u.MainPID != 0 {
			return r, engine.Definite(fmt.Errorf("%q was not moved, because etcd runs with that data; stop %s first", r.From, h.Cluster.Unit))
		}
	}
	if s.Linked {
		return r, h.Host.Remove(ctx, r.From, false)
	}
	return r, h.Host.Rename(ctx, r.From, r.To)
}

// settleMove compares inodes: a rename keeps the inode, so it identifies the file.
func settleMove(ctx context.Context, l engine.Look, a moveArgs, before moveState) (engine.Settlement, moveResults, error) {
	r := a.results(before)
	now, err := statPaths(ctx, l.Host, r.From, r.To)
	if err != nil {
		return "", r, err
	}
	from, to := now[0], now[1]
	switch {
	case !before.From.Exists && !from.Exists:
		return engine.Done, r, nil
	case !from.Exists && to.Same(before.From):
		return engine.Done, r, nil
	case from.Same(before.From) && !to.Exists:
		return engine.NotDone, r, nil
	case from.Same(before.From) && to.Same(before.From):
		return engine.Partial, r, nil
	}
	return engine.Conflict, r, nil
}

// remainsOfMove recognizes the moved file by its inode. Later tasks may have put a new file at the old path. After
// a rescue, that may be a copy of the old file instead, so the move does not count as done.
func remainsOfMove(a moveArgs, before, now moveState, wasRescued bool) (moveResults, bool) {
	mayBeCopiedBack := wasRescued && now.From.Exists && !now.IsEmptied
	return a.results(before), now.To.Same(before.From) && !mayBeCopiedBack && !now.Linked
}

func verifyMove(ctx context.Context, l engine.Look, _ moveArgs, r moveResults) error {
	now, err := statPaths(ctx, l.Host, r.From, r.To)
	switch {
	case err != nil:
		return err
	case now[0].Exists:
		return fmt.Errorf("%s still exists", r.From)
	case r.Moved && !now[1].Exists:
		return fmt.Errorf("%s does not exist", r.To)
	}
	return nil
}

// advanceMove leaves the model as it is if the old path is not known yet.
func advanceMove(host, _ string, _ moveArgs, r moveResults, w *world.World) {
	switch {
	case !r.Moved || r.From == "":
	case r.To == "":
		w.Host(host).Remove(r.From)
	default:
		w.Host(host).Move(r.From, r.To)
	}
}
