// Package save saves a snapshot of one member to a file. It chooses the member and the fastest way to it, and names the
// file only when it is verified. It must not know restores or backup destinations. Begin reading at Type.
package save

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/direct"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Type saves a snapshot of one member.
func Type() *engine.Type {
	return engine.Define(engine.Spec[saveArgs, saveState, saveResults]{
		Name: "etcd_snapshot_save",
		Doc: "Saves a snapshot of one member to a file: on the host in on, or on the machine that etcdplay runs on. " +
			"On its way to this machine over a far or slow link, a large snapshot is compressed on the member's host. " +
			"The file gets its name only when it is complete and on disk, and its checksum and every page are verified. " +
			"PATH.json next to it describes its contents and the member. Nothing is overwritten. A snapshot has all data of etcd, " +
			"including secrets, so both files have mode 0600.",
		Effect: engine.Change, Where: engine.Either, Retryable: true, Timeout: progress.DataTimeout, Thorough: true, Independent: true,
		Usual: engine.Usual{Seconds: 1, PerGiB: 8}, Aside: []string{"path"},
		ReachOf: func(a saveArgs) engine.Reach { return engine.Reach{Paths: []string{a.Path}} },
		Observe: observeSave, Plan: plans.Saying("save a snapshot", planSave), Precheck: precheckSave, Guard: guardSave, Apply: applySave,
		Settle: settleSave, Verify: verifySave, Advance: advanceSave, Staged: listStaged,
	})
}

type saveArgs struct {
	Endpoint *string `play:"endpoint,url,nosecret" doc:"The client URL of the member to save. No other member is used. It also works without a leader, but the snapshot lacks any data that this member lacks." default:"that of a healthy member, which is not the leader if possible. If that member fails, the next one is saved"`
	Direct   *bool   `play:"direct" doc:"With on and endpoint: the host connects to the endpoint as it is written, so localhost is that host. This is for an etcd that is not a member of the inventory's cluster." default:"false"`
	Prefer   *string `play:"prefer,nosecret" doc:"Without endpoint: the name of the host whose member to save if it is healthy." default:"none"`
	Path     string  `play:"path,required,abspath,nosecret" doc:"The file to create. It must not exist, but its directory must."`
}

type saveResults struct {
	Path      string `play:"path" doc:"The path of the snapshot."`
	SHA256    string `play:"sha256" doc:"The SHA-256 of the whole file."`
	Size      int64  `play:"size" doc:"The size of the whole file in bytes."`
	Hash      string `play:"hash" doc:"The hash that etcdutl prints."`
	Revision  int64  `play:"revision" doc:"The last revision in the snapshot."`
	TotalKeys int64  `play:"total_keys" doc:"The number of keys at that revision."`
	Version   string `play:"version" doc:"The storage version, such as 3.6.0, or the cluster version if that is higher; empty before etcd 3.6."`
	ClusterID string `play:"cluster_id" doc:"The ID of the cluster, hex."`
	MemberID  string `play:"member_id" doc:"The ID of the member, hex."`

	AuthEnabled bool   `play:"auth_enabled" doc:"Whether authentication is enabled in the snapshot."`
	Kubernetes  bool   `play:"kubernetes" doc:"Whether the snapshot has Kubernetes keys, under any prefix."`
	Warning     string `play:"warning" doc:"How many keys of the v2 API the snapshot lacks; empty if the cluster is not seen to have any."`
}

type saveState struct {
	Target     pathstate.State `json:"target"`
	Parent     pathstate.State `json:"parent"`
	RecordFile pathstate.State `json:"beside"` // the file of its record
	// Record is the record that this run has written; nil if there is none.
	Record *snaprecord.Record `json:"record"`
	// Members are those to save, in the order in which they are tried.
	Members []memberToSave `json:"members"`
	V2Keys  int            `json:"v2_keys,omitempty"` // that the cluster has, and no snapshot
}

// isSaved reports whether this run has saved the snapshot. It compares the record and the
// size, not the content.
func (s saveState) isSaved(a saveArgs) bool {
	if s.Record == nil {
		return false
	}
	fileMatches := s.Target.Exists && s.Target.Mode.IsRegular() && s.Target.Size == s.Record.Size
	endpointMatches := a.Endpoint == nil || s.Record.Endpoint == *a.Endpoint
	return fileMatches && s.Record.Path == a.Path && endpointMatches
}

func (s saveState) results(a saveArgs) saveResults {
	r := saveResults{Path: a.Path}
	if c := s.Record; c != nil {
		r = reportRecord(*c)
	}
	r.Warning = s.describeV2Keys()
	return r
}

func reportRecord(c snaprecord.Record) saveResults {
	return saveResults{
		Path: c.Path, SHA256: c.SHA256, Size: c.Size, Hash: c.Hash, Revision: c.Revision, TotalKeys: c.TotalKeys,
		Version: c.Version, ClusterID: c.ClusterID, MemberID: c.MemberID, Kubernetes: c.Kubernetes, AuthEnabled: c.Auth,
	}
}

func observeSave(ctx context.Context, l engine.Look, a saveArgs) (s saveState, err error) {
	for _, at := range []struct {
		to   *pathstate.State
		path string
	}{{&s.Target, a.Path}, {&s.Parent, path.Dir(a.Path)}, {&s.RecordFile, snaprecord.Path(a.Path)}} {
		if *at.to, err = snapfile.Stat(ctx, l, at.path); err != nil {
			return s, err
		}
	}
	if l.Host != nil {
		if s.Parent, err = pathstate.Follow(ctx, l.Host, s.Parent, path.Dir(a.Path)); err != nil {
			return s, err
		}
	}
	if s.RecordFile.Mode.IsRegular() && s.RecordFile.Exists {
		b, err := snapfile.Read(ctx, l, snaprecord.Path(a.Path))
		if err != nil {
			return s, err
		}
		var r snaprecord.Record
		if json.Unmarshal(b, &r) == nil && r.Format == snaprecord.Format && r.Run == l.RunID {
			s.Record = &r
		}
	}
	if !s.isSaved(a) {
		err = s.findMembers(ctx, a.chooseWay(l), a)
		s.notePlanWarning(l)
		if err == nil && l.Host != nil {
			_, err = direct.FindFilesOnHost(ctx, l)
		}
	}
	return s, err
}

func planSave(p engine.Planning, a saveArgs, s saveState) (engine.Planned, saveResults) {
	if p.Observed && s.isSaved(a) {
		return engine.Planned{Summary: fmt.Sprintf("%q: already saved", a.Path)}, s.results(a)
	}
	from := plans.KnownLater
	switch members := a.membersFor(s, p.World); {
	case p.Unknown["endpoint"] || p.Unknown["prefer"]:
	case a.Endpoint != nil:
		from = *a.Endpoint
	case len(members) > 0:
		from = members[0].String()
	}
	planned := engine.Planned{
		Needed: true, Summary: plans.ShowArg(p, "path", a.Path) + " from " + from,
		Action:  engine.Action{Do: "save a snapshot of", Whom: "cluster " + p.Cluster.Name},
		Unknown: []string{"sha256", "size", "hash", "revision", "total_keys", "version", "cluster_id", "member_id", "auth_enabled", "kubernetes", "warning"},
	}
	if s.V2Keys > 0 {
		planned.Warnings = engine.Diagnostics{s.warnOfV2Keys()}
	}
	for _, m := range p.World.Cluster.Lacking() {
		if a.Endpoint != nil && slices.Contains(m.ClientURLs, *a.Endpoint) {
			planned.Details = append(planned.Details, engine.Detail{Name: "warning", Value: m.Label() + " " + m.DescribeLoss()})
		}
	}
	if p.Unknown["path"] {
		planned.Unknown = append(planned.Unknown, "path")
	}
	return planned, saveResults{Path: a.Path}
}

// precheckSave asks for the role root, unless the task names an endpoint, which may be of another cluster.
func precheckSave(ctx context.Context, l engine.Look, a saveArgs, w *world.World) error {
	if a.mayMeanOtherCluster(l.Cluster) {
		return nil
	}
	return etcdclient.RequireRoot(ctx, l, etcdclient.Reach{}, w.Cluster)
}

// membersFor returns the members to save: in a plan, those that are healthy now.
func (a saveArgs) membersFor(s saveState, w *world.World) []memberToSave {
	if len(s.Members) > 0 || a.Endpoint != nil {
		return s.Members
	}
	return healthyMembers(w.Cluster, plans.ValueOr(a.Prefer, ""))
}

func guardSave(_ string, a saveArgs, s saveState, w *world.World) (v world.Verdict) {
	if a.Endpoint == nil && !s.isSaved(a) {
		v.Checks = append(v.Checks, plans.Check("member-is-healthy", len(a.membersFor(s, w)) > 0,
			"to save what one member has, run snapshot-v3 with --var stale_ok=true", "%s", noHealthyMember(w.Cluster)))
	}
	if !s.Parent.Looked || s.isSaved(a) {
		return v
	}
	help := "choose another name, for example one with ${run.id}; existing files are never overwritten"
	v.Checks = append(v.Checks,
		plans.Check("directory-exists", s.Parent.Exists && s.Parent.Mode.IsDir(),
			"create it first with a task of type directory", "%q %s", path.Dir(a.Path), s.Parent.Describe()),
		plans.Check("target-is-free", !s.Target.Exists, help, "%q %s", a.Path, s.Target.Describe()),
		plans.Check("record-is-free", !s.RecordFile.Exists || s.Record != nil, help, "%q %s", snaprecord.Path(a.Path), s.RecordFile.Describe()),
	)
	return v
}

func applySave(ctx context.Context, h engine.Hands, a saveArgs, s saveState) (saveResults, error) {
	if s.isSaved(a) {
		return s.results(a), nil
	}
	s.warnUnlessPlanHas(h.Look)
	save := func(ctx context.Context, q saveRequest) (snaprecord.Record, error) {
		q.LineTrial, q.Relay = lineTrial, relayThroughHost(h.Look, q.Source.Endpoint, q.Source.ClusterID)
		r, err := saveSnapshot(ctx, "", q, h.Dial, h.Progress, readPagesApart)
		return r, engine.Definite(err) // the incomplete file was removed
	}
	if h.Host != nil {
		t, err := onhost.Find(ctx, h.Host)
		if err != nil {
			return saveResults{}, engine.Definite(err)
		}
		if err := t.Fits(); err != nil {
			return saveResults{}, engine.Definite(fmt.Errorf("%w. Or remove the task's argument on, to save to the machine that etcdplay runs on", err))
		}
		if err := t.Provide(ctx, h.Host, h.Progress); err != nil {
			return saveResults{}, engine.Definite(err)
		}
		save = func(ctx context.Context, q saveRequest) (r snaprecord.Record, err error) {
			defer snapfile.WatchGrowth(ctx, h.Look, q.partPath(), 0)()
			q.Workplace = snapfile.FindWorkplace(h.Cluster, a.Path)
			err = t.Do(ctx, h.Host, h.Progress, "snapshot-save", q, &r)
			return r, snapfile.DefiniteIfAnswered(err)
		}
	}
	r, err := saveFirst(ctx, a.chooseWay(h.Look), a, s, save)
	if err == nil && r.Size >= memo.Large {
		snapfile.NoteChecked(h.Look, memo.Stamp(ctx, h.Host, a.Path), r.Contents)
	}
	if len(r.Warnings) > 0 && h.Warn != nil {
		h.Warn("The snapshot may be damaged", "In the snapshot from "+r.Endpoint+", "+strings.Join(r.Warnings, "; ")+".")
	}
	s.Record = &r
	return s.results(a), err
}

// settleSave reads the whole file again: the save is done only if the file matches its
// record.
func settleSave(ctx context.Context, l engine.Look, a saveArgs, before saveState) (engine.Settlement, saveResults, error) {
	s, err := observeSave(ctx, l, a)
	switch {
	case err != nil:
		return "", saveResults{}, err
	case s.isSaved(a):
		var c dbcheck.Contents
		err := snapfile.Ask(ctx, l, a.Path, "snapshot-status", snapfile.StatusRequest{Path: a.Path}, &c)
		_, isRefused := errors.AsType[*onhost.Error](err)
		if isRefused || (err == nil && c.SHA256 != s.Record.SHA256) {
			return engine.Conflict, saveResults{}, nil
		}
		s.V2Keys = before.V2Keys
		return engine.Done, s.results(a), err
	case s.Target.Exists && !before.Target.Exists:
		return engine.Conflict, saveResults{}, nil
	}
	return engine.NotDone, saveResults{}, nil
}

func verifySave(ctx context.Context, l engine.Look, a saveArgs, r saveResults) error {
	s, err := observeSave(ctx, l, a)
	switch {
	case err != nil:
		return err
	case !s.Target.Exists:
		return fmt.Errorf("%s does not exist", a.Path)
	case !s.isSaved(a) || s.Record.SHA256 != r.SHA256:
		return fmt.Errorf("%s does not match its record in %s", a.Path, snaprecord.Path(a.Path))
	}
	return nil
}

func advanceSave(host, _ string, a saveArgs, _ saveResults, w *world.World) {
	if host != "" {
		w.Host(host).Write(a.Path, nil)
		w.Host(host).Write(snaprecord.Path(a.Path), nil)
	}
}
