package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/binding"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Prune removes old backups from a place.
func Prune() *engine.Type {
	return engine.Define(engine.Spec[pruneArgs, pruneState, pruneResults]{
		Name: "etcd_backup_prune",
		Doc: "Applies retention: permanently deletes the cluster's old backups from a backup destination. " +
			"The argument keep of the inventory's backup block sets how many backups are kept. The newest verified backup is always kept. " +
			"Nothing is deleted unless the backup named in stored exists and is complete, so a failed backup never costs an older one. " +
			"A backup that is empty or much smaller never displaces a good one. " +
			"Each moment of a continuous backup within recording_window stays restorable; older segments are deleted with the backup before them. " +
			"Unfinished uploads are deleted after a week. " +
			"Complete objects without a record, and files that etcdplay did not write, are never deleted.",
		Effect: engine.Destroy, Where: engine.Either, Retryable: true, Adapts: true, Independent: true, Timeout: 10 * time.Minute,
		Usual: engine.Usual{Seconds: 0.2}, Purpose: engine.KeepsBackups,
		Observe: observePrune, Plan: plans.Saying("delete the backups that are past retention", planPrune), Apply: applyPrune, Settle: settlePrune, Verify: verifyPrune,
	})
}

type pruneArgs struct {
	Place  string `play:"place,required,nosecret" doc:"The backup destination: the name of a backup block in the inventory. If the block has a host, set on to that host."`
	Stored string `play:"stored,required,filename,nosecret" doc:"The name of the backup that this run has stored."`
}

type pruneResults struct {
	Removed []string `play:"removed" doc:"The names of the backups that were deleted, newest first."`
	Kept    int      `play:"kept" doc:"How many backups of the cluster the destination still has."`
}

// pruneState is what a place has to lose. Names of files are those in the folder of the cluster.
type pruneState struct {
	// Stored reports whether the backup of this run is there and complete. In a plan it is not there
	// yet, and is counted as if it were.
	Stored  bool             `json:"stored"`
	Expired []backup.Expired `json:"expired"` // newest first
	Kept    int              `json:"kept"`    // how many backups there are without them, Stored included
	// Leftovers is old empty objects without a record, of runs that were interrupted.
	Leftovers []string `json:"leftovers"`
	Segments  int      `json:"segments,omitempty"` // how many of a continuous backup go too
	// Spared has the names of the backups that are past keep, and stay for the window of a continuous backup.
	Spared []string `json:"spared,omitempty"`
}

func (s pruneState) results() pruneResults {
	return pruneResults{Removed: backup.NameExpired(s.Expired), Kept: s.Kept}
}

func observePrune(ctx context.Context, l engine.Look, a pruneArgs) (s pruneState, err error) {
	p, err := backup.FindPlace(l.Cluster, a.Place)
	if err != nil {
		return s, err
	}
	all, err := backup.List(ctx, l, []engine.BackupPlace{p}, l.Cluster.Name)
	if err != nil {
		return s, err
	}
	var stored backup.Backup
	if i := slices.IndexFunc(all, func(b backup.Backup) bool { return b.Name == a.Stored }); i >= 0 {
		stored, s.Stored = all[i], all[i].State == backup.Complete
	} else {
		id := binding.ForJob(l, "", l.Cluster.Endpoints).ID() // after a restore, the latest backup has another ID
		stored, s.Kept = backup.ImagineBackup(a.Stored, backup.OfCluster(all, id)), 1
	}
	s.Kept += len(all)
	if p.Keep == (engine.BackupKeep{}) {
		return s, nil
	}
	listing, err := backup.ReadListing(ctx, l, p, all)
	if err != nil {
		return s, err
	}
	s.Expired, s.Spared = listing.ListExpiredBackups(stored)
	s.Kept -= len(s.Expired)
	s.Segments = len(listing.ListExpiredFiles(s.Expired, s.Spared))
	files, err := listFiles(ctx, l, a.Place)
	s.Leftovers = lists.Map(findLeftovers(files, files, l.Cluster.Name, stored), func(f store.File) string { return f.Name })
	return s, err
}

// listFiles lists the folder of the cluster in a place.
func listFiles(ctx context.Context, l engine.Look, place string) ([]store.File, error) {
	p, err := backup.FindPlace(l.Cluster, place)
	if err != nil {
		return nil, err
	}
	r, err := store.Open(ctx, l, p)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return r.List(ctx, l.Cluster.Name+"/")
}

// leftoverAge is how old a file without a record has to be to be deleted. Until then, the run that
// has begun to store it may be resumed.
const leftoverAge = 7 * 24 * time.Hour

// findLeftovers returns those of some files that have no record among all files of the cluster's
// folder, are too old to get one, and cannot be a whole backup.
// Their age is that at the time when stored was written, so that
// the storage's clock alone counts. In a plan, stored is not there yet, and its own time counts.
func findLeftovers(some, all []store.File, folder string, stored backup.Backup) []store.File {
	has := map[string]store.File{}
	for _, f := range all {
		has[f.Name] = f
	}
	now := stored.Taken
	if f, ok := has[backup.RecordName(folder, stored.Name)]; ok {
		now = f.Changed
	}
	return lists.Filter(some, func(f store.File) bool {
		m := backup.FilePattern.FindStringSubmatch(path.Base(f.Name))
		if m == nil || has[f.Name].Size > 0 || now.Sub(f.Changed) < leftoverAge {
			return false
		}
		_, hasRecord := has[backup.RecordName(folder, m[1])]
		return !hasRecord
	})
}

func planPrune(p engine.Planning, a pruneArgs, s pruneState) (engine.Planned, pruneResults) {
	if !p.Observed {
		return engine.Planned{Needed: true, Summary: "deletes the backups that are past retention", Unknown: []string{"removed", "kept"}}, pruneResults{}
	}
	planned := engine.Planned{Summary: fmt.Sprintf("%s: no backup is old enough to be deleted", a.Place)}
	var what []string
	if n := len(s.Expired); n > 0 {
		what = append(what, fmt.Sprintf("%d of %d backups", n, n+s.Kept))
	}
	if s.Segments > 0 {
		what = append(what, prose.Count(s.Segments, "segment"))
	}
	if n := len(s.Leftovers); n > 0 {
		what = append(what, fmt.Sprintf("leftovers of interrupted runs (%d)", n))
	}
	if len(what) > 0 {
		planned.Needed = true
		planned.Summary = fmt.Sprintf("%s: delete %s", a.Place, strings.Join(what, " and "))
		planned.Action = engine.Action{Do: "delete " + strings.Join(what, " and ") + " in", Whom: a.Place}
	}
	planned.Summary += describeSpared(s.Spared)
	planned.Details = lists.Map(s.Expired, backup.Expired.Detail)
	for _, name := range s.Leftovers {
		planned.Details = append(planned.Details, engine.Detail{Name: path.Base(name), Value: "has no record"})
	}
	return planned, s.results()
}

func applyPrune(ctx context.Context, h engine.Hands, a pruneArgs, s pruneState) (pruneResults, error) {
	p, err := backup.FindPlace(h.Cluster, a.Place)
	if err != nil {
		return pruneResults{}, engine.Definite(err)
	}
	if !s.Stored {
		return pruneResults{}, engine.Definite(missingError(a))
	}
	w, err := store.OpenWriter(ctx, h, p)
	if err != nil {
		return pruneResults{}, engine.Definite(err)
	}
	defer w.Close()
	if s.Segments > 0 {
		err = removeSegments(ctx, h, w, p, s.Expired, s.Spared)
	}
	err = errors.Join(err, removeBackups(ctx, h, w, s.Expired))
	if ctx.Err() != nil || errors.Is(err, conn.ErrUnreachable) {
		return pruneResults{}, cmp.Or(err, ctx.Err())
	}
	return s.results(), errors.Join(err, removeLeftovers(ctx, w, h.Cluster.Name, a.Stored))
}

// removeBackups deletes the oldest first, and of each the object first. An interruption between the two
// leaves a record that the next attempt removes, and not an object that looks like a backup whose record
// was lost.
func removeBackups(ctx context.Context, h engine.Hands, w store.Writer, old []backup.Expired) error {
	var errs []error
	for i, x := range slices.Backward(old) {
		h.Say("deleting backup %s, %d of %d", x.Name, len(old)-i, len(old))
		files := []string{x.File, x.Name + ".json"}
		if x.File == "" {
			files = []string{x.Name + ".db.zst", x.Name + ".db.zst.age", x.Name + ".json"}
		}
		var err error
		for _, file := range files {
			if err == nil {
				err = w.Remove(ctx, h.Cluster.Name+"/"+file)
			}
		}
		if ctx.Err() != nil || errors.Is(err, conn.ErrUnreachable) {
			return cmp.Or(err, ctx.Err())
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func missingError(a pruneArgs) error {
	return fmt.Errorf("%s does not have the complete backup %s, which this run has stored, so no older one is deleted", a.Place, a.Stored)
}

// removeLeftovers deletes what interrupted runs have left, also uploads without an end.
func removeLeftovers(ctx context.Context, w store.Writer, folder, stored string) error {
	all, err := w.List(ctx, folder+"/")
	if err != nil {
		return err
	}
	unfinished, err := w.Unfinished(ctx, folder+"/")
	if err != nil {
		return err
	}
	old := findLeftovers(append(unfinished, all...), all, folder, backup.Backup{Name: stored})
	return errors.Join(lists.Map(old, func(f store.File) error { return w.Remove(ctx, f.Name) })...)
}

// settlePrune finds out what is left to delete. A place that has lost the connection may still delete
// something; to delete that once more does no harm.
func settlePrune(ctx context.Context, l engine.Look, a pruneArgs, before pruneState) (engine.Settlement, pruneResults, error) {
	r := before.results()
	left, err := findRecords(ctx, l, a, r.Removed)
	return plans.Settlement(len(left) == 0, len(left) < len(r.Removed)), r, err
}

func verifyPrune(ctx context.Context, l engine.Look, a pruneArgs, r pruneResults) error {
	found, err := findRecords(ctx, l, a, append([]string{a.Stored}, r.Removed...))
	switch {
	case err != nil:
		return err
	case len(found) == 0 || found[0] != a.Stored:
		return missingError(a)
	case len(found) > 1:
		return fmt.Errorf("%s still has %s", a.Place, strings.Join(found[1:], ", "))
	}
	return nil
}

// findRecords returns those of the names that are backups of the place.
func findRecords(ctx context.Context, l engine.Look, a pruneArgs, names []string) ([]string, error) {
	files, err := listFiles(ctx, l, a.Place)
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return !slices.ContainsFunc(files, func(f store.File) bool { return f.Name == backup.RecordName(l.Cluster.Name, name) })
	}), err
}
