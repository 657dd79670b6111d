package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Remove removes backups from a place, without a new one.
func Remove() *engine.Type {
	return engine.Define(engine.Spec[removeArgs, removeState, removeResults]{
		Name: "etcd_backup_remove",
		Doc: "Permanently deletes backups of the cluster from a backup destination: those listed in names, and those with a cluster ID listed in earlier. " +
			"If neither is set, it applies the retention of the backup block (keep and recording_window), with keep counted from the cluster's newest good backup. " +
			"That backup is always kept, and is read in full first. " +
			"Unlike etcd_backup_prune it needs no new backup, so it also works when the destination is full.",
		Effect: engine.Destroy, Where: engine.Either, Retryable: true, Independent: true, Timeout: 2 * time.Hour,
		Usual: engine.Usual{Seconds: 0.2}, Purpose: engine.KeepsBackups,
		Check: checkRemove, Observe: observeRemove, Plan: plans.Saying("delete backups", planRemove), Guard: guardRemove, Apply: applyRemove, Settle: settleRemove, Verify: verifyRemove,
	})
}

type removeArgs struct {
	Place     string   `play:"place,required,nosecret" doc:"The backup destination: the name of a backup block in the inventory. If the block has a host, set on to that host."`
	ClusterID string   `play:"cluster_id,required,nosecret" doc:"The ID of the live cluster, hex."`
	Names     []string `play:"names,nosecret" doc:"The names of backups to delete, also of damaged ones." default:"none"`
	Earlier   []string `play:"earlier,nosecret" doc:"IDs that the cluster had before a restore. All backups with them are deleted, if the destination has a later good backup with cluster_id that is not much smaller." default:"none"`
}

type removeResults struct {
	Removed []string `play:"removed" doc:"The names of the backups that were deleted, newest first."`
}

type removeState struct {
	Expired []backup.Expired `json:"expired"` // newest first
	Bytes   int64            `json:"bytes"`   // of their objects
	Kept    int              `json:"kept"`
	Details []engine.Detail  `json:"details"` // for the plan
	// Segments is how many of a continuous backup go too.
	Segments int `json:"segments,omitempty"`
	// Spared has the names of the backups that are past keep, and stay for the window of a continuous backup.
	Spared []string `json:"spared,omitempty"`
	// Problem says why nothing may be deleted, and Help what to do then.
	Problem string `json:"problem"`
	Help    string `json:"help"`
}

func (s removeState) results() removeResults {
	return removeResults{Removed: pruneState{Expired: s.Expired}.results().Removed}
}

func checkRemove(a removeArgs) error {
	for _, name := range a.Names {
		if !engine.IsRunID(name) {
			return &engine.ArgError{Arg: "names", Text: fmt.Sprintf("%q is not the full name of a backup. %s lists them.", name, advice.Inline("backups"))}
		}
	}
	for _, id := range a.Earlier {
		if _, err := strconv.ParseUint(id, 16, 64); err != nil {
			return &engine.ArgError{Arg: "earlier", Text: fmt.Sprintf("%q is not a cluster ID. %s shows the cluster ID of each backup.", id, advice.Inline("backups"))}
		}
	}
	return nil
}

func observeRemove(ctx context.Context, l engine.Look, a removeArgs) (s removeState, err error) {
	p, err := backup.FindPlace(l.Cluster, a.Place)
	if err != nil {
		return s, err
	}
	all, err := backup.List(ctx, l, []engine.BackupPlace{p}, l.Cluster.Name)
	if err != nil {
		return s, err
	}
	var old []backup.Backup
	for now := time.Now(); ; {
		if old, s.Problem, s.Help = a.choose(all, p.Keep, now); len(old) == 0 {
			break
		}
		last := a.findLast(all, now)
		if last == nil {
			break
		}
		intact, err := isIntact(ctx, l, p, *last)
		if err != nil {
			return s, err
		}
		if intact {
			break
		}
		all[slices.IndexFunc(all, func(b backup.Backup) bool { return b.Name == last.Name })].State = backup.Damaged
	}
	s.Kept = len(all)
	if len(old) == 0 {
		return s, nil
	}
	listing, err := backup.ReadListing(ctx, l, p, all)
	if err != nil {
		return s, err
	}
	slices.SortFunc(old, backup.CompareAge)
	if a.appliesKeep() {
		old, s.Spared = listing.SpareWindow(old)
	}
	for _, b := range old {
		s.Expired, s.Bytes = append(s.Expired, backup.Expired{Name: b.Name, File: b.File, Taken: b.Taken}), s.Bytes+b.Object.Size
		s.Details = append(s.Details, engine.Detail{Name: b.Name, Value: strings.TrimPrefix(b.Describe(), b.Name+" ")})
	}
	s.Kept -= len(old)
	s.Segments = len(listing.ListExpiredFiles(s.Expired, s.Spared))
	if s.Segments > 0 {
		s.Details = append(s.Details, engine.Detail{Name: "segments", Value: fmt.Sprintf("%d of the continuous backup, which no other backup needs", s.Segments)})
	}
	return s, nil
}

func (a removeArgs) appliesKeep() bool { return len(a.Names)+len(a.Earlier) == 0 }

func isGood(b backup.Backup) bool { return b.Trial != nil && !b.MayLackKeys() }

// findNewestOf returns the newest good backup with a cluster ID; nil if there is none.
func findNewestOf(all []backup.Backup, id string, now time.Time) *backup.Backup {
	return backup.NewestGood(lists.Filter(all, func(b backup.Backup) bool { return isGood(b) && b.ClusterID == id }), now)
}

// findLast returns the backup because of which others may go; nil if none can be restored.
func (a removeArgs) findLast(all []backup.Backup, now time.Time) *backup.Backup {
	return cmp.Or(findNewestOf(all, a.ClusterID, now), backup.NewestGood(lists.Filter(all, isGood), now), backup.NewestGood(all, now))
}

// isIntact reports whether the object of a backup can be read, and has the checksum in its record.
func isIntact(ctx context.Context, l engine.Look, p engine.BackupPlace, b backup.Backup) (bool, error) {
	read := backup.NewCounter()
	err := backup.ReadObject(ctx, l, p, b, func(object io.Reader) error {
		_, err := io.Copy(read, object)
		return err
	})
	if errors.Is(err, store.ErrArchived) {
		return false, nil
	}
	return read.Sum() == b.Object, err
}

// choose returns the backups to delete, or why none may be. all is sorted, newest first.
func (a removeArgs) choose(all []backup.Backup, keep engine.BackupKeep, now time.Time) (old []backup.Backup, problem, help string) {
	byName := "to delete backups anyway, name them: " + advice.Run("prune-backups", "names=NAME,NAME")
	own := findNewestOf(all, a.ClusterID, now)
	earlier := lists.Filter(all, func(b backup.Backup) bool { return b.ClusterID != "" && slices.Contains(a.Earlier, b.ClusterID) })
	byKeep := a.appliesKeep()
	switch {
	case slices.Contains(a.Earlier, a.ClusterID):
		return nil, a.ClusterID + " is the ID that the cluster has now", advice.Inline("backups") + " shows the ID of each backup"
	case own == nil && (len(earlier) > 0 || (byKeep && len(all) > 0)):
		backupFirst := "take a backup first: " + advice.Run("backup") + "; "
		return nil, fmt.Sprintf("%s has no good backup with the cluster's ID %s, so the others may be needed", a.Place, a.ClusterID), backupFirst + byName
	case own != nil && byKeep:
		return slices.Concat(backup.ListExpired(all, *own, keep), backup.ListHalfDeleted(all, *own, keep)), "", ""
	case len(earlier) > 0 && slices.ContainsFunc(all, func(b backup.Backup) bool { return b.ClusterID == a.ClusterID && b.Taken.Before(earlier[0].Taken) }):
		return nil, fmt.Sprintf("backup %s with the ID %s is newer than a backup of this cluster, so it may be from another cluster that still runs", earlier[0].Name, earlier[0].ClusterID), byName
	}
	for _, id := range a.Earlier {
		if last := findNewestOf(all, id, now); last != nil && own != nil && backup.IsMuchSmaller(own.TotalKeys, last.TotalKeys) {
			return nil, fmt.Sprintf("the cluster's newest good backup has %s, and %s with the ID %s has %d", backup.KeyCount(own.TotalKeys), last.Name, id, last.TotalKeys), byName
		}
	}
	last := a.findLast(all, now)
	for _, b := range all {
		switch ofID := findNewestOf(all, b.ClusterID, now); {
		case !slices.Contains(a.Names, b.Name) && !slices.ContainsFunc(earlier, func(e backup.Backup) bool { return e.Name == b.Name }):
		case last != nil && b.Name == last.Name:
			return nil, fmt.Sprintf("%s is the newest good backup in %s", b.Name, a.Place), "leave it out, or take a new backup first: " + advice.Run("backup")
		case ofID != nil && b.Name == ofID.Name && !slices.Contains(a.Earlier, b.ClusterID):
			return nil, fmt.Sprintf("%s is the newest good backup with the ID %s in %s", b.Name, b.ClusterID, a.Place),
				"leave it out. If this cluster had that ID before a restore, " + advice.Run("prune-backups", "earlier="+b.ClusterID) + " removes all backups with that ID"
		case b.State == backup.Newer:
			return nil, fmt.Sprintf("%s was stored by etcdplay %s, and may have files that this version does not know", b.Name, b.Etcdplay), "use that version, or a later one"
		case len(old) == 0 || old[len(old)-1].Name != b.Name:
			old = append(old, b)
		}
	}
	return old, "", ""
}

func planRemove(p engine.Planning, a removeArgs, s removeState) (engine.Planned, removeResults) {
	switch {
	case !p.Observed:
		return engine.Planned{Needed: true, Summary: "deletes backups", Unknown: []string{"removed"}}, removeResults{}
	case s.Problem != "": // the guard refuses it
		return engine.Planned{Needed: true, Summary: a.Place + ": delete backups"}, s.results()
	case len(s.Expired) == 0:
		return engine.Planned{Summary: fmt.Sprintf("%s: none of its %d backups is to be deleted", a.Place, s.Kept) + describeSpared(s.Spared)}, s.results()
	}
	return engine.Planned{
		Needed: true, Summary: fmt.Sprintf("%s: delete %d of %d backups, %s", a.Place, len(s.Expired), len(s.Expired)+s.Kept, size.Format(s.Bytes)) + describeSpared(s.Spared),
		Action: engine.Action{Do: fmt.Sprintf("delete %d of %d backups in", len(s.Expired), len(s.Expired)+s.Kept), Whom: a.Place}, Details: s.Details,
	}, s.results()
}

func guardRemove(_ string, _ removeArgs, s removeState, _ *world.World) (v world.Verdict) {
	if s.Problem != "" {
		v.Checks = append(v.Checks, world.Check{ID: "last-backup-stays", Text: s.Problem, Help: s.Help})
	}
	return v
}

func applyRemove(ctx context.Context, h engine.Hands, a removeArgs, s removeState) (removeResults, error) {
	p, err := backup.FindPlace(h.Cluster, a.Place)
	if err != nil {
		return removeResults{}, engine.Definite(err)
	}
	w, err := store.OpenWriter(ctx, h, p)
	if err != nil {
		return removeResults{}, engine.Definite(err)
	}
	defer w.Close()
	if s.Segments > 0 {
		err = removeSegments(ctx, h, w, p, s.Expired, s.Spared)
	}
	return s.results(), errors.Join(err, removeBackups(ctx, h, w, s.Expired))
}

func settleRemove(ctx context.Context, l engine.Look, a removeArgs, before removeState) (engine.Settlement, removeResults, error) {
	r := before.results()
	left, err := findUnremoved(ctx, l, a.Place, r.Removed)
	return plans.Settlement(len(left) == 0, len(left) < len(r.Removed)), r, err
}

func verifyRemove(ctx context.Context, l engine.Look, a removeArgs, r removeResults) error {
	left, err := findUnremoved(ctx, l, a.Place, r.Removed)
	if err == nil && len(left) > 0 {
		return fmt.Errorf("%s still has %s", a.Place, strings.Join(left, ", "))
	}
	return err
}

// findUnremoved returns those of the names of which a place has a record or an object.
func findUnremoved(ctx context.Context, l engine.Look, place string, names []string) ([]string, error) {
	files, err := listFiles(ctx, l, place)
	has := map[string]bool{}
	for _, f := range files {
		if m := backup.FilePattern.FindStringSubmatch(strings.TrimPrefix(f.Name, l.Cluster.Name+"/")); m != nil {
			has[m[1]] = true
		}
	}
	return lists.Filter(names, func(name string) bool { return has[name] }), err
}
