// Package restore creates a new data directory from a snapshot, beside the member's data, and checks that the hosts'
// etcd accepts it. It must not touch the data that a member uses: package swap does that. Begin reading at Type.
package restore

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"syscall"

	"go.etcd.io/etcd/client/pkg/v3/types"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/data/accounts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/capacity"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Type creates a data directory from a snapshot.
func Type() *engine.Type {
	return engine.Define(engine.Spec[restoreArgs, restoreState, restoreResults]{
		Name: "etcd_snapshot_restore", Purpose: engine.RestoresData,
		DeedOf: func(restoreArgs, map[string]bool) engine.Deed { return engine.Deed{} },
		Doc: "Creates a data directory for a new cluster from a snapshot, after verifying its checksum. The directory is created " +
			"under a temporary name with the run's ID, and renamed once it is complete and on disk. Nothing is overwritten. " +
			"It has the user and group of the inventory's cluster, and the mode, ACL and SELinux label of the member's present data directory; without one, mode 0700. The file RESTORED.json in it describes the restore. " +
			"The WAL is in it too, unless the member has its WAL elsewhere (wal_dir).",
		Effect: engine.Change, Where: engine.OnHost, Timeout: progress.DataTimeout, Usual: engine.Usual{Seconds: 0.75, PerGiB: 3},
		Check: checkRestore, Observe: observeRestore, Plan: plans.Preparing("restore the snapshot beside the data", planRestore), Guard: guardRestore, Apply: applyRestore,
		Settle: settleRestore, Verify: verifyRestore, Advance: advanceRestore,
		Footprint: footprintOfRestore, Staged: listStaged,
		Precheck: func(ctx context.Context, l engine.Look, a restoreArgs, _ *world.World) error {
			capacity.NoteRestore(ctx, l, a.Snapshot) // for the members that join afterwards
			return nil
		},
	})
}

type restoreArgs struct {
	Snapshot       string   `play:"snapshot,required,abspath,nosecret" doc:"The path of the snapshot on the host."`
	DataDir        string   `play:"data_dir,required,abspath,nosecret" doc:"The data directory to create. It must not exist, but its parent directory must. For a data directory that is a mount point, use cluster.data_dir/member.NAME: then this is what will replace its directory member, with snap and wal in it."`
	WALDir         *string  `play:"wal_dir,abspath,nosecret" doc:"The WAL directory of the member, if etcd runs with --wal-dir. If it is outside cluster.data_dir, the new WAL is created beside it, as WAL_DIR.restored-RUN, and etcd_data_swap moves it into place." default:"member/wal in the data directory"`
	Name           string   `play:"name,required,nosecret" doc:"The name of the member."`
	PeerURLs       []string `play:"peer_urls,required,nosecret" doc:"The peer URLs of the member, as in initial_cluster."`
	InitialCluster string   `play:"initial_cluster,required,nosecret" doc:"All members of the new cluster, in etcd's format name=URL,name=URL. It must be the same for all members."`
	Token          string   `play:"initial_cluster_token,required,nosecret" doc:"The token of the new cluster. It must be new, and the same for all members. With an old token the members would get their old IDs, and members of the old cluster would connect to them."`
	RevisionBump   *int64   `play:"revision_bump" doc:"Raise the revision by this number, so that clients never see it go back. It must be higher than the number of writes since the snapshot: 1000000000 covers a week at 1,500 writes per second. Required for Kubernetes and other watchers that continue to run. Requires mark_compacted." default:"0"`
	MarkCompacted  bool     `play:"mark_compacted" doc:"Mark all revisions before the raised one as compacted, so that watchers read everything again. Requires revision_bump." default:"false"`
	LastRevision   *int64   `play:"last_revision" doc:"The highest revision that clients have seen. A revision_bump that does not exceed it is refused." default:"unknown"`
	RenewLeases    bool     `play:"renew_leases" doc:"Give each lease a new ID, also in its keys. The TTL stays. A client then learns that its lease has ended, and a lock that nobody holds expires." default:"false"`
	RaftIndex      *int64   `play:"raft_index" doc:"The raft index at which the cluster begins. If it is above that of the old cluster, etcd refuses the old simple tokens at once; otherwise requests with them hang." default:"the number of members"`
	ServerVersion  *string  `play:"server_version,nosecret" doc:"The version of etcd that will use the snapshot, such as 3.6. A snapshot from a later minor version is refused." default:"any"`
	SkipHashCheck  bool     `play:"skip_hash_check" doc:"Accept a file without a checksum, such as the db of a data directory. Its pages are checked, but its content cannot be verified." default:"false"`
	Consume        bool     `play:"consume" doc:"Let the snapshot itself become the database, which saves writing a copy. The file is then gone. This only applies to a copy that the run can send again: a plain file with the run's ID in its name, which etcd_snapshot_save has not written, on the file system of data_dir." default:"false"`
	Owner          *string  `play:"owner,nosecret" doc:"The owner of the data directory." default:"cluster.user"`
	Group          *string  `play:"group,nosecret" doc:"Its group." default:"cluster.group"`
	accounts.Corrections

	Continues *continuation `play:"continues,nosecret" doc:"Continue the cluster of the stopped member on this host whose database is the snapshot. Its whole WAL is applied by a private etcd, and its v2 keys stay. The cluster keeps cluster_id; if that is empty, the id in the inventory, if there is one. The member gets a new ID. All old members, also those in member_ids, count as removed, and their alarms are dropped. Data with the alarm CORRUPT is refused, unless even_if_corrupt is true." default:"a new cluster"`
}

type restoreResults struct {
	ClusterID string `play:"cluster_id" doc:"The ID of the new cluster, hex."`
	MemberID  string `play:"member_id" doc:"The ID of the member in it, hex."`
	DataDir   string `play:"data_dir" doc:"The data directory."`
	WALDir    string `play:"wal_dir" doc:"The directory of the restored WAL."`
	Revision  int64  `play:"revision" doc:"The revision that the cluster will begin with, revision_bump included."`
}

type restoreState struct {
	Snapshot pathstate.State `json:"snapshot"`
	Sum      string          `json:"sum"` // the checksum at the end of the snapshot
	Target   pathstate.State `json:"target"`
	Parent   pathstate.State `json:"parent"`
	Staging  pathstate.State `json:"staging"`
	Build    pathstate.State `json:"build"`              // of a directory that only member is taken from
	Log      *logState       `json:"log,omitempty"`      // of a log that is not in the data directory
	Done     bool            `json:"done"`               // the data directory is complete
	Staged   bool            `json:"staged"`             // the temporary directory is complete
	Consumed bool            `json:"consumed,omitempty"` // the snapshot has become the database; Snapshot.Size and Sum are the marker's
	Revision int64           `json:"revision"`
	Free     uint64          `json:"free"`  // bytes, on the target's file system
	Used     []string        `json:"used"`  // data directories that another run has restored with the same token
	Token    string          `json:"token"` // of the inventory's cluster
}

func (a restoreArgs) bumpOrZero() int64 { return plans.ValueOr(a.RevisionBump, 0) }

func checkRestore(a restoreArgs) error {
	wrong := func(arg, format string, args ...any) error {
		return &engine.ArgError{Arg: arg, Text: fmt.Sprintf(format, args...)}
	}
	cluster, err := types.NewURLsMap(a.InitialCluster)
	switch {
	case err != nil:
		return wrong("initial_cluster", "%v. Write name=http://host:2380, with commas between the members.", err)
	case cluster[a.Name] == nil:
		return wrong("name", "initial_cluster has no member %q.", a.Name)
	case len(a.PeerURLs) == 0:
		return wrong("peer_urls", "A member needs at least one peer URL.")
	case a.Token == "":
		return wrong("initial_cluster_token", "A new token is required. Include ${run.id} to make it unique.")
	case a.bumpOrZero() < 0:
		return wrong("revision_bump", "revision_bump must not be negative.")
	case a.bumpOrZero() > 0 && !a.MarkCompacted:
		return wrong("mark_compacted", "revision_bump requires mark_compacted = true, since the revisions in between do not exist.")
	case a.bumpOrZero() == 0 && a.MarkCompacted:
		return wrong("revision_bump", "mark_compacted requires a revision_bump above 0.")
	case plans.ValueOr(a.RaftIndex, 1) < 1:
		return wrong("raft_index", "raft_index must be above 0.")
	case path.Dir(a.DataDir) == "/":
		return wrong("data_dir", "%s is directly below the root directory, where no temporary directory can be created. Use a path further down.", a.DataDir)
	}
	have := cluster[a.Name].StringSlice()
	want := slices.Sorted(slices.Values(a.PeerURLs))
	slices.Sort(have)
	if !slices.Equal(have, want) {
		return wrong("peer_urls", "In initial_cluster %s has the peer URLs %s, but peer_urls has %s.", a.Name, strings.Join(have, ","), strings.Join(want, ","))
	}
	if _, _, err := ComputeIDs(a.InitialCluster, a.Token, a.Name); err != nil {
		return wrong("initial_cluster", "%v.", err)
	}
	return cmp.Or(a.checkContinuation(), snapfile.CheckVersion(a.ServerVersion))
}

// expectedMarker is the marker that this restore will write, without the revision.
func (a restoreArgs) expectedMarker(l engine.Look, s restoreState) provenance.Marker {
	cluster, member := a.computeIDs(l.Cluster)
	return provenance.Marker{
		Format: provenance.MarkerFormat, Run: l.RunID, Snapshot: a.Snapshot, Size: s.Snapshot.Size, Sum: s.Sum, Name: a.Name,
		PeerURLs: a.PeerURLs, InitialCluster: a.InitialCluster, Token: a.Token, RevisionBump: a.bumpOrZero(),
		ClusterID: cluster, MemberID: member, WALDir: plans.ValueOr(a.WALDir, ""), Path: a.DataDir,
	}
}

func observeRestore(ctx context.Context, l engine.Look, a restoreArgs) (s restoreState, err error) {
	s.Token = l.Cluster.Token
	all, err := pathstate.StatEach(ctx, l.Host, a.Snapshot, a.DataDir, path.Dir(a.DataDir), a.stagingDir(l.RunID), a.buildDir(l.Cluster, l.RunID))
	if err != nil {
		return s, err
	}
	s.Snapshot, s.Target, s.Parent, s.Staging = all[0], all[1], all[2], all[3]
	if s.Parent, err = pathstate.Follow(ctx, l.Host, s.Parent, path.Dir(a.DataDir)); err != nil {
		return s, err
	}
	if a.memberOnly(l.Cluster) {
		s.Build = all[4]
	}
	if s.Snapshot.Exists && s.Snapshot.Mode.IsRegular() {
		if s.Sum, err = readTrailingSum(ctx, l.Host, a.Snapshot, s.Snapshot.Size); err != nil {
			return s, err
		}
	}
	if s.Free, err = l.Host.FreeBytes(ctx, a.DataDir); err != nil {
		return s, err
	}
	if s.Log, err = a.observeLog(ctx, l); err != nil {
		return s, err
	}
	if a.consumes(l.Cluster) && !s.Snapshot.Exists {
		if err := s.recallConsumed(ctx, l, a); err != nil {
			return s, err
		}
	}
	want := a.expectedMarker(l, s)
	for _, at := range []struct {
		in   pathstate.State
		path string
		to   *bool
	}{{s.Target, a.DataDir, &s.Done}, {s.Staging, a.stagingDir(l.RunID), &s.Staged}} {
		if !at.in.Exists || !at.in.Mode.IsDir() {
			continue
		}
		m, ok, err := provenance.ReadMarker(ctx, l.Host, at.path)
		if err != nil {
			return s, err
		}
		if *at.to = ok && sameRequest(m, want); *at.to {
			s.Revision = m.Revision
		}
	}
	s.Used, err = dirsWithToken(ctx, l, a)
	return s, err
}

// consumes reports whether the snapshot may become the database. Where only member is replaced, the data directory
// is usually on another file system.
func (a restoreArgs) consumes(c engine.Cluster) bool {
	return a.Consume && a.Continues == nil && !a.memberOnly(c)
}

// recallConsumed takes what the snapshot was from the marker of an attempt that has consumed it, if there is one.
func (s *restoreState) recallConsumed(ctx context.Context, l engine.Look, a restoreArgs) error {
	staging := a.stagingDir(l.RunID)
	// In the order of their renaming, so that none is missed while an earlier attempt still runs.
	for _, file := range []string{path.Join(staging, pendingMarkerName), path.Join(staging, provenance.MarkerName), path.Join(a.DataDir, provenance.MarkerName)} {
		text, err := l.Host.ReadFile(ctx, file)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
			continue
		}
		if err != nil {
			return err
		}
		var m provenance.Marker
		if json.Unmarshal(text, &m) == nil && m.Run == l.RunID && m.Snapshot == a.Snapshot {
			s.Consumed, s.Snapshot.Size, s.Sum = true, m.Size, m.Sum
			return nil
		}
	}
	return nil
}

func planRestore(p engine.Planning, a restoreArgs, s restoreState) (engine.Planned, restoreResults) {
	log, apart := a.logDir(p.Cluster, p.RunID)
	r := restoreResults{DataDir: a.DataDir, WALDir: log, Revision: s.Revision}
	planned := engine.Planned{Needed: true, Summary: plans.ShowArg(p, "snapshot", a.Snapshot) + " -> " + plans.ShowArg(p, "data_dir", a.DataDir), Unknown: []string{"revision"}}
	if p.Unknown["data_dir"] {
		planned.Unknown = append(planned.Unknown, "data_dir")
	}
	if p.Unknown["data_dir"] || p.Unknown["wal_dir"] {
		planned.Unknown = append(planned.Unknown, "wal_dir")
	}
	if p.Unknown["initial_cluster"] || p.Unknown["initial_cluster_token"] || p.Unknown["name"] || p.Unknown["continues"] {
		planned.Unknown = append(planned.Unknown, "cluster_id", "member_id")
	} else {
		r.ClusterID, r.MemberID = a.computeIDs(p.Cluster)
	}
	if p.Observed && s.Done {
		return engine.Planned{Summary: fmt.Sprintf("%q: already restored", a.DataDir)}, r
	}
	plain := func(name, value string) string {
		if p.Unknown[name] {
			return plans.KnownLater
		}
		return value
	}
	planned.Details = []engine.Detail{
		{Name: "name", Value: plain("name", a.Name)},
		{Name: "initial_cluster", Value: plain("initial_cluster", a.InitialCluster)},
		{Name: "token", Value: plain("initial_cluster_token", a.Token)},
	}
	if apart && !p.Unknown["wal_dir"] {
		planned.Details = append(planned.Details, engine.Detail{Name: "log", Value: "-> " + fmt.Sprintf("%q", log)})
	}
	if a.bumpOrZero() > 0 {
		planned.Details = append(planned.Details, engine.Detail{Name: "revision_bump", Value: fmt.Sprintf("%d, earlier revisions are marked as compacted", a.bumpOrZero())})
	}
	if a.Continues != nil {
		planned.Details = append(planned.Details, engine.Detail{Name: "old members", Value: "count as removed, and exit if they come back"})
	}
	if a.RenewLeases {
		planned.Details = append(planned.Details, engine.Detail{Name: "leases", Value: "get new IDs"})
	}
	return planned, r
}

func guardRestore(_ string, a restoreArgs, s restoreState, _ *world.World) (v world.Verdict) {
	if s.Done {
		return v
	}
	v.Checks = world.CheckLoopbackPeers(a.InitialCluster)
	if !s.Target.Looked {
		return v
	}
	v.Checks = append(v.Checks,
		plans.Check("snapshot-is-file", s.Consumed || (s.Snapshot.Exists && s.Snapshot.Mode.IsRegular()),
			"correct the path in snapshot", "%q %s", a.Snapshot, s.Snapshot.Describe()),
		plans.Check("target-is-free", !s.Target.Exists,
			"choose another name, for example one with ${run.id}; existing data is never overwritten",
			"%q %s", a.DataDir, s.Target.Describe()),
		plans.Check("target-directory-exists", s.Parent.Exists && s.Parent.Mode.IsDir(),
			"create it first with a task of type directory", "%q %s", path.Dir(a.DataDir), s.Parent.Describe()),
		plans.Check("token-is-new", a.Token != s.Token && len(s.Used) == 0,
			"set initial_cluster_token = \"${cluster.token}-${run.id}\": with an old token, members of the old cluster would connect to the new one",
			"the token %q %s", a.Token, usedText(a.Token == s.Token, s.Used)),
	)
	need := uint64(s.Snapshot.Size) + snapfile.WALSpace
	if s.Snapshot.Exists && !s.Staged {
		v.Checks = append(v.Checks, plans.Check("enough-space", s.Free >= need,
			"free some space, or choose a data_dir on another file system", "%d bytes are needed next to %q, %d are free", need, a.DataDir, s.Free))
	}
	return world.Verdict{Checks: append(v.Checks, a.checkLog(s)...)}
}

func usedText(current bool, dirs []string) string {
	switch {
	case current:
		return "is the current cluster's token"
	case len(dirs) > 0:
		return "was used to restore " + strings.Join(dirs, ", ")
	}
	return "was not used on this host before"
}

func applyRestore(ctx context.Context, h engine.Hands, a restoreArgs, s restoreState) (restoreResults, error) {
	want := a.expectedMarker(h.Look, s)
	log, apart := a.logDir(h.Cluster, h.RunID)
	r := restoreResults{ClusterID: want.ClusterID, MemberID: want.MemberID, DataDir: a.DataDir, WALDir: log, Revision: s.Revision}
	if s.Done {
		return r, nil
	}
	staging, stagingLog := a.stagingDir(h.RunID), a.stagingLog(h.Cluster, h.RunID)
	var made provenance.Marker
	if !s.Staged {
		if s.Staging.Exists && !s.Staging.Mode.IsDir() {
			return r, engine.Definite(fmt.Errorf("cannot create the data directory: %s %s", staging, s.Staging.Describe()))
		}
		progress.Allow(h.Look, 3*s.Snapshot.Size) // it is checked, read and written
		var err error
		if made, err = makeDataDir(ctx, h, a, s); err != nil {
			return r, err
		}
		r.Revision = made.Revision
	} else if s.Build.Exists {
		if err := removeLeft(ctx, h, a.buildDir(h.Cluster, h.RunID)); err != nil {
			return r, err
		}
	}
	if apart && (!s.Staged || s.Log.Staging.Exists) {
		if err := a.finish(ctx, h, stagingLog, log, *a.WALDir); err != nil {
			return r, err
		}
	}
	if err := a.finish(ctx, h, staging, a.DataDir, a.liveDir(h.Cluster)); err != nil {
		return r, err
	}
	if made.Size > heavy.Little { // small members are compared in a moment after their start
		provenance.NoteDigest(ctx, h.Look, made, a.database(h.Cluster))
	}
	return r, nil
}

// database returns the path of the restored database.
func (a restoreArgs) database(c engine.Cluster) string {
	if a.memberOnly(c) {
		return path.Join(a.DataDir, "snap/db")
	}
	return rawformat.DefaultDirs(a.DataDir).Database()
}

// settleRestore reads the markers: only a complete directory has one.
func settleRestore(ctx context.Context, l engine.Look, a restoreArgs, before restoreState) (engine.Settlement, restoreResults, error) {
	s, err := observeRestore(ctx, l, a)
	want := a.expectedMarker(l, s)
	log, _ := a.logDir(l.Cluster, l.RunID)
	r := restoreResults{ClusterID: want.ClusterID, MemberID: want.MemberID, DataDir: a.DataDir, WALDir: log, Revision: s.Revision}
	switch {
	case err != nil:
		return "", r, err
	case s.Done:
		return engine.Done, r, nil
	case s.Target.Exists && !before.Target.Exists, s.Staging.Exists && !s.Staging.Mode.IsDir():
		return engine.Conflict, r, nil
	case s.Staging.Exists:
		return engine.Partial, r, nil
	}
	return engine.NotDone, r, nil
}

func verifyRestore(ctx context.Context, l engine.Look, a restoreArgs, r restoreResults) error {
	m, ok, err := provenance.ReadMarker(ctx, l.Host, a.DataDir)
	switch {
	case err != nil:
		return err
	case !ok:
		return fmt.Errorf("%s is not a restored data directory: it has no %s", a.DataDir, provenance.MarkerName)
	case m.Run != l.RunID || m.Token != a.Token || m.Name != a.Name:
		return fmt.Errorf("%s was restored by run %s, for member %s with token %s", a.DataDir, m.Run, m.Name, m.Token)
	}
	for _, p := range []string{a.database(l.Cluster), r.WALDir} {
		if s, err := pathstate.Stat(ctx, l.Host, p); err != nil || !s.Exists {
			return fmt.Errorf("the restored data is incomplete: %s: %w", p, cmp.Or(err, fs.ErrNotExist))
		}
	}
	return nil
}

// advanceRestore tells the model that the directory exists, and that its contents are not known.
// In a plan, paths can be empty: those are not known either.
func advanceRestore(host, _ string, a restoreArgs, r restoreResults, w *world.World) {
	h := w.Host(host)
	if a.DataDir != "" {
		h.Mkdir(a.DataDir)
		for _, name := range []string{provenance.MarkerName, "member", "snap", "wal"} {
			h.MarkUnknown(path.Join(a.DataDir, name))
		}
	}
	if r.WALDir != "" {
		h.MarkUnknown(r.WALDir)
	}
	if a.Consume && a.Snapshot != "" {
		h.MarkUnknown(a.Snapshot)
	}
}
