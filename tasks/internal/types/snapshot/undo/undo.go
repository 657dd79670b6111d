// Package undo is the way back from a restore: PointType saves a restore point, CheckType decides whether the cluster
// can go back, and Type puts the old data and settings back. It must not need the run journal of the restore, which may
// be on another machine. Begin reading at PointType.
package undo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/binding"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/data/inuse"
	"github.com/etcdplay/etcdplay/tasks/internal/data/oldcluster"
	"github.com/etcdplay/etcdplay/tasks/internal/data/oldhosts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/data/v2data"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/layout"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Type returns a host to its restore point.
func Type() *engine.Type {
	return engine.Define(engine.Spec[undoArgs, undoState, undoResults]{
		Name: "etcd_restore_undo", Purpose: engine.RestoresData,
		DeedOf: func(undoArgs, map[string]bool) engine.Deed { return engine.Deed{Undoes: true} },
		Doc: "Puts back the data and the settings that a host had at its etcd_restore_point. The new data is kept as DATA_DIR.undone-RUN, " +
			"and the replaced settings in a file beside it. It is refused unless every host of the cluster answers, has etcd stopped " +
			"and masked, and still has its old data, and no client has written to the restored cluster. So it is also refused once an " +
			"old member has been started: run it on all hosts first.",
		Effect: engine.Change, Where: engine.OnHost, Adapts: true, Timeout: progress.DataTimeout,
		Usual: engine.Usual{Seconds: 1}, Aside: []string{"kept_data", "kept_wal", "kept_settings"},
		Check:   func(a undoArgs) error { return checkRunID(a.Run) },
		Observe: observeUndo, Plan: plans.Saying("put back the old data and settings", planUndo), Footprint: footprintOfUndo, Guard: guardUndo, Apply: applyUndo,
		Settle: settleUndo, Verify: verifyUndo, Advance: advanceUndo, Loses: findLossOfUndo, Staged: listNeverUsed,
	})
}

type undoArgs struct {
	Run           string   `play:"run,required,nosecret" doc:"The ID of the run that has made the restore, or its beginning or end."`
	Lost          []string `play:"lost" doc:"Names of hosts that are permanently lost. No member may answer there." default:"none"`
	EvenIfWritten bool     `play:"even_if_written" doc:"Undo the restore even if clients have written to the restored cluster, or may have. The old cluster does not have these writes." default:"false"`
}

type undoResults struct {
	DataDir      string   `play:"data_dir" doc:"The data directory."`
	Files        []string `play:"files" doc:"The files with settings that had to be put back or removed."`
	KeptData     *string  `play:"kept_data" doc:"The path of the new data; null if there was none."`
	KeptWAL      *string  `play:"kept_wal" doc:"The path of the new WAL; null if there was none, or if it is in the new data."`
	KeptSettings *string  `play:"kept_settings" doc:"The file with the settings that were replaced; null if none were."`
}

type undoState struct {
	Renames [][2]string `json:"renames"`
	Results undoResults `json:"results"`

	own     restoredHost
	verdict world.Verdict
}

func (s undoState) countSteps() int { return len(s.Renames) + len(s.Results.Files) }

func observeUndo(ctx context.Context, l engine.Look, a undoArgs) (undoState, error) {
	s, err := a.observeHost(ctx, l)
	if err != nil || s.countSteps() == 0 {
		return s, err
	}
	isChecked := slices.Contains(l.Cluster.Members, l.Host.Name()) && !slices.Contains(a.Lost, l.Host.Name())
	if !isChecked {
		return s, fmt.Errorf("%s must be one of the inventory's members, and not be listed as lost", l.Host.Name())
	}
	hosts, err := readRestoredHosts(ctx, l, s.own.data.run, a.Lost)
	s.verdict = hosts.mayUndo(a.EvenIfWritten)
	return s, err
}

// observeHost reads what is left to do on the task's own host.
func (a undoArgs) observeHost(ctx context.Context, l engine.Look) (s undoState, err error) {
	if a.Run, err = completeRunID(ctx, l, a.Run, a.Lost); err != nil {
		return s, err
	}
	s.own.Host, s.own.Looked = l.Host.Name(), true
	if err := s.own.readFiles(ctx, l, a.Run); err != nil {
		return s, err
	}
	s.Renames = s.own.renames()
	s.Results = undoResults{
		DataDir: l.Cluster.DataDir, Files: listDiffering(s.own.point.Files, s.own.settings),
		KeptData: s.own.data.kept(), KeptWAL: s.own.wal.kept(),
	}
	kept := l.Cluster.DataDir + ".undone-settings-" + l.RunID + ".json"
	isKept, err := pathstate.Exists(ctx, l.Host, kept)
	if isKept || len(s.Results.Files) > 0 {
		s.Results.KeptSettings = &kept
	}
	return s, err
}

func planUndo(p engine.Planning, _ undoArgs, s undoState) (engine.Planned, undoResults) {
	planned := engine.Planned{
		Needed: true, Summary: "put back the old data and settings, and keep the new ones",
		Action: engine.Action{Do: "put back the old data and settings on", Whom: p.Host},
	}
	switch {
	case !p.Observed:
		planned.Unknown = []string{"files", "kept_data", "kept_wal", "kept_settings"}
		return planned, undoResults{DataDir: p.Cluster.DataDir}
	case s.countSteps() == 0:
		return engine.Planned{Summary: "the old data and settings are in place"}, s.Results
	}
	plans.AddDetails(&planned, "settings", s.Results.Files)
	for _, r := range s.Renames {
		planned.Details = append(planned.Details, engine.Detail{Name: "rename", Value: fmt.Sprintf("%q -> %q", r[0], r[1])})
	}
	return planned, s.Results
}

func footprintOfUndo(ctx context.Context, l engine.Look, a undoArgs, _ undoState) engine.Footprint {
	s, _ := a.observeHost(ctx, l) // the run reports what cannot be read
	f := plans.OwnerFootprint(append([]string{l.Cluster.DataDir, s.own.data.path, s.own.wal.path}, s.Results.Files...)...)
	f.Rewrites = s.Results.Files
	return f
}

// findLossOfUndo finds the writes since an interruption, and the v2 keys of the restored cluster, which do not raise its revision.
func findLossOfUndo(ctx context.Context, l engine.Look, a undoArgs, w *world.World) engine.Loss {
	if l.Host == nil {
		return engine.Loss{}
	}
	a.Run, _ = completeRunID(ctx, l, a.Run, a.Lost) // the task's observation reports the error
	if loss := a.findLaterWrites(ctx, l); loss.Typed != "" {
		return loss
	}
	marker, isRestored, err := provenance.ReadMarker(ctx, l.Host, l.Cluster.DataDir)
	if err != nil || !isRestored || marker.Run != a.Run { // the task's observation reports the error
		return engine.Loss{}
	}
	return v2data.FindLoss(ctx, l, w.Cluster, []string{l.Host.Name()}, nil)
}

func (a undoArgs) findLaterWrites(ctx context.Context, l engine.Look) engine.Loss {
	if l.Consent == nil || !a.EvenIfWritten { // without it, the guard refuses any write
		return engine.Loss{}
	}
	hosts, _ := readRestoredHosts(ctx, l, a.Run, a.Lost) // no plan has changed these hosts
	return oldcluster.FindLaterWrites(ctx, l, hosts.names(restoredHost.hasNewData))
}

func guardUndo(_ string, _ undoArgs, s undoState, _ *world.World) world.Verdict { return s.verdict }

// applyUndo puts back the settings first, so a host whose data is back is complete.
func applyUndo(ctx context.Context, h engine.Hands, _ undoArgs, s undoState) (undoResults, error) {
	etcdclient.ForgetLogin(h.Look)
	binding.ForgetSurvey(h.Look)
	if err := s.putBackSettings(ctx, h); err != nil {
		return s.Results, err
	}
	old, err := pathstate.Stat(ctx, h.Host, s.own.data.as("before"))
	if err != nil {
		return s.Results, err
	}
	if err := layout.ShareOwner(ctx, h.Host, h.Cluster.DataDir, old); err != nil {
		return s.Results, err
	}
	return s.Results, layout.RenameAll(ctx, h.Host, s.Renames)
}

func (s undoState) putBackSettings(ctx context.Context, h engine.Hands) error {
	if len(s.Results.Files) == 0 {
		return nil
	}
	isKept, err := pathstate.Exists(ctx, h.Host, *s.Results.KeptSettings) // by an attempt that has put back some files
	if err == nil && !isKept {
		err = writePrivately(ctx, h.Host, *s.Results.KeptSettings, s.own.settings)
	}
	if err != nil {
		return err
	}
	for _, file := range s.Results.Files {
		if err := putBack(ctx, h, findFile(s.own.point.Files, file)); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
	}
	return etcdunit.RunnerOf(h.Cluster.Unit).Reload(ctx, h.Host)
}

func settleUndo(ctx context.Context, l engine.Look, a undoArgs, before undoState) (engine.Settlement, undoResults, error) {
	now, err := a.observeHost(ctx, l)
	return plans.Settlement(now.countSteps() == 0, now.countSteps() < before.countSteps()), before.Results, err
}

func verifyUndo(ctx context.Context, l engine.Look, a undoArgs, _ undoResults) error {
	now, err := a.observeHost(ctx, l)
	switch {
	case err != nil:
		return err
	case len(now.Results.Files) > 0:
		return fmt.Errorf("%s has not been put back", now.Results.Files[0])
	case len(now.Renames) > 0:
		return fmt.Errorf("%s has not been renamed to %s", now.Renames[0][0], now.Renames[0][1])
	case now.own.findObstacle() != "":
		return errors.New(now.own.findObstacle())
	}
	return nil
}

// listNeverUsed returns the restored data that was set aside without ever having been in place. Until the old member runs
// again, its name shows how far the way back has come.
func listNeverUsed(ctx context.Context, l engine.Look, _ undoArgs, s undoState) (staged []engine.StagedCopy, err error) {
	for _, rename := range slices.Backward(s.Renames) {
		if strings.HasSuffix(rename[0], ".restored-"+l.RunID) {
			source := &engine.StagedSource{Host: l.Host.Name(), Path: rename[0], Check: func(context.Context) error {
				return fmt.Errorf("it is not known what %s was restored from", rename[0]) // unless the run has staged it
			}}
			staged = append(staged, engine.StagedCopy{Path: rename[1], Source: source})
		}
	}
	if len(staged) == 0 {
		return nil, nil
	}
	var unit world.HostEvidence
	if _, err := oldhosts.InspectUnit(ctx, &unit, l.Host, l, false); err != nil || !unit.Running || unit.Masked {
		return nil, err
	}
	for _, c := range staged {
		if why, err := inuse.FindUse(ctx, l.Host, l.Cluster, c.Path); why != "" || err != nil {
			return nil, err
		}
	}
	return staged, nil
}

// advanceUndo replaces the cluster in the model by one that has a stopped member on each host that is back.
func advanceUndo(host, _ string, _ undoArgs, r undoResults, w *world.World) {
	for _, file := range append([]string{r.DataDir}, r.Files...) {
		w.Host(host).MarkUnknown(file)
	}
	if !w.Cluster.Replaced {
		w.Replace("", nil)
	}
	if w.Cluster.OnHost(host) == nil {
		w.AddMember(world.Member{Name: host, Host: host, PeerURLs: w.Cluster.Inventory[host], Health: world.Unhealthy, Why: "has not started"})
	}
}
