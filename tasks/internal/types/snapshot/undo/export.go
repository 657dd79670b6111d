package undo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/data/accounts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/format/renewal"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// ExportType makes the data with which all old members continue.
func ExportType() *engine.Type {
	return engine.Define(engine.Spec[exportArgs, exportState, exportResults]{
		Name: "etcd_old_data_export",
		Doc: "Makes the data with which a cluster returns after a restore, from the old data that the restore has set aside on a host. " +
			"It applies the whole WAL, raises the revision and the raft index, and gives the leases new IDs. The members, the alarms and the v2 keys stay. " +
			"The result is two private files for etcd_old_data_import. The old data is only read.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Timeout: progress.DataTimeout, Usual: engine.Usual{Seconds: 1.5, PerGiB: 15},
		Check: exportArgs.check, Observe: observeExport, Plan: plans.Preparing("raise the revision of the old data", planExport), Apply: applyExport,
		Settle: settleExport, Verify: verifyExport, Advance: advanceExport, Staged: listExportScratch,
		Footprint: func(_ context.Context, _ engine.Look, a exportArgs, _ exportState) engine.Footprint {
			return plans.OwnerFootprint(a.Database, a.Raft)
		},
	})
}

// RebuildArgs is the arguments of both steps of a rebuild.
type RebuildArgs struct {
	Run      string   `play:"run,required,nosecret" doc:"The ID of the run that has made the restore, or its beginning or end."`
	Lost     []string `play:"lost" doc:"Names of hosts that are permanently lost." default:"none"`
	RaiseTo  int64    `play:"raise_to,required" doc:"The revision and the raft index at which the cluster continues, as etcd_restore_check reports it."`
	Database string   `play:"database,required,abspath,nosecret" doc:"The file with the edited database."`
	Raft     string   `play:"raft,required,abspath,nosecret" doc:"The file with its raft snapshot."`
}

func (a RebuildArgs) check() error { return checkRunID(a.Run) }

type exportArgs struct {
	RebuildArgs
	accounts.Corrections
}

type exportResults struct {
	SHA256 string `play:"sha256" doc:"The SHA-256 of the database."`
}

// exportHead is the first line of the file with the raft snapshot. That file is written last.
type exportHead struct {
	RaiseTo int64  `json:"raise_to"`
	SHA256  string `json:"sha256"` // of the database
}

type exportState struct {
	SHA256 string `json:"sha256"` // "" unless both files are complete
}

// rebuildRequest is the request of both verbs of a rebuild.
type rebuildRequest struct {
	Old      oldPlace `json:"old"`
	RaiseTo  int64    `json:"raise_to"`
	Database string   `json:"database"`
	Raft     string   `json:"raft"`
	User     string   `json:"user"` // etcd's
	// Staging has all that is incomplete: a directory for the export, and a file for the import. It is replaced.
	Staging string `json:"staging"`

	Edits renewal.Edits `json:"edits,omitzero"` // of the users, for the export
}

const (
	exportVerb = "old-data-export"
	importVerb = "old-data-import"
)

func (a RebuildArgs) request(l engine.Look, old oldPlace, staging string) rebuildRequest {
	return rebuildRequest{Old: old, RaiseTo: a.RaiseTo, Database: a.Database, Raft: a.Raft, User: l.Cluster.User, Staging: staging}
}

// send runs a verb on the old data of the task's host.
func (q rebuildRequest) send(ctx context.Context, h engine.Hands, verb string, answer any) error {
	tool, err := onhost.Find(ctx, h.Host)
	if err != nil {
		return engine.Definite(err)
	}
	database, _ := h.Host.Stat(ctx, q.Old.Member+"/snap/db") // the verb reports what is wrong with it
	progress.Allow(h.Look, 5*database.Size)
	defer snapfile.RepeatStatus(ctx, h.Look, "rebuilding %s", q.Old.Member)()
	return snapfile.DefiniteIfAnswered(tool.Do(ctx, h.Host, h.Progress, verb, q, answer))
}

func (a exportArgs) scratchDir(run string) string { return a.Database + ".etcdplay." + run + ".part" }

func observeExport(ctx context.Context, l engine.Look, a exportArgs) (exportState, error) {
	raft := conn.Stream(ctx, l.Host, a.Raft)
	defer raft.Close() // nothing was written
	var head exportHead
	err := json.NewDecoder(raft).Decode(&head)
	if err == nil {
		_, err = l.Host.Stat(ctx, a.Database)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist), err == nil && head.RaiseTo != a.RaiseTo:
		return exportState{}, nil
	case err != nil:
		return exportState{}, err
	}
	return exportState{head.SHA256}, nil
}

func planExport(_ engine.Planning, _ exportArgs, s exportState) (engine.Planned, exportResults) {
	if s.SHA256 != "" {
		return engine.Planned{Summary: "the revision of the old data is already raised"}, exportResults(s)
	}
	return engine.Planned{Needed: true, Summary: "copy the most recent old data, and raise its revision", Unknown: []string{"sha256"}}, exportResults{}
}

func applyExport(ctx context.Context, h engine.Hands, a exportArgs, s exportState) (exportResults, error) {
	if s.SHA256 != "" {
		return exportResults(s), nil
	}
	old, err := findOwnOldPlace(ctx, h.Look, a.Run, a.Lost)
	if err != nil {
		return exportResults{}, engine.Definite(err)
	}
	q := a.request(h.Look, old, a.scratchDir(h.RunID))
	if q.Edits, err = a.ChooseEdits(ctx, h.Look, h.RunID); err != nil {
		return exportResults{}, engine.Definite(err)
	}
	var head exportHead
	if err := q.send(ctx, h, exportVerb, &head); err != nil {
		return exportResults{}, fmt.Errorf("%w. To put the old data back as it is, run %s, and then restart all clients", err, adviseKeeping(a.Run, a.Lost))
	}
	return exportResults{head.SHA256}, nil
}

func settleExport(ctx context.Context, l engine.Look, a exportArgs, _ exportState) (engine.Settlement, exportResults, error) {
	now, err := observeExport(ctx, l, a)
	return plans.Settlement(now.SHA256 != "", false), exportResults(now), err
}

func verifyExport(ctx context.Context, l engine.Look, a exportArgs, r exportResults) error {
	now, err := observeExport(ctx, l, a)
	if err == nil && (now.SHA256 == "" || now.SHA256 != r.SHA256) {
		return fmt.Errorf("%s is missing, or is of another attempt", a.Raft)
	}
	return err
}

// listExportScratch returns the directory that a power cut leaves. The old data has all that is in it.
func listExportScratch(_ context.Context, l engine.Look, a exportArgs, _ exportState) ([]engine.StagedCopy, error) {
	return []engine.StagedCopy{{Path: a.scratchDir(l.RunID)}}, nil
}

func advanceExport(host, _ string, a exportArgs, _ exportResults, w *world.World) {
	w.Host(host).MarkUnknown(a.Database)
	w.Host(host).MarkUnknown(a.Raft)
}
