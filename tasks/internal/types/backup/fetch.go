package backup

import (
	"context"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Fetch reads a backup, to restore it.
func Fetch() *engine.Type {
	return engine.Define(engine.Spec[backup.FetchArgs, backup.Fetched, fetchResults]{
		Name: "etcd_backup_fetch",
		Doc: "Reads a backup of the cluster, decrypts and checks it, and keeps the snapshot in etcdplay's state directory on this machine. " +
			"With at, it builds the snapshot of that moment from a backup and the segments of a continuous backup. " +
			"The snapshot has all data of etcd, including secrets: its mode is 0600, and it is removed when the command ends. " +
			"A saved plan reads the same backup again, and so does a resume that still needs it.",
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Timeout: 2 * time.Hour,
		Usual: engine.Usual{Seconds: 1, PerGiB: 15}, Purpose: engine.FetchesBackup,
		Check: checkFetch, Observe: observeFetch, Report: reportFetch, Plan: planFetch,
	})
}

type fetchResults struct {
	Path     string `play:"path,temporary" doc:"The path of the snapshot on this machine, until the command ends."`
	Place    string `play:"place" doc:"The name of the backup destination that has the backup."`
	Name     string `play:"name" doc:"The name of the backup. With at, it is the backup that the snapshot was built from."`
	SHA256   string `play:"sha256" doc:"The SHA-256 of the snapshot."`
	Revision int64  `play:"revision" doc:"The last revision in the snapshot."`
	Taken    string `play:"taken" doc:"When the snapshot was taken, in UTC, such as 2026-12-24T02:15:00Z. With at, it is when the last revision was recorded."`

	Version    string `play:"version" doc:"The version of the etcd that the backup was taken of, such as 3.6.16; empty if its record does not say."`
	TestedWith string `play:"tested_with" doc:"The minor version of the etcd that the backup's record shows a test restore of this snapshot with, such as 3.6; empty if it shows none, and with at."`

	Doubts []string `play:"doubts" doc:"Warnings that the backup may not be the right one: it or a newer backup has a different cluster ID, has a wrong time, is empty or much smaller, or is from a later etcd version. With at, also that a time is uncertain, that the keys do not have the recorded hash, or that another history was passed over."`
}

func checkFetch(a backup.FetchArgs) error {
	switch {
	case a.Name != "" && a.At != "":
		return &engine.ArgError{Arg: "at", Text: "Give either name or at, not both."}
	case a.Name == "" && a.At == "":
		return &engine.ArgError{Arg: "name", Text: "Give name for a backup, or at for a moment of a continuous backup."}
	case a.At == "":
		return nil
	}
	if _, err := backup.ParseMoment(a.At); err != nil {
		return &engine.ArgError{Arg: "at", Text: err.Error() + "."}
	}
	return nil
}

func observeFetch(ctx context.Context, l engine.Look, a backup.FetchArgs) (backup.Fetched, error) {
	return backup.FetchBelow(ctx, l, a, l.StateDir)
}

func reportFetch(_ backup.FetchArgs, f backup.Fetched) fetchResults {
	b := f.AsSnapshot()
	return fetchResults{
		Path: f.Path, Place: b.Place, Name: b.Name, SHA256: b.Snapshot.SHA256, Revision: b.Revision, Version: b.Server,
		Taken: b.Taken.UTC().Format(time.RFC3339), Doubts: append([]string{}, f.Doubts...), TestedWith: f.FindTestedRelease(),
	}
}

func planFetch(p engine.Planning, a backup.FetchArgs, f backup.Fetched) (engine.Planned, fetchResults) {
	if !p.Observed {
		return engine.Planned{Summary: "a backup of this cluster"}, fetchResults{}
	}
	planned := engine.Planned{Evidence: true, Summary: f.Describe() + ", from " + f.Place}
	if f.Built != nil {
		planned.Summary = fmt.Sprintf("%s, %s, built from the continuous backup", backup.Moment{Revision: f.Built.Revision, Time: f.Built.Time}, backup.KeyCount(f.Built.Keys))
		planned.Details = f.ListFacts()
	}
	if m, _ := backup.ParseMoment(a.At); !m.Time.IsZero() { // without at there is no time
		plans.AddDetails(&planned, "asked for", []string{backup.ShowTime(m.Time)})
	}
	plans.AddDetails(&planned, "warning", f.Doubts)
	plans.AddDetails(&planned, "note", f.Notes)
	if a.ClusterID == "" && p.Cluster.ID == "" {
		planned.Details = append(planned.Details, engine.Detail{Name: "note", Value: "the ID of this cluster is not known, so it was not compared with that of the backup"})
	}
	return planned, reportFetch(a, f)
}
