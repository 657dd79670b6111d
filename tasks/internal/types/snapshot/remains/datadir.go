package remains

import (
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/data/oldcluster"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/layout"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// DataDir reads a member's data directory.
func DataDir() *engine.Type {
	return engine.Define(engine.Spec[dataDirArgs, dataDirState, dataDirResults]{
		Name: "etcd_data_dir",
		Doc: "Reads a member's data directory: the IDs of member and cluster, the end of its WAL, and the state of its database, " +
			"whose pages are all checked. Nothing is opened for writing. While etcd is running only the WAL is read, since the database is locked. " +
			"An empty or damaged directory is a result, not an error.",
		Effect: engine.Read, Where: engine.OnHost, Retryable: true, Timeout: progress.DataTimeout,
		Usual:   engine.Usual{Seconds: 0.35, PerGiB: 2},
		Observe: observeDataDir, Report: reportDataDir, Plan: planDataDir,
	})
}

// readDataDirOnce is memberdata.ReadOnHost for a task. If this command has read all of the data, as its plan does, and
// no file has changed since, it is not read again.
func readDataDirOnce(ctx context.Context, l engine.Look, q memberdata.Request) (memberdata.Observation, error) {
	key := l.Host.Name() + " " + q.DataDir
	last, _ := memo.Get[memberdata.Answer](l.Kept, key)
	q.Stamp = last.Stamp
	a, err := memberdata.Ask(ctx, l.Host, q)
	switch {
	case err != nil:
	case a.Stamp != "" && a.Stamp == last.Stamp:
		a = last
		if q.SkipPages {
			a.KeysHash = ""
		}
	case !q.SkipPages && !a.Locked && (a.Problem == "" || a.Whole): // a database that was not read may be readable later
		memo.Put(l.Kept, key, a)
	}
	return a.Observation, err
}

type dataDirArgs struct {
	Path      *string `play:"path,abspath,nosecret" doc:"The data directory, or a directory member that was set aside in it." default:"cluster.data_dir"`
	WALDir    *string `play:"wal_dir,abspath,nosecret" doc:"The WAL directory, if etcd runs with --wal-dir." default:"as in the unit's settings; with another path, member/wal in it"`
	SkipPages bool    `play:"skip_pages" doc:"Read only the state of the database, which takes no time however large it is. Damage is then found only by chance." default:"false"`
}

type dataDirResults struct {
	Exists         bool     `play:"exists" doc:"Whether the directory has a member's data."`
	Locked         bool     `play:"locked" doc:"Whether an etcd is running with this directory. The contents of the database are then unknown."`
	Problem        string   `play:"problem" doc:"Why the data is incomplete or damaged; empty if it is good, or if there is none."`
	LogReadable    bool     `play:"log_readable" doc:"Whether the WAL could be read."`
	Replayable     bool     `play:"replayable" doc:"Whether the data is intact, so that the WAL can be applied to the database."`
	MemberID       string   `play:"member_id" doc:"The ID of the member, hex; empty if unknown."`
	ClusterID      string   `play:"cluster_id" doc:"The ID of the cluster, hex; empty if unknown."`
	Term           uint64   `play:"term" doc:"The raft term of the last entry in the WAL."`
	Index          uint64   `play:"index" doc:"The index of that entry."`
	Commit         uint64   `play:"commit" doc:"The highest index that the member knew to be committed by a quorum."`
	Applied        uint64   `play:"applied" doc:"The last raft index that the database includes; 0 if it was not read."`
	SnapIndex      uint64   `play:"snap_index" doc:"The index of the newest raft snapshot."`
	Revision       int64    `play:"revision" doc:"The last revision in the database; 0 if it was not read."`
	Ahead          int64    `play:"ahead" doc:"How many writes the WAL is ahead of the database, at most; -1 if one of them was not read."`
	Size           int64    `play:"size" doc:"The size of the database in bytes."`
	Version        string   `play:"version" doc:"The cluster version in the database, such as 3.6.0."`
	Mount          bool     `play:"mount" doc:"Whether the directory is a mount point, which cannot be renamed. The directory member in it can be."`
	Immovable      string   `play:"immovable" doc:"Why the data or the WAL cannot be moved aside at all, such as a mount point in the wrong place, and what to do; empty if they can."`
	FreeBytes      uint64   `play:"free_bytes" doc:"Free space on the file system of the parent directory, in bytes; for a mount point or a symbolic link, on that of the data."`
	Learner        bool     `play:"learner" doc:"Whether the member was a learner."`
	Removed        bool     `play:"removed" doc:"Whether the member knows that it was removed from its cluster."`
	Whole          bool     `play:"whole" doc:"Whether the database was read and can be restored, whatever the state of the WAL."`
	LacksRevisions bool     `play:"lacks_revisions" doc:"Whether that database lacks revisions above its compaction, and so has probably lost keys."`
	Usable         bool     `play:"usable" doc:"Whether a new cluster can be made of the database: it is whole, and lacks no revisions. etcdplay check decides by the same rule."`
	WhyUnusable    string   `play:"why_unusable" doc:"Why the database is not usable; empty if it is."`
	KeysHash       string   `play:"keys_hash" doc:"A hash of the current keys and their values; empty if they were not read. Members with the same revision have the same hash."`
	LastWrite      uint64   `play:"last_write" doc:"The index of the last entry in the WAL that may have raised the revision."`
	MemberIDs      []string `play:"member_ids" doc:"The IDs of all current and former members that the data names, hex."`
	AuthEnabled    bool     `play:"auth_enabled" doc:"Whether authentication is enabled in the database; false if it was not read."`
	RestoredFrom   string   `play:"restored_from" doc:"The checksum of the snapshot from which etcdplay has restored this data; empty if there is none."`
	RaisedBy       int64    `play:"raised_by" doc:"By how much that restore has raised the revision; 0 if it has not."`
	RaisedTo       int64    `play:"raised_to" doc:"The revision that it has raised it to; 0 if it has not."`

	Skips []world.Skip `play:"skips" doc:"The revisions that this and earlier restores have passed over. They are no writes."`
	Copy  sources.Copy `play:"copy" doc:"What etcd_best_source, etcd_restore_loss and etcd_final_loss need of the data. Its attributes may change."`
}

type dataDirState struct {
	memberdata.Observation
	Copy sources.Copy `json:"copy"`
}

func observeDataDir(ctx context.Context, l engine.Look, a dataDirArgs) (h dataDirState, err error) {
	dir, log := l.Cluster.DataDir, plans.ValueOr(a.WALDir, "")
	if a.Path != nil {
		dir = *a.Path
	} else if log == "" {
		if log, err = layout.LogOutside(ctx, l); err != nil {
			return h, err
		}
	}
	l.Say("reading %s", dir)
	var db conn.Info
	if !a.SkipPages {
		db, _ = l.Host.Stat(ctx, rawformat.DefaultDirs(dir).Database()) // the reading reports what is wrong with it
		progress.Allow(l, 2*db.Size)                                    // its pages are checked, and its keys are hashed
	}
	isMember := strings.HasPrefix(dir, l.Cluster.DataDir+"/member.before-")
	if h.Observation, err = readDataDirOnce(ctx, l, memberdata.Request{DataDir: dir, IsMember: isMember, WALDir: log, SkipPages: a.SkipPages}); err != nil {
		return h, err
	}
	if h.Whole && !isMember {
		snapfile.NoteGoodPages(l, memo.StampOf(l.Host.Name(), db))
	}
	if dir == l.Cluster.DataDir {
		oldcluster.NoteMembership(l, memberdata.MembershipOf(&h.Observation))
	}
	i, err := pathstate.Stat(ctx, l.Host, dir)
	if err != nil {
		return h, err
	}
	h.Mount = i.Mount
	restored, _, err := provenance.ReadMarker(ctx, l.Host, dir)
	if err != nil {
		return h, err
	}
	h.RestoredFrom = restored.Sum
	if restored.RevisionBump > 0 {
		h.RaisedBy, h.RaisedTo = restored.RevisionBump, restored.Revision
		h.Skips = lists.AppendNew(h.Skips, world.Skip{From: h.RaisedTo - h.RaisedBy, To: h.RaisedTo}) // the database may be damaged
	}
	h.Copy = h.AsCopy(l.Host.Name())
	h.Outline = nil // a run records what it has observed, and must not record a user's key
	if h.Immovable, err = layout.WhyImmovable(ctx, l.Host, dir, log); err != nil {
		return h, err
	}
	if !i.Mount && !i.IsLink() { // else new data is made in it
		dir = path.Dir(dir)
	}
	h.Free, err = l.Host.FreeBytes(ctx, dir)
	return h, err
}

func reportDataDir(_ dataDirArgs, h dataDirState) dataDirResults {
	return dataDirResults{
		RestoredFrom: h.RestoredFrom, RaisedBy: h.RaisedBy, RaisedTo: h.RaisedTo,
		Skips: append([]world.Skip{}, h.Skips...), Copy: h.Copy, Replayable: h.Copy.CanReplay(),
		Usable: h.IsUsable(), WhyUnusable: h.WhyUnusable(),
		Whole: h.Whole, KeysHash: h.KeysHash, LastWrite: h.LastWrite, MemberIDs: h.ListMemberIDs(), AuthEnabled: h.Auth, LacksRevisions: h.Missing.Count > 0,
		Exists: h.Exists, Locked: h.Locked, Problem: h.Problem, LogReadable: h.LogReadable, MemberID: h.Member, ClusterID: h.Cluster,
		Term: h.Term, Index: h.Index, Commit: h.Commit, Applied: h.Applied, SnapIndex: h.Snap, Revision: h.Revision, Ahead: h.Ahead,
		Size: h.Size, Version: h.Version, Learner: h.Learner, Removed: h.Removed, Mount: h.Mount, Immovable: h.Immovable, FreeBytes: h.Free,
	}
}

func planDataDir(p engine.Planning, a dataDirArgs, h dataDirState) (engine.Planned, dataDirResults) {
	dir := plans.ValueOr(a.Path, p.Cluster.DataDir)
	switch {
	case p.Unknown["path"]:
		return engine.Planned{Summary: "the contents of a data directory"}, dataDirResults{}
	case !p.Observed:
		return engine.Planned{Summary: fmt.Sprintf("the contents of %q", dir)}, dataDirResults{}
	}
	return engine.Planned{Summary: fmt.Sprintf("%q: %s", dir, describeData(h.Observation)), Evidence: true}, reportDataDir(a, h)
}

// describeData returns the contents of the directory in one line.
func describeData(h memberdata.Observation) string {
	if !h.Exists {
		return "no member's data"
	}
	var parts []string
	if h.LogReadable {
		parts = append(parts, fmt.Sprintf("member %s, WAL up to term %d, index %d", h.Member, h.Term, h.Index))
	}
	switch {
	case h.Locked:
		parts = append(parts, "etcd is running")
	case h.Revision > 0:
		text := fmt.Sprintf("revision %d", h.Revision)
		if h.Ahead > 0 {
			text += fmt.Sprintf(" and %d more writes in the WAL", h.Ahead)
		}
		parts = append(parts, text)
	}
	if h.Removed {
		parts = append(parts, "removed from its cluster")
	}
	if h.Problem != "" {
		parts = append(parts, h.Problem)
	}
	return strings.Join(parts, "; ")
}
