package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/sourcename"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func bestSourceType() *engine.Type {
	return engine.Define(engine.Spec[bestSourceArgs, bestSourceState, bestSourceResults]{
		Name: "etcd_best_source",
		Doc: "Chooses the source with which a cluster without a quorum loses least: the continuous backup, a backup, or the data of a member. " +
			"The task fails if there is none.",
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Usual: engine.Usual{Seconds: 0.3},
		Observe: observeBestSource, Report: reportBestSource, Plan: planBestSource,
	})
}

type bestSourceArgs struct {
	ClusterID string         `play:"cluster_id,nosecret" doc:"The ID of the cluster that is replaced, hex." default:"the id in the inventory"`
	Copies    []sources.Copy `play:"copies,varies,nosecret" doc:"The result copy of etcd_data_dir on each host that has data of this cluster." default:"no data is left"`
	Revision  int64          `play:"revision" doc:"The highest revision of the members that answer, by etcd_remains." default:"no member answers"`
	Lost      []string       `play:"lost,nosecret" doc:"The hosts that are lost, for the command that is advised." default:"none"`
}

type bestSourceResults struct {
	Snapshot *string `play:"snapshot" doc:"The source, as the variable snapshot of restore-v3 names it; null for a new snapshot of a member that runs."`
}

type bestSourceState struct {
	Snapshot string   `json:"snapshot,omitempty"`
	Title    string   `json:"title"`
	Unread   []string `json:"unread,omitempty"` // why destinations were not compared
}

func observeBestSource(ctx context.Context, l engine.Look, a bestSourceArgs) (s bestSourceState, err error) {
	best := a.chooseMember(a.Copies, len(l.Cluster.Members))
	members := sources.Source{Kind: sources.Members, ClusterID: cmp.Or(a.ClusterID, l.Cluster.ID), End: time.Now(), Revision: best.revision}
	hasMembers := best.host != ""
	if hasMembers {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, storesTimeout)
		defer cancel()
	}
	account, unread := readAccount(ctx, l)
	s.Unread = describeUnread(unread)
	stored := account.Choose(members.ClusterID)
	switch {
	case stored == nil && !hasMembers:
		return s, errors.New(strings.Join(slices.Concat([]string{"no member has a usable database, and no backup was found"}, s.Unread), "; ") +
			". Name a snapshot with --var snapshot=/PATH, or run " + advice.Inline("repair") + ", which also tries to salvage damaged data")
	case stored != nil && (!hasMembers || account.FindGain(members.ClusterID, members) != nil):
		s.Snapshot, s.Title = spellSnapshot(account.List, *stored), stored.Title
	case best.isStopped:
		s.Snapshot, s.Title = best.host+":"+l.Cluster.On(best.host).DataDir, "the data on "+best.host
	case best.answers:
		s.Title = "a new snapshot of a member that runs"
	default:
		recovery := backup.SpellRestore(account.List, sources.Source{Playbook: "recover-quorum-v3"}, a.Lost, false)
		return s, fmt.Errorf("%s has the most recent data, but its etcd waits for a quorum, and sends no snapshot. Use %s, "+
			"or stop etcd there and run this again", best.host, advice.Inline(recovery...))
	}
	return s, nil
}

// spellSnapshot returns the value of the variable snapshot for a backup, or the end of a recording. It says latest where
// that means the same history, because only then does the restore warn of a newer backup that it passes over.
func spellSnapshot(all sources.List, s sources.Source) string {
	if s.Kind == sources.Recording {
		s.Latest = "at=" + backup.Latest
	}
	variable, value, _ := strings.Cut(all.Spell(s)[0], "=")
	if variable == "at" {
		return sourcename.MomentPrefix + value
	}
	return value
}

func reportBestSource(_ bestSourceArgs, s bestSourceState) bestSourceResults {
	if s.Snapshot == "" {
		return bestSourceResults{}
	}
	return bestSourceResults{Snapshot: &s.Snapshot}
}

func planBestSource(p engine.Planning, a bestSourceArgs, s bestSourceState) (engine.Planned, bestSourceResults) {
	if !p.Observed {
		return engine.Planned{Summary: "the source that loses least"}, bestSourceResults{}
	}
	planned := engine.Planned{Evidence: true, Summary: "the source that loses least is " + s.Title}
	plans.AddDetails(&planned, "warning", s.Unread)
	return planned, reportBestSource(a, s)
}
