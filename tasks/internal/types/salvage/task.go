// Package salvage has the task types etcd_salvage and etcd_wal_replay. It must not know how data is salvaged, which the library of the same name
// does.
package salvage

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/tasks/internal/data/fetchdir"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Types lists the task types of this package.
func Types() []*engine.Type { return []*engine.Type{salvageType(), replayType()} }

func salvageType() *engine.Type {
	return engine.Define(engine.Spec[taskArgs, salvage.Report, taskResults]{
		Name: "etcd_salvage",
		Doc: "Does what etcdplay salvage does for the data directory of a member, and keeps the snapshot in etcdplay's state directory on this machine. " +
			"The host is only read. Its etcd may be in a restart loop, but must not keep running. " +
			"The plan already does the work, and the run uses the same file. The snapshot has all data of etcd, including secrets: its mode is 0600, " +
			"and it is removed when the command ends. An open run keeps it for a resume, encrypted if the backups are and this machine has their key.",
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Timeout: 2 * time.Hour,
		Usual:   engine.Usual{Seconds: 0.1, PerGiB: 2},
		Observe: observeTask, Report: reportTask, Plan: planTask,
	})
}

type taskArgs struct {
	Host         string `play:"host,required,nosecret" doc:"The name of the host whose data is salvaged."`
	AllowPartial bool   `play:"allow_partial" doc:"Accept a result in which keys may be missing, outdated, or back after their deletion. Otherwise the task fails." default:"false"`
}

type taskResults struct {
	Path            string   `play:"path,temporary" doc:"The path of the snapshot on this machine, until the command ends."`
	SHA256          string   `play:"sha256" doc:"The SHA-256 of the snapshot."`
	Complete        bool     `play:"complete" doc:"Whether the result is complete up to some revision. That does not mean that nothing is lost."`
	Verdict         string   `play:"verdict" doc:"The result in words, such as: complete up to revision 4711, with 120 keys."`
	Revision        int64    `play:"revision" doc:"The last revision in the snapshot."`
	CompleteUpTo    int64    `play:"complete_up_to" doc:"The last revision that is known to be committed; 0 for a partial result."`
	HighestRevision int64    `play:"highest_revision" doc:"The highest revision that the files show the member may have reached."`
	Index           uint64   `play:"index" doc:"The last raft index in the member's files."`
	MemberID        string   `play:"member_id" doc:"The ID of the member, hex; empty if unknown."`
	Unproven        []string `play:"unproven" doc:"What the salvage cannot prove. Show it in a confirmation."`
}

func observeTask(ctx context.Context, l engine.Look, a taskArgs) (salvage.Report, error) {
	if a.Host == "" {
		return salvage.Report{}, errors.New("host is empty. Name the host of a member")
	}
	return salvageOnce(ctx, l, salvage.Options{Host: a.Host, Dir: l.Cluster.On(a.Host).DataDir}, a.AllowPartial)
}

// salvageOnce makes the snapshot in the plan, and gives the run the same file.
func salvageOnce(ctx context.Context, l engine.Look, o salvage.Options, allowsPartial bool) (salvage.Report, error) {
	name := o.Host
	if o.IsIntact {
		name = o.Source()
	}
	stem, err := fetchdir.Claim(l, fetchdir.SalvageEnding(l.Cluster.Name, name))
	if err != nil {
		return salvage.Report{}, err
	}
	snapshot, reportPath := stem+".db"+fetchdir.KeptEnding, stem+".report"+fetchdir.KeptEnding
	r, err := readKept(ctx, l, snapshot, reportPath)
	if errors.Is(err, fs.ErrNotExist) {
		r, err = produceKept(ctx, l, o, allowsPartial, snapshot, reportPath)
	}
	r.Doubtful = nil // a run records what it has observed, and must not record a user's key
	return r, err
}

// readKept returns what the plan has shown, whatever has become of the host's data. The error wraps fs.ErrNotExist
// if there is no such plan.
func readKept(ctx context.Context, l engine.Look, snapshot, reportPath string) (r salvage.Report, err error) {
	if err := fetchdir.Reopen(l, reportPath); err != nil {
		return r, err
	}
	text, err := os.ReadFile(reportPath)
	if err != nil {
		return r, err
	}
	if err := fetchdir.Reopen(l, snapshot); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return r, err
	}
	err = json.Unmarshal(text, &r)
	if r.Snapshot = snapshot; err != nil || !hasSnapshot(ctx, r) {
		return r, fmt.Errorf("the snapshot that the plan has salvaged, %s, is missing or has changed. Start a new run", snapshot)
	}
	return r, nil
}

func produceKept(ctx context.Context, l engine.Look, o salvage.Options, allowsPartial bool, snapshot, reportPath string) (salvage.Report, error) {
	o.To = snapshot + ".new"
	r, err := salvage.Produce(ctx, l, o, reportPath+".new")
	if err != nil {
		return salvage.Report{}, err
	}
	if !r.Complete && !allowsPartial {
		return salvage.Report{}, fmt.Errorf("the data of %s can be salvaged only in part: %s. Run %s, which says what is lost and how to restore the rest",
			cmp.Or(o.Host, o.Dir), strings.Join(r.Problems, "; "), advice.Inline("salvage", o.Source(), "-o", "salvaged.db"))
	}
	if err := fetchdir.Keep(l.Cluster, o.To, snapshot); err != nil {
		return salvage.Report{}, err
	}
	r.Snapshot = snapshot
	return r, fetchdir.Keep(l.Cluster, reportPath+".new", reportPath)
}

func hasSnapshot(ctx context.Context, r salvage.Report) bool {
	f, err := os.Open(r.Snapshot)
	if err != nil {
		return false
	}
	defer f.Close() // nothing was written
	sums, err := dbrows.ComputeSums(ctx, f, r.Size)
	return err == nil && sums.File == r.SHA256
}

func reportTask(_ taskArgs, r salvage.Report) taskResults {
	return taskResults{
		Path: r.Snapshot, SHA256: r.SHA256, Complete: r.Complete, Verdict: r.Verdict(), Revision: r.Revision, CompleteUpTo: r.CompleteUpTo,
		HighestRevision: r.HighestRevision, Index: r.Index, MemberID: r.MemberID, Unproven: append([]string{}, r.Unproven...),
	}
}

func planTask(p engine.Planning, a taskArgs, r salvage.Report) (engine.Planned, taskResults) {
	if !p.Observed {
		return engine.Planned{Summary: "a snapshot from the damaged data of a member"}, taskResults{}
	}
	planned := engine.Planned{Evidence: true, Summary: r.Source + ": " + r.Verdict(), Details: []engine.Detail{{Name: "made from", Value: r.Method()}}}
	plans.AddDetails(&planned, "warning", r.Problems)
	plans.AddDetails(&planned, "unproven", r.Unproven)
	plans.AddDetails(&planned, "note", r.Notes)
	return planned, reportTask(a, r)
}
