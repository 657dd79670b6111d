// Package backup has the task types that store backups of a cluster, remove old ones, and choose and fetch the source of a
// restore. It must not know the format of a backup, which the library of the same name does. Begin reading at Store.
package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/format/agekeys"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Types lists the task types of this package.
func Types() []*engine.Type {
	return []*engine.Type{
		Begin(),
		Store(),
		Prune(),
		Remove(),
		Done(),
		Fetch(),
		recordedType(),
		sourcesType(), bestSourceType(), restoreLossType(), finalLossType(),
	}
}

// Store stores a snapshot as a backup.
func Store() *engine.Type {
	return engine.Define(engine.Spec[storeArgs, storeState, storeResults]{
		Name: "etcd_backup_store",
		Doc: "Stores a snapshot as a backup, in the backup destination that a backup block of the inventory describes. The snapshot is compressed, and " +
			"encrypted for the destination's recipients, or else for the keys in its identity_files. S3 gets plain text only with encrypt = false. The backup is named after the run, and exists only when all of it is stored " +
			"and checked. After an interrupted upload, the next attempt sends the same bytes again, and an S3 storage gets only the missing ones. " +
			"Once a day, the task then compares the data of the voters, and records the result with the backup, unless a backup block has compare_members = false.",
		Effect: engine.Change, Where: engine.Either, Retryable: true, Independent: true, Timeout: 2 * time.Hour,
		Usual: engine.Usual{Seconds: 1, PerGiB: 15}, Purpose: engine.KeepsBackups,
		Check: checkAcceptance, Observe: observeStore, Plan: plans.Saying("store a backup", planStore), Precheck: precheckStore, Guard: guardStore, Apply: applyStore, Settle: settleStore, Verify: verifyStore,
		Footprint: footprintOfStore,
	})
}

type storeArgs struct {
	Place      string `play:"place,required,nosecret" doc:"The backup destination: the name of a backup block in the inventory. If the block has a host, set on to that host."`
	Snapshot   string `play:"snapshot,required,abspath,nosecret" doc:"The snapshot on the machine that etcdplay runs on, with the file that etcd_snapshot_save has written next to it. If etcd_snapshot_trial has tested it there, the backup counts as verified."`
	AcceptLoss string `play:"accept_loss,nosecret" doc:"A time, as etcdplay check prints it. The backup records that the writes which the cluster has lost up to then are given up." default:"no loss is accepted"`
}

type storeResults struct {
	Changed bool   `play:"changed" doc:"Whether anything had to be done."`
	Name    string `play:"name" doc:"The name of the backup: the ID of the run."`
	Size    int64  `play:"size" doc:"The size of the backup as it is stored, in bytes."`
	SHA256  string `play:"sha256" doc:"The SHA-256 of the backup as it is stored."`
	Tried   bool   `play:"tried" doc:"Whether the snapshot was verified by a test restore."`
	Warning string `play:"warning" doc:"By how much the backup is smaller than the good one before it, if it is empty or has less than half of the keys, or that it lacks revisions; else empty."`

	HasFiles     bool   `play:"has_files" doc:"Whether the backup has the Kubernetes files of at least one host. See kubernetes_files of the backup block."`
	FilesProblem string `play:"files_problem" doc:"The hosts whose Kubernetes files are missing although the destination asks for them, and why; empty if none are missing."`
}

type storeState struct {
	// Size is that of the snapshot; -1 if it does not exist, as in a plan that saves it first.
	Size int64 `json:"size"`
	// Record is the snapshot's own; nil if it has none.
	Record *snaprecord.Record `json:"record"`
	Trial  *snaprecord.Trial  `json:"trial"` // nil if it was not tested
	// Stored is the backup of this run that the place has already; nil if there is none.
	Stored *backup.Backup `json:"stored"`
	// Unreadable reports that this machine has private keys for the place, but none for its recipients.
	Unreadable bool `json:"unreadable"`
	// Unusable says why no backup can be stored with the settings of the place; "" if they are right.
	Unusable string `json:"unusable"`
	Warning  string `json:"warning"` // see storeResults
}

// isStored reports whether the place has this snapshot as a backup of this run. The snapshot may have
// been removed since.
func (s storeState) isStored() bool {
	return s.Stored != nil && s.Stored.State == backup.Complete && (s.Record == nil || s.Stored.Snapshot == backup.SavedSum(*s.Record))
}

func (s storeState) results(r backup.Record, changed bool) storeResults {
	results := storeResults{Changed: changed, Name: r.Name, Size: r.Object.Size, SHA256: r.Object.SHA256, Tried: r.Trial != nil, Warning: s.Warning}
	if r.Files != nil {
		results.HasFiles, results.FilesProblem = r.HasFiles(), strings.Join(r.Files.Missing, "; ")
	}
	return results
}

func observeStore(ctx context.Context, l engine.Look, a storeArgs) (s storeState, err error) {
	p, err := backup.FindPlace(l.Cluster, a.Place)
	if err != nil {
		return s, err
	}
	if s.Unusable = backup.WhyUnusable(p, l); s.Unusable != "" {
		return s, nil
	}
	s.Unreadable = lacksMatchingKey(p)
	if s.Size, err = sizeOf(a.Snapshot); err != nil {
		return s, err
	}
	if s.Size >= 0 || backup.Exists(snaprecord.PackedMark(a.Snapshot)) {
		r, trial, err := snaprecord.Read(a.Snapshot)
		if err == nil {
			s.Record, s.Trial = &r, trial
		} else if !errors.Is(err, fs.ErrNotExist) {
			return s, err
		}
	}
	if s.Stored, err = findBackup(ctx, l, p); err == nil && s.Record != nil {
		s.Warning = warnOfSize(ctx, l, p, makeRecord(l, s, backup.Packed{}))
	}
	return s, err
}

// lacksMatchingKey reports whether this machine has private keys for a destination, but none for its recipients.
func lacksMatchingKey(p engine.BackupPlace) bool {
	recipients, err := backup.ParseRecipients(p.Recipients)
	if err != nil || len(recipients) == 0 {
		return false
	}
	keys, _ := agekeys.Read(p.IdentityFiles) // usually they are elsewhere
	return len(keys) > 0 && !canRead(recipients, keys)
}

func footprintOfStore(_ context.Context, l engine.Look, a storeArgs, _ storeState) engine.Footprint {
	p, err := backup.FindPlace(l.Cluster, a.Place)
	if err != nil || p.Host == "" {
		return engine.Footprint{}
	}
	return engine.Footprint{Folders: []string{path.Join(p.Directory, l.Cluster.Name)}}
}

// warnOfSize returns the SizeWarning of a backup that is being stored.
func warnOfSize(ctx context.Context, l engine.Look, p engine.BackupPlace, r backup.Record) string {
	all, _ := backup.ListPlace(ctx, l, p, l.Cluster.Name+"/") // old backups that cannot be read must not cost the new one
	all = slices.DeleteFunc(all, func(b backup.Backup) bool { return b.Name == r.Name || !b.Taken.Before(r.Taken) })
	all = append(all, backup.Backup{Record: r, State: backup.Complete})
	slices.SortFunc(all, backup.CompareAge)
	backup.MarkSmall(all)
	return all[0].SizeWarning()
}

// sizeOf returns the size of a file on this machine; -1 if it does not exist.
func sizeOf(path string) (int64, error) {
	i, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return -1, nil
	case err != nil:
		return 0, err
	case !i.Mode().IsRegular():
		return 0, fmt.Errorf("%s is not a file", path)
	}
	return i.Size(), nil
}

// findBackup returns the backup of this run that a place has; nil if there is none.
func findBackup(ctx context.Context, l engine.Look, p engine.BackupPlace) (*backup.Backup, error) {
	all, err := backup.ListPlace(ctx, l, p, l.Cluster.Name+"/"+l.RunID+".")
	if err != nil || len(all) == 0 {
		return nil, err
	}
	return &all[0], nil
}

func planStore(p engine.Planning, a storeArgs, s storeState) (engine.Planned, storeResults) {
	if p.Observed && s.isStored() {
		return engine.Planned{Summary: a.Place + ": already stored"}, s.results(s.Stored.Record, false)
	}
	planned := engine.Planned{Needed: true, Unknown: []string{"size", "sha256", "tried", "warning"}}
	place, err := backup.FindPlace(p.Cluster, a.Place)
	switch {
	case p.Unknown["place"]:
		planned.Summary = "the snapshot, as a backup"
	case err != nil:
		planned.Summary = err.Error()
	default:
		planned.Summary = fmt.Sprintf("%s: %s/%s, %s", a.Place, p.Cluster.Name, p.RunID, describeEncryption(place))
		planned.Action = engine.Action{Do: "store a backup in", Whom: a.Place}
		if !place.IsEncrypted() && !place.SkipsEncryption {
			planned.Details = []engine.Detail{{Name: "warning", Value: "whoever can read this destination can read all data of etcd, including secrets; add recipients to the inventory's backup block to encrypt backups"}}
		} else if s.Unreadable {
			planned.Details = []engine.Detail{{Name: "warning", Value: "no key in identity_files can decrypt this backup; make sure that you have the private key for one of the recipients, and add its file"}}
		}
	}
	if a.AcceptLoss != "" {
		text := "any loss of writes up to " + a.AcceptLoss + ". check stops reporting such a loss, and retention may delete the backups from before it"
		planned.Details = append(planned.Details, engine.Detail{Name: "accepts", Value: text})
	}
	if place.KubernetesFiles || p.Unknown["place"] {
		planned.Unknown = append(planned.Unknown, "has_files", "files_problem")
	}
	if place.KubernetesFiles {
		planned.Details = append(planned.Details, engine.Detail{Name: "includes", Value: backup.RebuildNeeds + ", from " + strings.Join(p.Cluster.Members, ", ")})
	}
	return planned, storeResults{Changed: true, Name: p.RunID}
}

func describeEncryption(p engine.BackupPlace) string {
	switch {
	case !p.IsEncrypted():
		return "not encrypted"
	case len(p.Recipients) == 0:
		return "encrypted for the keys in identity_files"
	}
	return "encrypted for " + backup.KeyCount(int64(len(p.Recipients)))
}

// precheckStore stops the plan if it is not settled which keys to encrypt for, or if a recovery has removed the members. In
// a loop that keeps going, a guard's refusal is only a warning, and the run would take a snapshot first.
func precheckStore(ctx context.Context, l engine.Look, a storeArgs, w *world.World) error {
	p, err := backup.FindPlace(l.Cluster, a.Place)
	if err != nil {
		return nil // the argument is not known yet, or observeStore reports it
	}
	if _, err := backup.FindRecipients(p); err != nil {
		return refuseUnusable(a, err.Error()).Err()
	}
	if !w.Cluster.MayBeRemoved() {
		return nil
	}
	return w.Cluster.CheckNotRemoved(backup.ReadWitnesses(ctx, l, p))
}

func refuseUnusable(a storeArgs, why string) world.Verdict {
	return world.Verdict{Checks: []world.Check{plans.Check("place-is-usable", false, "", "no backup can be stored in %s: %s", a.Place, why)}}
}

func guardStore(_ string, a storeArgs, s storeState, _ *world.World) (v world.Verdict) {
	check := func(id string, holds bool, help, format string, args ...any) {
		v.Checks = append(v.Checks, plans.Check(id, holds, help, format, args...))
	}
	if s.Unusable != "" {
		return refuseUnusable(a, s.Unusable)
	}
	if s.isStored() {
		return v
	}
	if s.Size > 0 { // it is zero if the plan could not observe
		help := "save the snapshot again with etcd_snapshot_save"
		check("has-record", s.Record != nil, help, "%q has no record next to it, so it may be incomplete or not a snapshot", a.Snapshot)
		if s.Record != nil {
			check("matches-record", s.Size == s.Record.Size, help, "%q has %d bytes, but its record says %d", a.Snapshot, s.Size, s.Record.Size)
		}
	}
	if s.Stored != nil && s.Stored.State == backup.Complete && s.Record != nil {
		check("name-is-free", false, "store only one snapshot in each destination per run", "%s already has a backup of this run, with another snapshot", a.Place)
	}
	return v
}
