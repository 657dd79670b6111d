package salvage

import (
	"context"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func replayType() *engine.Type {
	return engine.Define(engine.Spec[replayArgs, salvage.Report, replayResults]{
		Name: "etcd_wal_replay",
		Doc: "Makes a snapshot of a stopped member's data directory that also has the writes in its WAL, and keeps it as etcd_salvage does. " +
			"It does nothing for a snapshot, for damaged data, or if the database has all entries of the WAL. The directory is only read.",
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Timeout: 2 * time.Hour,
		Usual:   engine.Usual{Seconds: 0.1},
		Observe: observeReplay, Report: reportReplay, Plan: planReplay,
	})
}

type replayArgs struct {
	Path string  `play:"path,required,abspath,nosecret" doc:"The path of a data directory, or of its directory member."`
	Host *string `play:"host,nosecret" doc:"The name of the host that has the directory." default:"the machine that etcdplay runs on"`
}

type replayResults struct {
	Path *string `play:"path,temporary" doc:"The path of the snapshot on this machine, until the command ends; null if nothing had to be replayed."`
}

func observeReplay(ctx context.Context, l engine.Look, a replayArgs) (salvage.Report, error) {
	o := salvage.Options{Host: plans.ValueOr(a.Host, ""), Dir: a.Path, IsIntact: true}
	if isNeeded, err := salvage.HasLaterEntries(ctx, l, o); err != nil || !isNeeded {
		return salvage.Report{}, err
	}
	return salvageOnce(ctx, l, o, false)
}

func reportReplay(_ replayArgs, r salvage.Report) replayResults {
	if r.Snapshot == "" {
		return replayResults{}
	}
	return replayResults{Path: &r.Snapshot}
}

func planReplay(_ engine.Planning, a replayArgs, r salvage.Report) (engine.Planned, replayResults) {
	if r.Snapshot == "" {
		return engine.Planned{Summary: "whether a WAL has later writes"}, replayResults{}
	}
	return engine.Planned{Evidence: true, Summary: r.Source + ": " + r.Method()}, reportReplay(a, r)
}
