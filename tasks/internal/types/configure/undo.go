package configure

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/keptsettings"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

type undoArgs struct {
	Unit *string `play:"unit,unit,nosecret" doc:"The unit that runs etcd." default:"cluster.unit"`
	Run  *string `play:"run,nosecret" doc:"The ID of the run that has made the change, if this run takes another one over." default:"this run"`
}

func (a undoArgs) run(l engine.Look) string { return cmp.Or(plans.ValueOr(a.Run, ""), l.RunID) }

func (a undoArgs) unit(c engine.Cluster) string { return args{Unit: a.Unit}.unit(c) }

type undoResults struct {
	Changed  bool     `play:"changed" doc:"Whether anything had to be done."`
	Files    []string `play:"files" doc:"The files that the run had changed."`
	Settings []string `play:"settings" doc:"The settings that the run had changed."`
}

type undoState struct {
	Kept     []keptsettings.Kept `json:"kept"`
	Settings []string            `json:"settings"` // that differ between the files and what was kept
	Reload   bool                `json:"reload"`   // systemd has to read the unit files again

	diffs []engine.Diff
}

func (s undoState) results() undoResults {
	files := lists.Map(s.Kept, func(k keptsettings.Kept) string { return k.Path })
	return undoResults{Changed: len(s.Kept) > 0 || s.Reload, Files: files, Settings: s.Settings}
}

// Undo puts back the files that etcd_configure has kept.
func Undo() *engine.Type {
	return engine.Define(engine.Spec[undoArgs, undoState, undoResults]{
		Name: "etcd_configure_undo", Purpose: engine.RevertsSettings,
		DeedOf: func(a undoArgs, unknown map[string]bool) engine.Deed {
			return engine.Deed{Unit: plans.ValueOr(a.Unit, ""), IsVague: unknown["unit"]}
		},
		Doc: "Puts back the files that etcd_configure with keep = true has changed in this run, with all their attributes. " +
			"A file that it created is removed. The unit itself is not restarted.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Adapts: true, Usual: engine.Usual{Seconds: 0.35},
		Footprint: func(context.Context, engine.Look, undoArgs, undoState) engine.Footprint {
			return plans.OwnerFootprint()
		},
		Observe: observeUndo, Plan: plans.Saying("put back the old settings", planUndo), Apply: applyUndo, Settle: settleUndo, Verify: verifyUndo, Advance: advanceUndo,
	})
}

func observeUndo(ctx context.Context, l engine.Look, a undoArgs) (s undoState, err error) {
	l.RunID = a.run(l)
	c, err := etcdunit.ReadConfiguration(ctx, l.Host, a.unit(l.Cluster), "")
	if err != nil {
		return s, err
	}
	if c.IsPlanned() {
		return s, engine.ErrImagined // what the run will keep does not exist yet
	}
	s.Reload = c.NeedsReload()
	if s.Kept, _, err = keptsettings.FindKept(ctx, l, c); err != nil {
		return s, err
	}
	files, err := c.Files(ctx)
	if err != nil {
		return s, err
	}
	for _, f := range files {
		isKept := slices.ContainsFunc(s.Kept, func(k keptsettings.Kept) bool { return k.Path == f.Path })
		s.Reload = s.Reload || (isKept && f.Kind == etcdunit.UnitSource)
	}
	s.diffs, s.Settings, err = keptsettings.ReadChanges(ctx, l, c, s.Kept)
	return s, err
}

func planUndo(p engine.Planning, _ undoArgs, s undoState) (engine.Planned, undoResults) {
	switch r := s.results(); {
	case !p.Observed:
		action := engine.Action{Do: "put back the old settings on", Whom: p.Host}
		return engine.Planned{Needed: true, Action: action, Summary: "put back the files that the run has changed", Unknown: []string{"changed", "files", "settings"}}, r
	case !r.Changed:
		return engine.Planned{Summary: "the run has changed no file"}, r
	case len(s.Kept) == 0:
		return engine.Planned{Needed: true, Summary: "daemon-reload"}, r
	case len(s.Settings) == 0:
		return engine.Planned{Needed: true, Diffs: s.diffs, Summary: "put back " + strings.Join(r.Files, ", ")}, r
	default:
		return engine.Planned{Needed: true, Diffs: s.diffs, Summary: fmt.Sprintf("put back the old %s in %s. To try another value, start a new run", strings.Join(s.Settings, ", "), strings.Join(r.Files, ", "))}, r
	}
}

func applyUndo(ctx context.Context, h engine.Hands, a undoArgs, s undoState) (undoResults, error) {
	h.RunID = a.run(h.Look)
	reload, runner := s.Reload, etcdunit.RunnerOf(a.unit(h.Cluster))
	for _, k := range s.Kept {
		if err := k.PutBack(ctx, h, a.unit(h.Cluster)); err != nil {
			return undoResults{}, fmt.Errorf("%s: %w", k.Path, err)
		}
		reload = reload || keptsettings.RankOf(k.Path) > 0
	}
	if reload {
		if err := runner.Reload(ctx, h.Host); err != nil {
			return undoResults{}, fmt.Errorf("daemon-reload: %w", err)
		}
	}
	return s.results(), nil
}

func settleUndo(ctx context.Context, l engine.Look, a undoArgs, before undoState) (engine.Settlement, undoResults, error) {
	now, err := observeUndo(ctx, l, a)
	return plans.Settlement(len(now.Kept) == 0 && !now.Reload, len(now.Kept) < len(before.Kept)), before.results(), err
}

func verifyUndo(ctx context.Context, l engine.Look, a undoArgs, _ undoResults) error {
	now, err := observeUndo(ctx, l, a)
	switch {
	case err != nil:
		return err
	case len(now.Kept) > 0:
		return fmt.Errorf("%s has not been put back", now.Kept[0].Path)
	case now.Reload:
		return fmt.Errorf("systemd has not reloaded the files of %s since they changed (NeedDaemonReload)", a.unit(l.Cluster))
	}
	return nil
}

// advanceUndo makes the files unknown: the model does not have their former content.
func advanceUndo(host, _ string, _ undoArgs, r undoResults, w *world.World) {
	w.Host(host).EndRewrite(true)
	for _, file := range r.Files {
		w.Host(host).MarkUnknown(file)
	}
}
