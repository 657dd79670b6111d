package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/data/storedversion"
	"github.com/etcdplay/etcdplay/tasks/internal/host/installed"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Undo puts back the program that etcd_program has replaced.
func Undo() *engine.Type {
	return engine.Define(engine.Spec[undoArgs, undoState, undoResults]{
		Name: "etcd_program_undo",
		Doc: "Puts back the etcd that etcd_program has replaced in this run, and the tools beside it. It is still on the host, so that needs " +
			"no network. The unit is not restarted. It is refused once the cluster has moved on to a newer minor version: the old etcd could not " +
			"read its data. It is also refused while the last member runs that version, since the cluster can then move on at any moment: stop " +
			"the member first. If a package installed the new binary, the package stays installed, and only its binary is the old one.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Surveyed: true, Adapts: true,
		DeedOf: func(a undoArgs, unknown map[string]bool) engine.Deed {
			return engine.Deed{Unit: plans.ValueOr(a.Unit, ""), IsVague: unknown["unit"]}
		},
		Usual:   engine.Usual{Seconds: 0.5},
		Observe: observeUndo, Plan: plans.Saying("put back the old etcd", planUndo), Guard: guardUndo, Apply: applyUndo, Settle: settleUndo, Verify: verifyUndo, Advance: advanceUndo,
	})
}

type undoArgs struct {
	Unit *string `play:"unit,unit,nosecret" doc:"The unit that runs etcd." default:"cluster.unit"`
	Run  *string `play:"run,nosecret" doc:"The ID of the run that has made the change, if this run takes another one over." default:"this run"`
}

func (a undoArgs) run(l engine.Look) string { return cmp.Or(plans.ValueOr(a.Run, ""), l.RunID) }

type undoResults struct {
	Changed bool   `play:"changed" doc:"Whether the run had replaced the binary."`
	From    string `play:"from" doc:"The version that the unit would have started before."`
	To      string `play:"to" doc:"The version that it starts now."`
}

type undoState struct {
	From       string           `json:"from"`
	Kept       []installed.Kept `json:"kept"`       // by this run
	Older      []string         `json:"older"`      // files with old programs of earlier runs
	Unfinished []string         `json:"unfinished"` // files with new programs that were not installed
	Cluster    string           `json:"cluster"`    // the version that the members have agreed on; "" if unknown
	Storage    string           `json:"storage"`    // the version of the member's data; "" if unknown
	Running    string           `json:"running"`    // the version of the unit's process; "" if unknown or none
}

func newUndoState(host state, run string) undoState {
	return undoState{From: host.From, Running: host.Running, Kept: ofRun(host.kept, run), Unfinished: host.unfinished}
}

func (s undoState) results() undoResults {
	r := undoResults{Changed: len(s.Kept) > 0, From: s.From, To: s.From}
	if r.Changed {
		r.To = s.Kept[0].Version
	}
	return r
}

func observeUndo(ctx context.Context, l engine.Look, a undoArgs) (undoState, error) {
	host, err := observeHost(ctx, l, a.Unit, "", false)
	s := newUndoState(host, a.run(l))
	if err == nil && len(s.Kept) > 0 {
		s.Cluster, s.Storage = etcdclient.ClusterVersion(ctx, l), storedversion.StorageVersion(ctx, l, host.start)
	}
	return s, err
}

// observeKept reads what the run has kept.
func observeKept(ctx context.Context, l engine.Look, a undoArgs) (undoState, error) {
	s, err := observeHost(ctx, l, a.Unit, "", false)
	return newUndoState(s, a.run(l)), err
}

func planUndo(p engine.Planning, _ undoArgs, s undoState) (engine.Planned, undoResults) {
	switch r := s.results(); {
	case !p.Observed:
		action := engine.Action{Do: "put back the old etcd on", Whom: p.Host}
		return engine.Planned{Needed: true, Action: action, Summary: "put back the binary that the run has replaced", Unknown: []string{"changed", "from", "to"}}, r
	case !r.Changed && len(s.Unfinished) > 0:
		return engine.Planned{Needed: true, Summary: "remove a copy that was not installed"}, r
	case !r.Changed:
		return engine.Planned{Summary: "the run has replaced no binary"}, r
	default:
		return engine.Planned{Needed: true, Summary: fmt.Sprintf("put back etcd %s in place of %s", r.To, cmp.Or(r.From, "one that does not run"))}, r
	}
}

func guardUndo(host string, _ undoArgs, s undoState, w *world.World) (v world.Verdict) {
	if len(s.Kept) == 0 {
		return v
	}
	to := s.results().To
	reads := func(version string) bool { return world.CheckReadable(to, version).Holds }
	agreed := s.Cluster
	if !reads(s.Storage) { // known also if no member answers
		agreed = s.Storage
	}
	if agreed != "" {
		v.Checks = append(v.Checks, world.CheckReadable(to, agreed))
	}
	holdsBack := func(m world.Member) bool { return m.Host != host && m.Version != "" && reads(m.Version) }
	if v.OK() && w.Cluster.OnHost(host) != nil && !reads(s.Running) && !slices.ContainsFunc(w.Cluster.Members, holdsBack) {
		v.Checks = append(v.Checks, world.Check{
			ID: "can-read-data",
			Text: fmt.Sprintf("%s runs etcd %s, and no other member is known to run an older minor version. "+
				"The cluster version can rise at any moment, and then etcd %s cannot start", host, s.Running, to),
			Help: "keep the new binary, or stop the member first",
		})
	}
	return v
}

// restoreScript puts back programs. Each has two words, its path and the name under which it is
// kept. Both may be names of one file, after an interruption.
const restoreScript = `
while [ $# -gt 0 ]; do
  if [ ".$2" -ef ".$1" ]; then rm -f ".$2"; else mv -fT ".$2" ".$1"; fi && sync ".${1%/*}" || exit 3
  shift 2
done
`

func applyUndo(ctx context.Context, h engine.Hands, _ undoArgs, s undoState) (undoResults, error) {
	if err := pathstate.Remove(ctx, h.Host, s.Unfinished...); err != nil || len(s.Kept) == 0 {
		return s.results(), err
	}
	words := lists.FlatMap(s.Kept, func(k installed.Kept) []string { return []string{k.Path, k.Name()} })
	return s.results(), runScript(ctx, h.Host, "putting back etcd", restoreScript, words...)
}

func settleUndo(ctx context.Context, l engine.Look, a undoArgs, before undoState) (engine.Settlement, undoResults, error) {
	now, err := observeKept(ctx, l, a)
	return settleKept(before, now), before.results(), err
}

func settleKept(before, now undoState) engine.Settlement {
	return plans.Settlement(len(now.Kept)+len(now.Unfinished) == 0, len(now.Kept) < len(before.Kept))
}

func verifyUndo(ctx context.Context, l engine.Look, a undoArgs, r undoResults) error {
	now, err := observeKept(ctx, l, a)
	switch {
	case err != nil:
		return err
	case len(now.Kept) > 0:
		return fmt.Errorf("%s has not been put back", now.Kept[0].Name())
	case r.Changed && now.From != r.To:
		return errors.New("the binary on " + l.Host.Name() + " is etcd " + now.From + ", not " + r.To)
	}
	return nil
}

func advanceUndo(host, _ string, _ undoArgs, r undoResults, w *world.World) {
	if r.Changed {
		w.SetProgram(host, r.To)
	}
}
