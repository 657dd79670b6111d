package backup

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func restoreLossType() *engine.Type {
	return engine.Define(engine.Spec[lossArgs, lossState, lossResults]{
		Name: "etcd_restore_loss",
		Doc: "Counts what the cluster loses if a snapshot replaces it, as etcdplay check does, and words the question for a task of type confirm. " +
			"It compares the snapshot with the members' data, the backups and the continuous backup. The task never fails.",
		Effect: engine.Read, Where: engine.Controller, Usual: engine.Usual{Seconds: 0.1},
		Observe: observeLoss, Plan: planLoss,
		Report: func(_ lossArgs, s lossState) lossResults { return s.lossResults },
	})
}

type lossArgs struct {
	ClusterID string           `play:"cluster_id,nosecret" doc:"The ID of the cluster that is replaced, hex." default:"the id in the inventory"`
	Serves    bool             `play:"serves" doc:"Whether that cluster has a quorum." default:"false"`
	Answering sources.Progress `play:"answering,varies" doc:"The revision and the applied index of its members that answer, by etcd_remains." default:"none answers"`
	Copies    []sources.Copy   `play:"copies,varies,nosecret" doc:"The result copy of etcd_data_dir on each host that has data of this cluster." default:"no data is left"`
	Others    []sources.Copy   `play:"others,varies,nosecret" doc:"The same on the hosts that have data of another cluster." default:"none"`
	Lost      []string         `play:"lost,nosecret" doc:"The hosts that are lost, for the command that is advised." default:"none"`

	Snapshot snapshotReport `play:"snapshot,nosecret" doc:"These results of etcd_snapshot_status." default:"a new snapshot of member"`
	Backup   string         `play:"backup,nosecret" doc:"The name of the backup that the snapshot is, or was built from." default:"none"`
	Taken    string         `play:"taken,nosecret" doc:"The time of its data, for the question." default:"not known"`
	IsLatest bool           `play:"latest" doc:"Whether the snapshot is the last recorded moment, which a running recorder soon passes." default:"false"`

	Member     string        `play:"member,nosecret" doc:"The host of the member whose data the snapshot is made of." default:"none"`
	IsReplayed bool          `play:"replayed" doc:"Whether etcd_wal_replay has applied the WAL of that member." default:"false"`
	Continues  bool          `play:"continues" doc:"Whether the cluster continues with the database and the whole WAL of that member, as in etcd_snapshot_restore." default:"false"`
	Salvage    salvageReport `play:"salvage,nosecret" doc:"These results of etcd_salvage for that member." default:"its data is not salvaged"`
}

type snapshotReport struct {
	sources.Progress
	MemberIDs []string `play:"member_ids"`
	Checksum  string   `play:"checksum"`
}

type salvageReport struct {
	Highest   int64    `play:"highest_revision"`
	Index     uint64   `play:"index"`
	Committed int64    `play:"complete_up_to"`
	MemberID  string   `play:"member_id"`
	Verdict   string   `play:"verdict"`
	Unproven  []string `play:"unproven"`
}

type lossResults struct {
	Question string      `play:"question" doc:"What is lost, in sentences."`
	Answer   string      `play:"answer" doc:"The text to type."`
	Covers   world.Cover `play:"covers" doc:"The writes that this answer gives up."`

	SalvageQuestion string `play:"salvage_question" doc:"What a salvage cannot prove, if that needs a question of its own; otherwise empty."`
	SalvageAnswer   string `play:"salvage_answer" doc:"The text to type for it."`

	Remarks    []string       `play:"remarks" doc:"Clauses for a summary: another source that has more writes, with its command, and what else the snapshot lacks."`
	Highest    int64          `play:"highest" doc:"The highest revision that the cluster can have reached; 0 if that is not known."`
	Revisions  *int64         `play:"revisions" doc:"How many revisions are lost so far, at most; null if they cannot be counted."`
	IsNone     bool           `play:"none" doc:"With continues: whether the WALs prove that no write is lost."`
	NotCounted *string        `play:"not_counted" doc:"Which writes may be lost besides, in sentences; null if there are none."`
	Count      *sources.Count `play:"count" doc:"For etcd_final_loss; null if the revisions cannot be counted."`
}

type lossState struct {
	lossResults
	Unread []string // why destinations were not compared
}

func observeLoss(ctx context.Context, l engine.Look, a lossArgs) (lossState, error) {
	r := sources.Replacement{
		ClusterID: cmp.Or(a.ClusterID, l.Cluster.ID), Members: l.Cluster.Members,
		Serves: a.Serves, Answering: a.Answering, Copies: a.Copies, Others: a.Others,
	}
	unread := readEvidence(ctx, l, &r)
	kept := a.describeKept(r)
	compared := a.describeComparison(r, kept)
	members := compared.describeMembers()
	members.Revision = max(members.Revision, r.Answering.Revision)
	if kept.Kind == sources.File {
		kept.Source = compared.describeChosen(r.Stored, members)
		kept.Applied = a.Snapshot.Applied
	}
	results := reportLoss(r.CountLoss(kept), kept, r.Serves)
	results.Remarks = compared.listRemarks(r.Stored, members)
	return lossState{results, unread}, nil
}

// describeKept takes any snapshot that is not made of a member's data for a file.
func (a lossArgs) describeKept(r sources.Replacement) sources.Kept {
	k := sources.Kept{MemberIDs: a.Snapshot.MemberIDs, Checksum: a.Snapshot.Checksum, Taken: a.Taken}
	k.Kind, k.Revision, k.Applied = sources.File, a.Snapshot.Revision, a.Snapshot.Applied
	own := lists.Find(a.Copies, func(c sources.Copy) bool { return c.Host == a.Member })
	if own == nil {
		return k
	}
	k.Kind, k.Name, k.ClusterID, k.Title = sources.Members, own.Host, r.ClusterID, "the data on "+own.Host
	switch {
	case a.Continues:
		continued := r.Continue(k.Source)
		continued.MemberIDs = k.MemberIDs
		return continued
	case a.Salvage.Verdict != "":
		k.Kind, k.MemberID, k.Uncommitted = sources.Salvage, a.Salvage.MemberID, k.Revision-a.Salvage.Committed
		k.Files = sources.Progress{Revision: a.Salvage.Highest, Applied: a.Salvage.Index}
		k.Caveat = fmt.Sprintf("The salvaged data of %s is %s. Unproven: %s.", own.Host, a.Salvage.Verdict, strings.Join(a.Salvage.Unproven, "; "))
	case a.IsReplayed: // like a salvage, it may end with entries that another leader has replaced
		k.Kind, k.Uncommitted = sources.Salvage, k.Revision-own.Revision
		k.Files = sources.Progress{Revision: k.Revision, Applied: own.End.Index}
	case k.Revision == 0 && !r.Serves: // without a quorum, the new snapshot has what the member has now
		k.Revision, k.Applied = own.Revision, own.Applied
	}
	if k.Files.Revision == k.Revision && k.Files.Applied > 0 {
		k.Applied, k.WAL = k.Files.Applied, r.WALs[own.Host]
	}
	return k
}

// describeComparison returns what the remarks on other sources need.
func (a lossArgs) describeComparison(r sources.Replacement, k sources.Kept) sourcesArgs {
	compared := sourcesArgs{
		ClusterID: r.ClusterID, Serves: r.Serves, Lost: a.Lost,
		Revision: k.Revision, Backup: a.Backup, IsLatest: a.IsLatest, MemberIDs: k.MemberIDs, IsOwnFile: r.Continues(k),
	}
	if r.Serves {
		return compared
	}
	compared.Surviving = r.Answering.Revision
	for _, c := range r.Copies {
		if c.IsUsable {
			compared.Surviving = max(compared.Surviving, c.Revision)
		}
	}
	return compared
}

func reportLoss(loss sources.Loss, k sources.Kept, serves bool) lossResults {
	r := lossResults{Question: loss.Question, Answer: loss.Answer, Covers: loss.Covers, Highest: loss.Highest, IsNone: loss.IsNone, SalvageAnswer: sources.SalvageAnswer}
	if loss.Answer != sources.SalvageAnswer {
		r.SalvageQuestion = k.Caveat
	}
	if text := loss.DescribeUncounted(); text != "" {
		r.NotCounted = &text
	}
	if !loss.IsCounted {
		return r
	}
	count := loss.Count
	if serves { // of a database in use, each later entry of its WAL has counted as a write
		count.Highest = count.Best.Revision
	}
	r.Count, r.Revisions = &count, new(count.Revisions())
	if k.Revision == 0 {
		r.Revisions = new(int64(0))
	}
	return r
}

func planLoss(_ engine.Planning, _ lossArgs, s lossState) (engine.Planned, lossResults) {
	planned := engine.Planned{Summary: "what is lost, and whether another source has more writes", Evidence: len(s.Unread) > 0}
	plans.AddDetails(&planned, "note", s.Unread)
	return planned, s.lossResults
}
