package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
)

// applyStore writes the object first, which the storage checks against its checksum, and then the
// record. Only the record makes it a backup, so every error before that is definite.
func applyStore(ctx context.Context, h engine.Hands, a storeArgs, s storeState) (storeResults, error) {
	if s.isStored() {
		return s.results(s.Stored.Record, false), nil
	}
	p, err := backup.FindPlace(h.Cluster, a.Place)
	if err != nil {
		return storeResults{}, engine.Definite(err)
	}
	if p.Recipients, err = backup.FindRecipients(p); err != nil {
		return storeResults{}, engine.Definite(fmt.Errorf("no backup can be stored in %s: %w", a.Place, err))
	}
	if s.Record == nil {
		return storeResults{}, engine.Definite(fmt.Errorf("%s does not exist, so there is nothing to store", a.Snapshot))
	}
	w, err := store.OpenWriter(ctx, h, p)
	if err != nil {
		return storeResults{}, engine.Definite(err)
	}
	defer w.Close()
	file := backup.PackedFile(a.Snapshot, a.Place)
	object, err := packOnce(ctx, h.Look, a, s, file, p)
	if err != nil {
		return storeResults{}, engine.Definite(err)
	}
	r := makeRecord(h.Look, s, object)
	if err := writeObject(ctx, h.Look, w, file, r); err != nil {
		return storeResults{}, engine.Definite(err)
	}
	addComparisons(ctx, h, &r, p, a)
	r.Seconds, r.Stored = time.Since(h.Began).Seconds(), time.Now().UTC()
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return storeResults{}, engine.Definite(err)
	}
	if err := backup.WriteBytes(ctx, w, backup.RecordName(r.Cluster, r.Name), append(text, '\n')); err != nil {
		return storeResults{}, err
	}
	return s.results(r, true), errors.Join(markStored(a), backup.RemovePacked(file))
}

// packOnce packs the snapshot, unless an interrupted attempt has done so.
func packOnce(ctx context.Context, l engine.Look, a storeArgs, s storeState, file string, place engine.BackupPlace) (backup.Packed, error) {
	want := backup.SavedSum(*s.Record)
	earlier, isPacked := backup.FindPacked(ctx, file, want, place.Recipients)
	lacksFiles := (backup.Record{Files: earlier.Files}).HasFiles() != place.KubernetesFiles
	switch hasSnapshot := s.Size >= 0; {
	case isPacked && !lacksFiles:
		return earlier, nil
	case isPacked && !hasSnapshot:
		earlier.Files = cmp.Or(earlier.Files, &backup.Files{Missing: []string{"any host: the snapshot was encrypted when the run stopped, before they were read"}})
		return earlier, nil
	case !hasSnapshot:
		return backup.Packed{}, fmt.Errorf("the snapshot of this run is left only encrypted, not for the present keys of %s, and identity_files cannot decrypt it. Take a new backup: %s",
			place.Name, advice.Run("backup"))
	}
	var files []backup.HostFile
	var index *backup.Files
	if place.KubernetesFiles {
		l.Say("reading the Kubernetes files")
		files, index = readKubernetesFiles(ctx, l)
	}
	l.Say("compressing %s", a.Snapshot)
	p, err := backup.Pack(ctx, a.Snapshot, file, place.Recipients, files, index, func(read int64) { l.Progress(read, s.Size) })
	if err == nil && p.Snapshot != want {
		err = errors.Join(fmt.Errorf("%s has changed since it was saved: it has %s instead of %s. Save it again", a.Snapshot, p.Snapshot, want), backup.RemovePacked(file))
	}
	return p, err
}

func makeRecord(l engine.Look, s storeState, p backup.Packed) backup.Record {
	r := backup.Record{
		Format: backup.Format, Etcdplay: l.Version, Name: l.RunID, Cluster: l.Cluster.Name,
		ClusterID: s.Record.ClusterID, MemberID: s.Record.MemberID, Taken: s.Record.TakenAt.UTC(), Revision: s.Record.Revision,
		TotalKeys: s.Record.TotalKeys, Version: s.Record.Version, Server: s.Record.Server, Kubernetes: s.Record.Kubernetes, HasAlarm: len(s.Record.Alarms) > 0,
		Snapshot: p.Snapshot, Object: p.Object, File: l.RunID + ".db.zst", Recipients: p.Recipients, Files: p.Files,
		V2Keys: s.Record.V2Keys, MissingRevisions: s.Record.MissingRevisions,
		MemberIDs: s.Record.Members, Index: s.Record.Applied, Skips: s.Record.Skips,
	}
	if len(p.Recipients) > 0 {
		r.File += ".age"
	}
	if s.Trial != nil {
		r.Trial = &backup.Trial{Etcd: s.Trial.Etcd, HashKV: s.Trial.HashKV}
	}
	r.Checksum = r.ComputeChecksum()
	return r
}

func writeObject(ctx context.Context, l engine.Look, w store.Writer, file string, r backup.Record) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	l.Say("storing %s", r.File)
	return w.Write(ctx, r.Cluster+"/"+r.File, store.Content{
		From: f, Size: r.Object.Size, SHA256: r.Object.SHA256,
		Progress: func(stored int64) { l.Progress(stored, r.Object.Size) },
	})
}

// settleStore relies on the record being written last, and only for an object that was checked.
func settleStore(ctx context.Context, l engine.Look, a storeArgs, _ storeState) (engine.Settlement, storeResults, error) {
	s, err := observeStore(ctx, l, a)
	if err != nil || !s.isStored() {
		return engine.Partial, storeResults{}, err
	}
	return engine.Done, s.results(s.Stored.Record, true), nil
}

func verifyStore(ctx context.Context, l engine.Look, a storeArgs, r storeResults) error {
	p, err := backup.FindPlace(l.Cluster, a.Place)
	if err != nil {
		return err
	}
	b, err := findBackup(ctx, l, p)
	switch {
	case err != nil:
		return err
	case b == nil:
		return fmt.Errorf("%s does not have backup %s", a.Place, l.RunID)
	case b.State != backup.Complete:
		return fmt.Errorf("backup %s in %s is damaged: %s", l.RunID, a.Place, b.Problem)
	case b.Object.SHA256 != r.SHA256:
		return fmt.Errorf("backup %s in %s has sha256 %s, but %s was stored", l.RunID, a.Place, b.Object.SHA256, r.SHA256)
	}
	return nil
}
