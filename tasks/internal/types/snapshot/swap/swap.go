// Package swap replaces a member's data with restored data, and keeps the old data aside. It has the guards that prove
// that the old cluster cannot continue. It must not read snapshots. Begin reading at Type.
package swap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/binding"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/host/layout"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Type replaces a member's data directory with a restored one.
func Type() *engine.Type {
	return engine.Define(engine.Spec[swapArgs, swapState, swapResults]{
		Name: "etcd_data_swap", Purpose: engine.MovesData,
		Doc: "Replaces a member's data directory with a restored one, and keeps the old data aside. This step replaces the old " +
			"cluster with a new one, so it is refused unless no member of the old cluster runs or can start: on each host of " +
			"the cluster, etcd must be stopped and masked, or the host must be listed as lost and not answer. A WAL outside the " +
			"data directory is replaced too. If the data directory is a mount point, which cannot be renamed, or a symbolic link, restore into " +
			"DATA_DIR/member.NAME: then only its directory member is replaced. If the old cluster has v2 keys, the run needs the typed confirmation \"lose the v2 keys\". " +
			"So do the writes that no earlier confirmation covers, such as those since an interruption. Members that the inventory omits must not answer, nor be enough for a quorum. " +
			"With on_all, the hosts are read once, and no data is replaced until every host has passed these checks.",
		Effect: engine.Change, Where: engine.OnHost, Surveyed: true, Together: true,
		Usual: engine.Usual{Seconds: 0.75}, Aside: []string{"aside", "aside_log"},
		Check: checkSwap, Observe: observeSwap, Plan: plans.Saying("replace the data by the restored one", planSwap), Guard: guardSwap, Apply: applySwap,
		Settle: settleSwap, Verify: verifySwap, Advance: advanceSwap,
		Footprint: footprintOfSwap, Precheck: precheckSwap, Loses: findLossOfSwap,
	})
}

type swapArgs struct {
	Restored       string   `play:"restored,required,abspath,nosecret" doc:"The restored data directory, which etcd_snapshot_restore has created in this run."`
	Aside          string   `play:"aside,required,abspath,nosecret" doc:"The path to move the old data to. It must not exist."`
	InitialCluster string   `play:"initial_cluster,required,nosecret" doc:"All members of the new cluster, as in etcd_snapshot_restore."`
	DataDir        *string  `play:"data_dir,abspath,nosecret" doc:"The member's data directory." default:"cluster.data_dir"`
	WALDir         *string  `play:"wal_dir,abspath,nosecret" doc:"The directory of the member's WAL, if etcd runs with --wal-dir, as in etcd_snapshot_restore." default:"member/wal in the data directory"`
	Endpoints      []string `play:"endpoints,url" doc:"Client URLs of the new cluster, if they differ from the inventory's, as during a quarantine." default:"those of the inventory"`
	Lost           []string `play:"lost" doc:"Names of hosts that are permanently lost. They need not be stopped, but no member may answer there." default:"none"`
	LostMembers    []string `play:"lost_members,nosecret" doc:"Names or IDs of members that the inventory omits, and that are permanently lost. No member may answer at their peer URLs." default:"none"`
	KeepsV2        bool     `play:"keeps_v2" doc:"The restored data has the v2 keys of the old cluster, so no confirmation is needed for them." default:"false"`
	KeepsAll       bool     `play:"keeps_all" doc:"The restored data has all writes of the old cluster, and its revision was not raised for that reason. Later writes then cannot be given up." default:"false"`
}

type swapResults struct {
	DataDir  string  `play:"data_dir" doc:"The data directory."`
	Aside    *string `play:"aside" doc:"The path of the old data; null if there was none."`
	AsideLog *string `play:"aside_log" doc:"The path of the old WAL; null if there was none, or if it is in the old data."`
}

type swapState struct {
	Looked bool `json:"looked"`
	placeState
	Log        *placeState          `json:"log,omitempty"`       // of a log that is not replaced with the data
	Immovable  string               `json:"immovable,omitempty"` // why data or log cannot be renamed; "" if they can
	OneFS      bool                 `json:"one_fs"`
	Whole      bool                 `json:"whole"` // the restored directory has the marker of this run
	Ours       bool                 `json:"ours"`  // the data directory has the marker of this run
	Hosts      []world.HostEvidence `json:"hosts"`
	Restorings []world.Restoring    `json:"same"` // what each host was restored from

	ofCluster world.Verdict
	marker    provenance.Marker // of the restored directory
}

func (a swapArgs) dataDir(c engine.Cluster) string { return plans.ValueOr(a.DataDir, c.DataDir) }

func checkSwap(a swapArgs) error {
	if _, err := world.ParseInitialCluster(a.InitialCluster); err != nil {
		return &engine.ArgError{Arg: "initial_cluster", Text: err.Error() + "."}
	}
	if a.Restored == a.Aside {
		return &engine.ArgError{Arg: "aside", Text: "aside and restored are the same path. Choose another one."}
	}
	return nil
}

func observeSwap(ctx context.Context, l engine.Look, a swapArgs) (swapState, error) {
	var s swapState
	var ownErr error
	var own sync.WaitGroup
	own.Go(func() { s, ownErr = a.observeOwnHost(ctx, l) })
	all := a.readAllHosts(ctx, l)
	own.Wait()
	err := cmp.Or(ownErr, all.err)
	s.Looked, s.Hosts, s.Restorings = err == nil, all.hosts, all.restorings
	s.ofCluster = all.verdict
	return s, err
}

// observeOwnHost reads the directories on the task's host.
func (a swapArgs) observeOwnHost(ctx context.Context, l engine.Look) (s swapState, err error) {
	l.Host = conn.Remember(l.Host)
	dir := a.dataDir(l.Cluster)
	if s, err = a.observePlaces(ctx, l); err != nil {
		return s, err
	}
	if s.OneFS, err = a.dataPlace(dir).isOnOneFS(ctx, l.Host, s.placeState); err != nil {
		return s, err
	}
	if s.Immovable, err = layout.WhyImmovable(ctx, l.Host, dir, plans.ValueOr(a.WALDir, "")); err != nil {
		return s, err
	}
	s.Immovable = cmp.Or(s.Immovable, a.dataPlace(dir).whyLinked(s.placeState))
	m, ok, err := provenance.ReadMarker(ctx, l.Host, a.Restored)
	if err != nil {
		return s, err
	}
	s.marker = m
	s.Whole = ok && m.Run == l.RunID && m.WALDir == plans.ValueOr(a.WALDir, "")
	s.Ours, err = provenance.IsRestoredBy(ctx, l.Host, dir, l.RunID)
	return s, err
}

// observePlaces reads what exists at the paths that are renamed.
func (a swapArgs) observePlaces(ctx context.Context, l engine.Look) (s swapState, err error) {
	dir := a.dataDir(l.Cluster)
	if s.placeState, err = a.dataPlace(dir).observe(ctx, l.Host); err != nil {
		return s, err
	}
	if log, ok := a.logPlace(dir, l.RunID); ok {
		var found placeState
		if found, err = log.observe(ctx, l.Host); err == nil {
			s.Log = &found
		}
	}
	return s, err
}

// isDone reports whether everything was already replaced. The data is replaced last.
func (s swapState) isDone() bool { return s.Looked && s.Ours && !s.Restored.Exists }

// results returns the results of a swap that starts from state s.
func (a swapArgs) results(c engine.Cluster, run string, s swapState) swapResults {
	dir := a.dataDir(c)
	r := swapResults{DataDir: dir}
	if s.Aside.Exists || (s.Data.Exists && s.Restored.Exists) {
		aside := a.dataPlace(dir).aside
		r.Aside = &aside
	}
	if s.Log != nil && (s.Log.Aside.Exists || (s.Log.Data.Exists && s.Log.Restored.Exists)) {
		log, _ := a.logPlace(dir, run)
		r.AsideLog = &log.aside
	}
	return r
}

func planSwap(p engine.Planning, a swapArgs, s swapState) (engine.Planned, swapResults) {
	dir := a.dataDir(p.Cluster)
	if !p.Observed {
		s.Data.Exists, s.Restored.Exists = true, true
	}
	r := a.results(p.Cluster, p.RunID, s)
	if s.isDone() {
		return engine.Planned{Summary: fmt.Sprintf("%q: already replaced with the restored data", dir)}, r
	}
	data := a.dataPlace(dir)
	live, aside := fmt.Sprintf("%q", data.live), fmt.Sprintf("%q", data.aside)
	if p.Unknown["data_dir"] {
		live = plans.KnownLater
	}
	if p.Unknown["aside"] || (data.live != dir && (p.Unknown["restored"] || p.Unknown["data_dir"])) {
		aside = plans.KnownLater
	}
	planned := engine.Planned{
		Needed: true, Summary: plans.ShowArg(p, "restored", a.Restored) + " -> " + live,
		Details: []engine.Detail{{Name: "any old data", Value: "kept as " + aside}},
		Action:  engine.Action{Do: "replace the data by the restored one on", Whom: p.Host},
	}
	if log, ok := a.logPlace(dir, p.RunID); ok && !p.Unknown["aside"] {
		planned.Details = append(planned.Details, engine.Detail{Name: "any old WAL", Value: fmt.Sprintf("%q -> %q", log.live, log.aside)})
	}
	if !p.Observed {
		planned.Unknown = []string{"aside", "aside_log"}
	}
	return planned, r
}

func guardSwap(host string, a swapArgs, s swapState, w *world.World) (v world.Verdict) {
	if !s.Looked || s.isDone() {
		return v
	}
	v.Checks = append(v.Checks, w.Cluster.MayReplace(s.Hosts, false).Checks...)
	v.Checks = append(v.Checks, s.ofCluster.Checks...)
	v.Checks = append(v.Checks, world.MaySwap(world.Replacing{
		Host: host, Data: s.Data.Exists && s.Restored.Exists, Mount: s.Data.Mount, Aside: s.Aside.Exists, OneFS: s.OneFS, Restored: s.Whole,
	}).Checks...)
	if s.Immovable != "" {
		v.Checks = append(v.Checks, plans.Check("can-be-renamed", false, "", "%s", s.Immovable))
	}
	if s.Log != nil {
		v.Checks = append(v.Checks,
			plans.Check("log-is-restored", s.Log.Restored.Exists || (s.Log.Data.Exists && s.Log.Aside.Exists),
				"restore the snapshot there first (etcd_snapshot_restore), with the same wal_dir", "the restored WAL for %s %s", plans.ValueOr(a.WALDir, ""), s.Log.Restored.Describe()),
			plans.Check("old-log-is-kept", !s.Log.Restored.Exists || !s.Log.Data.Exists || !s.Log.Aside.Exists,
				"move away what is there; it is never overwritten", "the path to which the old WAL %s would be moved %s", plans.ValueOr(a.WALDir, ""), s.Log.Aside.Describe()))
	}
	return world.Verdict{Checks: append(v.Checks, world.SameRestore(s.Restorings, nil).Checks...)}
}

// applySwap replaces the log first, if it is elsewhere, and then the data. The marker in the
// data directory thus says that everything was replaced. If a rename fails, those before it
// are undone. If the process ends in between, the next Apply continues where it ended.
func applySwap(ctx context.Context, h engine.Hands, a swapArgs, s swapState) (swapResults, error) {
	etcdclient.ForgetLogin(h.Look)
	binding.ForgetSurvey(h.Look)
	dir := a.dataDir(h.Cluster)
	r := a.results(h.Cluster, h.RunID, s)
	if s.isDone() {
		return r, nil
	}
	if err := layout.ShareOwner(ctx, h.Host, dir, s.Restored); err != nil {
		return r, err
	}
	heavy.NoteRestored(h.Look, s.marker.MemberID, provenance.FindFreshDigest(ctx, h.Look, s.marker))
	var renames [][2]string
	if log, ok := a.logPlace(dir, h.RunID); ok && s.Log != nil {
		renames = log.renames(*s.Log)
	}
	return r, layout.RenameAll(ctx, h.Host, append(renames, a.dataPlace(dir).renames(s.placeState)...))
}

// settleSwap compares inodes, which a rename keeps.
func settleSwap(ctx context.Context, l engine.Look, a swapArgs, before swapState) (engine.Settlement, swapResults, error) {
	now, err := a.observePlaces(ctx, l)
	r := a.results(l.Cluster, l.RunID, now)
	if err != nil {
		return "", r, err
	}
	found := []engine.Settlement{before.settle(now.placeState)}
	if before.Log != nil && now.Log != nil && before.Log.Restored.Exists {
		found = append(found, before.Log.settle(*now.Log))
	}
	switch {
	case slices.Contains(found, engine.Conflict):
		return engine.Conflict, r, nil
	case len(slices.Compact(found)) > 1:
		return engine.Partial, r, nil
	}
	return found[0], r, nil
}

func verifySwap(ctx context.Context, l engine.Look, a swapArgs, r swapResults) error {
	isOurs, err := provenance.IsRestoredBy(ctx, l.Host, r.DataDir, l.RunID)
	switch {
	case err != nil:
		return err
	case !isOurs:
		return fmt.Errorf("%s does not have the restored data", r.DataDir)
	}
	if a.WALDir != nil {
		if _, err := l.Host.Stat(ctx, *a.WALDir); err != nil {
			return fmt.Errorf("the restored WAL is missing at %s: %w", *a.WALDir, err)
		}
	}
	for what, aside := range map[string]*string{"data": r.Aside, "WAL": r.AsideLog} {
		if aside == nil {
			continue
		}
		if _, err := l.Host.Stat(ctx, *aside); errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("the old %s is missing at %s", what, *aside)
		} else if err != nil {
			return err
		}
	}
	return nil
}

func advanceSwap(host, _ string, a swapArgs, r swapResults, w *world.World) {
	a.advanceFiles(w.Host(host), r)
	if w.Cluster.Replaced {
		return
	}
	initial, err := world.ParseInitialCluster(a.InitialCluster)
	if err != nil {
		return // checkSwap has checked it
	}
	var members []world.Member
	for _, name := range slices.Sorted(maps.Keys(initial)) {
		members = append(members, world.Member{Name: name, PeerURLs: initial[name], Planned: "the restore"})
	}
	w.Replace("", members)
	w.Cluster.Elsewhere = a.Endpoints
}

// advanceFiles applies the renames to the model. Of paths that are not known yet, only the
// result is certain: the data is another one.
func (a swapArgs) advanceFiles(h *world.Host, r swapResults) {
	if a.Restored == "" || a.Aside == "" {
		h.MarkUnknown(r.DataDir)
		return
	}
	data := a.dataPlace(r.DataDir)
	if r.Aside != nil {
		h.Move(data.live, *r.Aside)
	}
	h.Move(data.restored, data.live)
	if _, ok := a.logPlace(r.DataDir, ""); ok {
		if r.AsideLog != nil {
			h.Move(*a.WALDir, *r.AsideLog)
		}
		h.MarkUnknown(*a.WALDir)
	}
}

func footprintOfSwap(_ context.Context, l engine.Look, a swapArgs, _ swapState) engine.Footprint {
	dir := a.dataDir(l.Cluster)
	data := a.dataPlace(dir)
	if log, apart := a.logPlace(dir, l.RunID); apart {
		return plans.OwnerFootprint(data.live, data.aside, data.restored, log.live)
	}
	return plans.OwnerFootprint(data.live, data.aside, data.restored)
}
