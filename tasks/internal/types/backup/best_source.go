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
	ClusterID string   `play:"cluster_id,nosecret" doc:"The ID of the cluster that is replaced, hex." default:"the id in the inventory"`
	Hosts     []string `play:"hosts,nosecret" doc:"The names of the hosts that may have data of this cluster." default:"none"`
	Usable    []string `play:"usable,nosecret" doc:"Those whose database is usable, by etcd_data_dir." default:"none"`
	Revision  int64    `play:"revision" doc:"The highest revision of the members that answer, by etcd_remains." default:"no member answers"`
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
	left, err := readLeft(ctx, l, a.Hosts)
	if err != nil {
		return s, err
	}
	best := a.chooseMember(left, len(l.Cluster.Members))
	members := sources.Source{Kind: sources.Members, ClusterID: cmp.Or(a.ClusterID, l.Cluster.ID), End: time.Now(), Revision: best.revision}
	hasMembers := best.host != ""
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
	case stored != nil && (!hasMembers || account.FindGain(members.ClusterID, members) != nil):
		s.Snapshot, s.Title = spellSnapshot(account.List, *stored), stored.Title
	case best.isStopped:
		s.Snapshot, s.Title = best.host+":"+l.Cluster.On(best.host).DataDir, "the data on "+best.host
	case best.answers:
		s.Title = "a new snapshot of a member that runs"
	default:
		return s, fmt.Errorf("%s has the most recent data, but its etcd waits for a quorum, and sends no snapshot. Use the playbook recover-quorum-v3, "+
			"or stop etcd there and run this again", best.host)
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
