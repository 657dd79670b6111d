package configure

import (
	"context"
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/keptsettings"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Done removes what etcd_configure has kept.
func Done() *engine.Type {
	return engine.Define(engine.Spec[undoArgs, undoState, undoResults]{
		Name: "etcd_configure_done",
		Doc: "Removes the copies of the old files that etcd_configure with keep = true has kept in this run. It is the last step, once the member " +
			"is healthy with its new settings. etcd_configure_undo can then no longer undo the change.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Adapts: true, Usual: engine.Usual{Seconds: 0.4},
		Observe: observeDone, Plan: plans.Preparing("remove the run's copies of the old settings", planDone), Apply: applyDone, Settle: settleDone, Verify: verifyDone,
		Advance: func(host, _ string, _ undoArgs, _ undoResults, w *world.World) { w.Host(host).EndRewrite(false) },
	})
}

func observeDone(ctx context.Context, l engine.Look, a undoArgs) (undoState, error) {
	s, err := observeUndo(ctx, l, a)
	s.Reload = false
	return s, err
}

func planDone(p engine.Planning, _ undoArgs, s undoState) (engine.Planned, undoResults) {
	planned := engine.Planned{Needed: true, Summary: "remove the copies of the old files"}
	switch {
	case !p.Observed:
		planned.Unknown = []string{"changed", "files", "settings"}
	case len(s.Kept) == 0:
		planned = engine.Planned{Summary: "the run has kept no file"}
	}
	return planned, s.results()
}

func applyDone(ctx context.Context, h engine.Hands, a undoArgs, s undoState) (undoResults, error) {
	files := lists.Map(s.Kept, func(k keptsettings.Kept) string { return keptsettings.KeptName(k.Path, a.run(h.Look)) })
	return s.results(), pathstate.Remove(ctx, h.Host, files...)
}

func settleDone(ctx context.Context, l engine.Look, a undoArgs, before undoState) (engine.Settlement, undoResults, error) {
	now, err := observeDone(ctx, l, a)
	return plans.Settlement(len(now.Kept) == 0, len(now.Kept) < len(before.Kept)), before.results(), err
}

func verifyDone(ctx context.Context, l engine.Look, a undoArgs, _ undoResults) error {
	now, err := observeDone(ctx, l, a)
	if err == nil && len(now.Kept) > 0 {
		return fmt.Errorf("%s still exists", keptsettings.KeptName(now.Kept[0].Path, a.run(l)))
	}
	return err
}
