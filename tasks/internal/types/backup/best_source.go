package backup

import (
	"cmp"
	"context"
	"errors"
	"maps"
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
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Usual: engine.Usual{Seconds: 0.1},
		Observe: observeBestSource, Report: reportBestSource, Plan: planBestSource,
	})
}

type bestSourceArgs struct {
	ClusterID string           `play:"cluster_id,nosecret" doc:"The ID of the cluster that is replaced, hex." default:"the id in the inventory"`
	IsRunning bool             `play:"running" doc:"Whether a member runs, and so can send a snapshot." default:"false"`
	Revision  int64            `play:"revision" doc:"The highest revision of the members that run." default:"unknown"`
	Stopped   map[string]int64 `play:"stopped" doc:"For each host with a usable database and no running member, the highest revision that its database and WAL can have." default:"none"`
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
	members := sources.Source{Kind: sources.Members, ClusterID: cmp.Or(a.ClusterID, l.Cluster.ID), End: time.Now(), Revision: a.Revision}
	if a.IsRunning {
		s.Title = "a new snapshot of a member that runs"
	}
	for _, host := range slices.Sorted(maps.Keys(a.Stopped)) {
		if a.Stopped[host] > members.Revision {
			members.Revision = a.Stopped[host]
			s.Snapshot, s.Title = host+":"+l.Cluster.On(host).DataDir, "the data on "+host
		}
	}
	hasMembers := s.Title != ""
	if hasMembers {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, sourcesTimeout)
		defer cancel()
	}
	account, unread := readAccount(ctx, l)
	s.Unread = unread
	stored := account.Choose(members.ClusterID)
	switch {
	case stored == nil && !hasMembers:
		return s, errors.New(strings.Join(slices.Concat([]string{"no member has a usable database, and no backup was found"}, unread), "; ") +
			". Name a snapshot with --var snapshot=/PATH, or run " + advice.Inline("repair") + ", which also tries to salvage damaged data")
	case stored == nil, hasMembers && account.FindGain(members.ClusterID, members) == nil:
		return s, nil
	}
	s.Snapshot, s.Title = spellSnapshot(account.List, *stored), stored.Title
	return s, nil
}

// spellSnapshot returns the value of the variable snapshot that names exactly a backup, or the end of a recording.
func spellSnapshot(all sources.List, s sources.Source) string {
	if s.Kind == sources.Backup {
		return s.Name
	}
	return sourcename.MomentPrefix + strings.TrimPrefix(all.Spell(s)[0], "at=")
}

// readAccount reads all backup destinations, and says why it could not read some.
func readAccount(ctx context.Context, l engine.Look) (_ *backup.Account, unread []string) {
	places := backup.ReadPlaces(ctx, l)
	for _, c := range places {
		if c.Err != nil {
			unread = append(unread, "not compared: "+backup.OneLine(c.Err))
		}
	}
	return backup.NewAccount(places, time.Now()), unread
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
