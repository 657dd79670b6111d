package backup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func sourcesType() *engine.Type {
	return engine.Define(engine.Spec[sourcesArgs, sourcesState, sourcesResults]{
		Name: "etcd_sources",
		Doc: "Compares the source of a restore with the members' data, the backups and the continuous backup, and names the one that loses " +
			"least. The source is a backup or a recorded moment, a file, or else the members' data. The task never fails.",
		Effect: engine.Read, Where: engine.Controller, Usual: engine.Usual{Seconds: 0.1},
		Observe: observeSources, Report: reportSources, Plan: planSources,
	})
}

type sourcesArgs struct {
	ClusterID string `play:"cluster_id,nosecret" doc:"The ID of the cluster that is replaced, hex." default:"the id in the inventory"`
	Serves    bool   `play:"serves" doc:"Whether that cluster has a quorum." default:"false"`
	Surviving int64  `play:"surviving" doc:"Without a quorum, the highest revision in an intact database of a member." default:"no database is left"`

	Revision  int64    `play:"revision" doc:"The last revision of the source." default:"that of the members"`
	Backup    string   `play:"backup,nosecret" doc:"The name of the backup that the source is, or was built from." default:"none"`
	IsLatest  bool     `play:"latest" doc:"Whether the source is the last recorded moment, which a running recorder soon passes." default:"false"`
	MemberIDs []string `play:"member_ids,nosecret" doc:"For a file, the IDs of the members in it, which show its cluster." default:"none"`
	IsOwnFile bool     `play:"own_file" doc:"Whether the file is already known to be of the cluster that is replaced." default:"false"`

	Members   map[string]memberData `play:"members" doc:"The data of each host, by its name, from the results of etcd_data_dir. Without a quorum, these members are compared with each other." default:"none"`
	Salvaged  string                `play:"salvaged,nosecret" doc:"The host whose salvaged data is the source." default:"none"`
	Committed int64                 `play:"committed" doc:"For salvaged data, the last revision that is known to be committed." default:"unknown"`

	Lost []string `play:"lost,nosecret" doc:"The hosts that are lost, for the command that is advised." default:"none"`
}

type memberData struct {
	LogReadable bool   `play:"log_readable"`
	Revision    int64  `play:"revision"`
	Applied     uint64 `play:"applied"`
	KeysHash    string `play:"keys_hash"`
}

type sourcesResults struct {
	Remarks     []string `play:"remarks" doc:"Clauses for a summary: another source that has more writes, with its command, and what else the source lacks."`
	CrossesLoss bool     `play:"crosses_loss" doc:"Whether the cluster has lost its data since the source, so that their revisions cannot be compared."`
	Uncounted   []string `play:"uncounted" doc:"The writes that a difference of revisions does not count, each with the reason."`
	IsDiverged  bool     `play:"diverged" doc:"Whether members have different writes at the same revisions, so that the loss cannot be counted."`
}

type sourcesState struct {
	sourcesResults
	Unread []string // why destinations were not compared
}

func observeSources(ctx context.Context, l engine.Look, a sourcesArgs) (sourcesState, error) {
	a.ClusterID = cmp.Or(a.ClusterID, l.Cluster.ID)
	r := sources.Replacement{ClusterID: a.ClusterID, Serves: a.Serves, Answering: sources.Progress{Revision: a.Surviving}}
	for _, host := range slices.Sorted(maps.Keys(a.Members)) {
		m := a.Members[host]
		c := sources.Copy{Host: host, Revision: m.Revision, Applied: m.Applied, KeysHash: m.KeysHash, IsUsable: m.Revision > 0}
		if m.LogReadable {
			c.End.Index = max(m.Applied, 1) // the WAL itself is read next
		}
		r.Copies = append(r.Copies, c)
	}
	unread := readEvidence(ctx, l, &r)
	members := a.describeMembers()
	members.Revision = r.Answering.Revision
	kept := sources.Kept{Source: a.describeChosen(r.Stored, members)}
	if a.Salvaged != "" {
		kept.Kind, kept.Name, kept.Uncommitted = sources.Salvage, a.Salvaged, a.Revision-a.Committed
	}
	h := r.Compare(kept)
	results := sourcesResults{Remarks: a.listRemarks(r.Stored, members), CrossesLoss: h.CrossesLoss, Uncounted: h.Doubts, IsDiverged: h.IsDiverged}
	return sourcesState{results, unread}, nil
}

func (a sourcesArgs) describeMembers() sources.Source {
	return sources.Source{
		Kind: sources.Members, Title: "the database of a member", ClusterID: a.ClusterID, End: time.Now(), Revision: a.Surviving, Playbook: "recover-quorum-v3",
	}
}

func (a sourcesArgs) describeChosen(all sources.List, members sources.Source) sources.Source {
	if a.Revision == 0 {
		return members
	}
	chosen := sources.Source{Kind: sources.File}
	base := lists.Find(all.Sources, func(s sources.Source) bool { return s.Kind == sources.Backup && s.Name == a.Backup })
	related := lists.Find(all.Sources, func(s sources.Source) bool { return slices.Contains(a.MemberIDs, s.MemberID) })
	switch {
	case base != nil:
		chosen = *base
	case a.IsOwnFile:
		chosen.ClusterID = a.ClusterID
	case related != nil:
		chosen.ClusterID = related.ClusterID
	}
	chosen.Revision = a.Revision
	return chosen
}

func (a sourcesArgs) listRemarks(all sources.List, members sources.Source) (remarks []string) {
	chosen := a.describeChosen(all, members)
	if !a.Serves && a.Surviving > 0 {
		all.Sources = append([]sources.Source{members}, all.Sources...)
	}
	if members.Revision > 0 && all.CrossesLoss(a.ClusterID, chosen) {
		count := all.FindLoss(a.ClusterID).DescribeWrites(members.Revision)
		remarks = append(remarks, "this discards what the cluster has written since its data loss: "+count)
	}
	if chosen.LacksRevisions {
		remarks = append(remarks, "the backup lacks revisions, so keys are probably missing too")
	}
	if chosen.LacksV2Keys > 0 && members.Revision == 0 { // else the members' v2 keys are counted, and confirmed
		remarks = append(remarks, fmt.Sprintf("the backup lacks the %s that the cluster had", prose.Count(chosen.LacksV2Keys, "v2 key")))
	}
	gain := all.FindGain(a.ClusterID, chosen)
	if gain == nil {
		return remarks
	}
	isOvertaken := a.Serves && gain.Revisions > 0 && (a.IsLatest || chosen.Kind == sources.Members)
	if isOvertaken {
		return remarks
	}
	return append(remarks, backup.DescribeGain(*gain)+", which you can restore with "+advice.Inline(backup.SpellRestore(all, gain.Source, a.Lost, a.Serves)...))
}

func reportSources(_ sourcesArgs, s sourcesState) sourcesResults { return s.sourcesResults }

func planSources(_ engine.Planning, a sourcesArgs, s sourcesState) (engine.Planned, sourcesResults) {
	planned := engine.Planned{Summary: "whether another source has more writes", Evidence: len(s.Unread) > 0}
	plans.AddDetails(&planned, "note", s.Unread)
	return planned, reportSources(a, s)
}
