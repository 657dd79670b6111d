package defrag

import (
	"context"
	"errors"
	"fmt"
	"path"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// File defragments the database file of a stopped member.
func File() *engine.Type {
	return engine.Define(engine.Spec[fileArgs, fileState, fileResults]{
		Name: "etcd_defragment_file",
		Doc: "Defragments the database file of a stopped member, on its host, which needs no etcdutl. It writes a copy without the unused space, " +
			"compares every entry, and renames the copy over the database, with the same owner, mode, ACL and SELinux label. " +
			"etcd can start with its data after a failure at any point. A database that another process has open is not touched. " +
			"Use etcd_defragment_check before the member is stopped.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Thorough: true, Timeout: progress.DataTimeout,
		Usual: engine.Usual{Seconds: 0.5, PerGiB: 12},
		Check: checkFile, Observe: observeFile, Plan: plans.Saying("defragment the database file", planFile), Guard: guardFile, Apply: applyFile, Settle: settleFile,
		Footprint: func(_ context.Context, _ engine.Look, a fileArgs, _ fileState) engine.Footprint {
			return plans.OwnerFootprint(a.Path)
		},
	})
}

type fileArgs struct {
	Path string `play:"path,required,abspath,nosecret" doc:"The database: member/snap/db in the data directory."`
}

type fileResults struct {
	Changed bool `play:"changed" doc:"Whether the database was defragmented; always true."`
}

type fileState struct {
	Inode uint64 `json:"inode"` // the copy has another one
	Size  int64  `json:"size"`  // in bytes
	Runs  bool   `json:"runs"`  // the member's unit has a process
}

func checkFile(a fileArgs) error {
	if path.Base(a.Path) != path.Base(rawformat.DatabaseFile) {
		return &engine.ArgError{Arg: "path", Text: fmt.Sprintf("%q is not the database of a member. Name the file %s in its data directory.", a.Path, rawformat.DatabaseFile)}
	}
	return nil
}

func observeFile(ctx context.Context, l engine.Look, a fileArgs) (fileState, error) {
	file, err := l.Host.Stat(ctx, a.Path)
	if err != nil {
		return fileState{}, err
	}
	u, err := l.Host.Unit(ctx, l.Cluster.Unit)
	return fileState{Inode: file.Inode, Size: file.Size, Runs: u.MainPID != 0}, err
}

func planFile(p engine.Planning, _ fileArgs, _ fileState) (engine.Planned, fileResults) {
	planned := engine.Planned{
		Needed: true, Summary: "copy the used part of the database, compare the copy, and put it in the database's place",
		Action: engine.Action{Do: "defragment the database file on", Whom: p.Host},
	}
	return planned, fileResults{Changed: true}
}

func guardFile(host string, _ fileArgs, s fileState, _ *world.World) (v world.Verdict) {
	if s.Runs {
		v.Checks = append(v.Checks, plans.Check("is-stopped", false, "stop the member first, or use etcd_defragment", "etcd runs on %s", host))
	}
	return v
}

func applyFile(ctx context.Context, h engine.Hands, a fileArgs, s fileState) (fileResults, error) {
	tool, err := onhost.Find(ctx, h.Host)
	if err != nil {
		return fileResults{}, engine.Definite(err)
	}
	progress.Allow(h.Look, 3*s.Size) // it is read, written and compared
	defer reportWork(ctx, h.Look, a.Path)()
	err = tool.Do(ctx, h.Host, h.Progress, replaceVerb, request{Database: a.Path}, &struct{}{})
	if _, hasEnded := errors.AsType[*onhost.Error](err); hasEnded {
		_ = h.Host.Remove(ctx, copyOf(a.Path), false) // it is rarely left, and does no harm
		return fileResults{}, fmt.Errorf("defragmenting %s: %w", a.Path, err)
	}
	return fileResults{Changed: true}, err
}

// reportWork says for how long the task has been waiting, until stop is called.
func reportWork(ctx context.Context, l engine.Look, database string) (stop func()) {
	begun := time.Now()
	return progress.CallEvery(ctx, time.Second, func(context.Context) {
		l.Say("copying and comparing %s, for %s so far", database, time.Since(begun).Round(time.Second))
	})
}

// settleFile first waits for the process of the interrupted task, which may still be copying.
func settleFile(ctx context.Context, l engine.Look, a fileArgs, before fileState) (engine.Settlement, fileResults, error) {
	tool, err := onhost.Find(ctx, l.Host)
	if err != nil {
		return "", fileResults{}, err
	}
	defer reportWork(ctx, l, a.Path)()
	if err := tool.Ask(ctx, l.Host, awaitVerb, request{Database: a.Path}, &struct{}{}); err != nil {
		return "", fileResults{}, err
	}
	file, err := l.Host.Stat(conn.Afresh(ctx), a.Path)
	return plans.Settlement(file.Inode != before.Inode, false), fileResults{Changed: true}, err
}
