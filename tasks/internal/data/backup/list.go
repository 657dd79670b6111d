package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
)

// List returns the backups of a cluster that the places have, newest first; of all clusters if
// cluster is "". The error joins those of the places that did not answer; the backups of the others
// are returned all the same.
func List(ctx context.Context, l engine.Look, places []engine.BackupPlace, cluster string) ([]Backup, error) {
	folder := ""
	if cluster != "" {
		folder = cluster + "/"
	}
	found, errs := make([][]Backup, len(places)), make([]error, len(places))
	var wg sync.WaitGroup
	for i, p := range places {
		wg.Go(func() { found[i], errs[i] = ListPlace(ctx, l, p, folder) })
	}
	wg.Wait()
	all := slices.Concat(found...)
	slices.SortStableFunc(all, CompareAge)
	MarkSuspects(all)
	MarkSmall(all)
	return all, errors.Join(errs...)
}

// recordsAtOnce is how many records are read at a time. Each takes a round trip to the storage, and a
// place may have thousands.
const recordsAtOnce = 32

// ListPlace returns the backups whose files have names that begin with prefix. It reads one listing,
// and each file that has the name of a record.
func ListPlace(ctx context.Context, l engine.Look, p engine.BackupPlace, prefix string) ([]Backup, error) {
	r, err := store.Open(ctx, l, p)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	files, err := r.List(ctx, prefix)
	if err != nil {
		return nil, err
	}
	byName := map[string]store.File{}
	var records []string
	for _, f := range files {
		byName[f.Name] = f
		if m := FilePattern.FindStringSubmatch(path.Base(f.Name)); m != nil && m[2] == "json" {
			records = append(records, f.Name)
		}
	}
	backups, unread := make([]*Backup, len(records)), make([]error, len(records))
	group, reading := errgroup.WithContext(ctx)
	group.SetLimit(recordsAtOnce)
	for i, name := range records {
		group.Go(func() error {
			text, err := readFile(reading, r, name)
			switch {
			case errors.Is(err, fs.ErrNotExist): // removed since it was listed
				return nil
			case err != nil && (reading.Err() != nil || errors.Is(err, conn.ErrUnreachable)):
				return err
			case (p.S3 != nil && !errors.Is(err, store.ErrArchived)) || errors.Is(err, conn.ErrRefused):
				unread[i] = err
			}
			b := newBackup(name, text, err)
			b.isUnread = err != nil
			b.checkObject(byName)
			backups[i] = &b
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	if len(unread) > 0 && !slices.Contains(unread, nil) {
		return nil, unread[0] // the fault is not that of single objects
	}
	all := listUnrecorded(files, byName)
	for _, b := range backups {
		if b != nil {
			all = append(all, *b)
		}
	}
	for i := range all {
		all[i].Place = p.Name
	}
	return all, nil
}

// checkObject compares a record with the files of its place.
func (b *Backup) checkObject(files map[string]store.File) {
	if b.State != Complete {
		return
	}
	switch f, exists := files[b.Cluster+"/"+b.File]; {
	case !exists:
		b.State, b.Problem, b.LostObject = Damaged, b.File+" is missing", true
	case f.Size != b.Object.Size:
		b.State, b.Problem = Damaged, fmt.Sprintf("%s has %d bytes instead of %d", b.File, f.Size, b.Object.Size)
	default:
		b.Archived = f.Archived
	}
}

// listUnrecorded returns a damaged backup for each object without a record. An object gets its name only
// when all of it is stored, so it may be a whole backup.
func listUnrecorded(files []store.File, byName map[string]store.File) (all []Backup) {
	for _, f := range files {
		m := FilePattern.FindStringSubmatch(path.Base(f.Name))
		if m == nil || f.Size == 0 {
			continue
		}
		if _, has := byName[RecordName(path.Dir(f.Name), m[1])]; has {
			continue
		}
		b := Backup{State: Damaged, Problem: m[0] + " has no record: the record is lost, or the backup run has not finished. " +
			"The backup may be intact, so it is kept until you remove it. " +
			"To restore it, unpack it with age and zstd, and pass the path of the snapshot"}
		b.Name, b.Cluster, b.Object.Size = m[1], path.Dir(f.Name), f.Size
		b.Taken = engine.TimeOfID(b.Name) // as in newBackup
		all = append(all, b)
	}
	return all
}

// maxRecord is far more than a record has, in bytes.
const maxRecord = 1 << 20

func readFile(ctx context.Context, r store.Reader, name string) ([]byte, error) {
	f, err := r.Read(ctx, name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxRecord+1))
	if len(text) > maxRecord {
		err = fmt.Errorf("%s has more than %d bytes", name, maxRecord)
	}
	return text, err
}

// newBackup returns the backup whose record has the given name and text, or could not be read. It
// belongs to the cluster of the folder that it is in, also if somebody has renamed that.
func newBackup(name string, text []byte, err error) Backup {
	var b Backup
	run, folder := strings.TrimSuffix(path.Base(name), ".json"), path.Dir(name)
	var head struct {
		Format   int    `json:"format"`
		Etcdplay string `json:"etcdplay"`
	}
	if err == nil {
		err = json.Unmarshal(text, &head)
	}
	if err == nil && head.Format <= Format {
		err = json.Unmarshal(text, &b.Record)
		if err == nil && (head.Format < 1 || b.Name != run || !isObject(b.File, run)) {
			err = fmt.Errorf("%s is not the record of this backup", path.Base(name))
		}
	}
	switch {
	case err != nil:
		b.Record = Record{}
		b.State, b.Problem = Damaged, "its record cannot be read: "+err.Error()
	case head.Format > Format:
		b.Format, b.Etcdplay = head.Format, head.Etcdplay
		b.State, b.Problem = Newer, fmt.Sprintf("it was stored by etcdplay %s; use that version, or a later one, to restore it", head.Etcdplay)
	default:
		b.State = Complete
	}
	b.Name, b.Cluster = run, folder
	if b.State != Complete {
		b.Taken = engine.TimeOfID(run) // filePattern ensures that it has a time, which may be no date
	}
	return b
}
