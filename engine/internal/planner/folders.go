package planner

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/world"
)

// hostFolder is a folder of a host, by its path without symbolic links.
type hostFolder struct{ host, path string }

// plannedAttr is what the tasks so far give to a folder. Each rule takes the better case of what perhaps runs.
type plannedAttr struct {
	conn.Attr
	perhaps bool
}

// planFolders refuses a change in a folder in which the connection would refuse it: see conn.WhyUnsafe.
// What cannot be read here is left to the run.
func (w *planWalk) planFolders(ctx context.Context, t *engine.Task, e *Entry, s *engine.Scope, args cty.Value, state engine.State) error {
	if e.Host == "" || e.Place != engine.InPhase {
		return nil
	}
	spec, ds := evaluate.HostSpec(w.program, t, e.Host, s)
	if ds.HasErrors() || spec.Connection.Kind != "ssh" {
		return nil
	}
	host, err := w.host(ctx, spec)
	if err != nil {
		return nil // the observation of a task reports it
	}
	footprint := t.Type.Footprint(ctx, w.env.NewLook(w.program, host.Reader), args, state)
	diffs := e.Diffs
	if e.Diff != nil {
		diffs = []engine.Diff{*e.Diff}
	}
	for _, d := range diffs {
		footprint.Folders = append(footprint.Folders, engine.FootprintOf(d.Path).Folders...)
	}
	unsafe := w.checkFolders(ctx, host, footprint)
	w.noteAttrs(ctx, host.Reader, footprint.Attrs, e.Perhaps)
	if len(unsafe) == 0 || !isRoot(ctx, host.Reader) {
		return nil
	}
	return w.refuseFolders(t, e, unsafe)
}

// listRewrites returns the files that a task may write, which the plan could not observe.
func (w *planWalk) listRewrites(ctx context.Context, t *engine.Task, e *Entry, s *engine.Scope, args cty.Value, state engine.State) []string {
	if state.Known() || e.Host == "" || evaluate.IsHook(e.Address) {
		return nil
	}
	spec, ds := evaluate.HostSpec(w.program, t, e.Host, s)
	if ds.HasErrors() {
		return nil
	}
	host, err := w.host(ctx, spec)
	if err != nil {
		return nil // then no later task reads its files either
	}
	return t.Type.Footprint(ctx, w.env.NewLook(w.program, host.Reader), args, state).Rewrites
}

// checkFolders returns each unsafe folder above these, as it is after the changes
// that are planned so far.
func (w *planWalk) checkFolders(ctx context.Context, host planReader, footprint engine.Footprint) (unsafe []unsafeFolder) {
	var seen []string
	for _, folder := range slices.Compact(footprint.Folders) {
		for _, above := range foldersAbove(ctx, host.Reader, folder) {
			info, known := w.plannedFolder(host, above)
			why, cure := conn.WhyUnsafe(info)
			if !known || why == "" || slices.Contains(seen, above.Path) {
				continue
			}
			isInOwnTree := footprint.AsOwner && info.Owner == w.program.Cluster.User && w.findOwner(ctx, host, folder) == info.Owner
			if isInOwnTree && info.Owner != "root" {
				continue
			}
			seen = append(seen, above.Path)
			unsafe = append(unsafe, unsafeFolder{
				host: host.Name(), path: above.Path, below: folder, why: why, cure: cure, home: conn.FindHome(ctx, host.Reader, info.Owner, above.Path),
			})
		}
	}
	return unsafe
}

// findOwner returns the owner of a folder, or else of the nearest one above that exists; "" if there is none.
func (w *planWalk) findOwner(ctx context.Context, host planReader, folder string) string {
	real, err := conn.Resolve(ctx, host.Reader, folder)
	if err != nil {
		return ""
	}
	all := conn.GlancesTo(real)
	conn.LookAt(ctx, host.Reader, all...)
	for _, g := range slices.Backward(all) {
		planned := w.attrs[hostFolder{host.Name(), g.Path}]
		if planned.Owner != "" && !planned.perhaps {
			return planned.Owner
		}
		if g.Err == nil {
			return g.Info.Owner
		}
	}
	return ""
}

// foldersAbove reads all that is above a folder, by its path as written and by its real one.
func foldersAbove(ctx context.Context, r conn.Reader, folder string) (all []*conn.Glance) {
	if folder == "/" {
		return nil
	}
	all = conn.GlancesTo(folder)
	conn.LookAt(ctx, r, all...)
	link := slices.IndexFunc(all, func(g *conn.Glance) bool { return g.Info.IsLink() })
	if link < 0 {
		return all[:len(all)-1]
	}
	real, err := conn.Resolve(ctx, r, folder)
	if err != nil {
		return all[:link]
	}
	more := conn.GlancesTo(path.Dir(real))
	conn.LookAt(ctx, r, more...)
	return append(all[:link], more...)
}

// plannedFolder returns owner and mode of a folder after the changes that are planned so far.
func (w *planWalk) plannedFolder(host planReader, g *conn.Glance) (info conn.Info, known bool) {
	attr := w.attrs[hostFolder{host.Name(), g.Path}]
	switch state, _, _ := host.host.Look(g.Path); {
	case state == world.Dir, state == world.Ensured && errors.Is(g.Err, fs.ErrNotExist):
		info = conn.Info{Owner: "root", Group: "root", Mode: 0o700}
	case (state == world.Real || state == world.Ensured || state == world.Opaque) && g.Err == nil:
		info = g.Info
	default:
		return info, false
	}
	info.Owner, info.Group, info.Mode = cmp.Or(attr.Owner, info.Owner), cmp.Or(attr.Group, info.Group), cmp.Or(attr.Mode, info.Mode)
	return info, true
}

// noteAttrs notes the owners and modes that a task gives to folders.
func (w *planWalk) noteAttrs(ctx context.Context, r conn.Reader, attrs map[string]conn.Attr, perhaps bool) {
	for folder, attr := range attrs {
		real, err := conn.Resolve(ctx, r, folder)
		if err != nil {
			continue // then nothing below it can be read either
		}
		key := hostFolder{r.Name(), real}
		before := w.attrs[key]
		attr = conn.Attr{Owner: cmp.Or(attr.Owner, before.Owner), Group: cmp.Or(attr.Group, before.Group), Mode: cmp.Or(attr.Mode, before.Mode)}
		w.attrs[key] = plannedAttr{attr, perhaps}
	}
}

// isRoot reports whether the connection works as root.
func isRoot(ctx context.Context, r conn.Reader) bool {
	result, err := r.Query(ctx, conn.Command{Argv: []string{"id", "-u"}})
	return err == nil && strings.TrimSpace(string(result.Stdout)) == "0"
}

// refuseChange stops the plan at an entry for which these checks have failed. If the task only perhaps
// runs, or its loop keeps going, that is a warning.
func (w *planWalk) refuseChange(t *engine.Task, e *Entry, failed ...world.Check) error {
	refused := world.Verdict{Checks: failed}
	finding := evaluate.RefusalFinding(t, refused, e.Address)
	if e.Perhaps || t.KeepGoing {
		w.plan.Notes = append(w.plan.Notes, asWarning(finding))
		return nil
	}
	e.Verdict.Checks = append(e.Verdict.Checks, failed...)
	w.plan.Entries = append(w.plan.Entries, *e)
	return w.stopPlan(refused.Err(), finding)
}
