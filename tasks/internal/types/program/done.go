package program

import (
	"context"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/host/installed"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Done makes the new program final.
func Done() *engine.Type {
	return engine.Define(engine.Spec[undoArgs, undoState, doneResults]{
		Name: "etcd_program_done",
		Doc: "Finishes what etcd_program has started in this run, once the member is healthy with its new binary. The old binary stays on the host, " +
			"such as /usr/local/bin/etcd-3.5.35.old, for a downgrade; older ones are removed. etcd_program_undo can then do nothing more.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Adapts: true, Usual: engine.Usual{Seconds: 0.5},
		Observe: observeDone, Plan: plans.Preparing("keep only the last old binary", planDone), Apply: applyDone, Settle: settleDone, Verify: verifyDone,
	})
}

type doneResults struct {
	Changed bool   `play:"changed" doc:"Whether the run had replaced the binary."`
	Kept    string `play:"kept" doc:"The version of the old binary, which stays on the host; empty if the run has replaced none."`
}

func (s undoState) doneResults() doneResults {
	if len(s.Kept) == 0 {
		return doneResults{}
	}
	return doneResults{Changed: true, Kept: s.Kept[0].Version}
}

// observeDone reads what the run has kept, and then what is left of earlier runs beside it.
func observeDone(ctx context.Context, l engine.Look, a undoArgs) (undoState, error) {
	host, err := observeHost(ctx, l, a.Unit, "", true)
	s := newUndoState(host, a.run(l))
	for _, k := range ofRun(host.kept, "") {
		if len(s.Kept) > 0 && k.Version != s.Kept[0].Version { // else it is of this run, after an interruption
			s.Older = append(s.Older, k.Name())
		}
	}
	return s, err
}

func planDone(p engine.Planning, _ undoArgs, s undoState) (engine.Planned, doneResults) {
	switch r := s.doneResults(); {
	case !r.Changed && len(s.Unfinished) > 0:
		return engine.Planned{Needed: true, Summary: "remove a copy that was not installed"}, r
	case !p.Observed:
		return engine.Planned{Needed: true, Summary: "keep only the last old binary", Unknown: []string{"changed", "kept"}}, r
	case !r.Changed:
		return engine.Planned{Summary: "the run has replaced no binary"}, r
	default:
		return engine.Planned{Needed: true, Summary: "keep etcd " + r.Kept + " as the last old binary"}, r
	}
}

func applyDone(ctx context.Context, h engine.Hands, _ undoArgs, s undoState) (doneResults, error) {
	remove := slices.Concat(s.Older, s.Unfinished)
	for _, k := range s.Kept {
		remove = append(remove, installed.KeptName(k.Path, k.Version, ""))
	}
	if err := pathstate.Remove(ctx, h.Host, remove...); err != nil {
		return doneResults{}, err
	}
	for _, k := range s.Kept {
		if err := h.Host.Rename(ctx, k.Name(), installed.KeptName(k.Path, k.Version, "")); err != nil {
			return doneResults{}, err
		}
	}
	return s.doneResults(), nil
}

func settleDone(ctx context.Context, l engine.Look, a undoArgs, before undoState) (engine.Settlement, doneResults, error) {
	now, err := observeDone(ctx, l, a)
	return settleKept(before, now), before.doneResults(), err
}

func verifyDone(ctx context.Context, l engine.Look, a undoArgs, _ doneResults) error {
	now, err := observeDone(ctx, l, a)
	if err == nil && len(now.Kept) > 0 {
		return fmt.Errorf("%s still has the name of this run", now.Kept[0].Name())
	}
	return err
}
