package main

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"

	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// runWorker runs a worker. After a signal it waits for its runs and returns. A second signal ends it at once.
func runWorker(req fleet.Request, log *slog.Logger) error {
	settings := req.Worker
	if err := journal.MakeDir(fleet.Folder(settings.StateDir, "")); err != nil {
		return engine.Tag(err, runs.ErrState)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	s, err := connect(ctx, req.Temporal, settings.Name, slog.New(warnings{log.Handler()}))
	if err != nil {
		return err
	}
	defer s.Close()
	worker.SetStickyWorkflowCacheSize(100) // it also keeps workflows that other workers have ended
	failed := make(chan error, 1)
	w := worker.New(s.Client, s.Queue, worker.Options{
		MaxConcurrentActivityExecutionSize: settings.Parallel,
		MaxConcurrentActivityTaskPollers:   1, // each open request of a frozen worker gets a run, and loses it again
		WorkerStopTimeout:                  7 * 24 * time.Hour,
		DeadlockDetectionTimeout:           8 * time.Second, // the runs may take all processors
		OnFatalError:                       func(err error) { failed <- err },
	})
	for name, f := range map[string]any{fleetType: runFleet, clusterType: runCluster, scheduledType: runScheduled} {
		w.RegisterWorkflowWithOptions(f, workflow.RegisterOptions{Name: name})
	}
	a := &activities{name: settings.Name, server: s, log: log, runner: &fleet.Runner{Machine: settings.Machine, Env: os.Environ()}}
	w.RegisterActivityWithOptions(a.runJob, activity.RegisterOptions{Name: jobActivity})
	w.RegisterActivityWithOptions(a.recheck, activity.RegisterOptions{Name: recheckActivity})
	w.RegisterActivityWithOptions(a.notify, activity.RegisterOptions{Name: noticeActivity})
	if err := w.Start(); err != nil {
		return s.explainError(err)
	}
	log.Info("waiting for work", "worker", settings.Name, "temporal", s.Address, "namespace", s.Namespace, "queue", s.Queue)
	select {
	case err := <-failed:
		return s.explainError(err)
	case <-ctx.Done():
	}
	stop()
	log.Info("stopping when its runs have ended; after another signal, other workers take them over")
	w.Stop()
	return nil
}

// newLog returns the log of a worker. As JSON, it has the fields of all records of etcdplay.
func newLog(asJSON bool) *slog.Logger {
	if !asJSON {
		return slog.Default()
	}
	return slog.New(slog.NewJSONHandler(os.Stdout, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		switch a.Key {
		case slog.TimeKey:
			a.Key = "@timestamp"
		case slog.MessageKey:
			a.Key = "@message"
		case slog.LevelKey:
			return slog.String("@level", strings.ToLower(a.Value.String()))
		}
		return a
	}})).With("type", "worker")
}

// warnings leaves out the SDK's messages about its usual work.
type warnings struct{ slog.Handler }

func (warnings) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelWarn }

func (w warnings) WithAttrs(attrs []slog.Attr) slog.Handler {
	return warnings{w.Handler.WithAttrs(attrs)}
}
