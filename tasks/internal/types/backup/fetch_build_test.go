package backup

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rebuild"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/backuptest"
)

// TestMain lets this binary build snapshots, as etcdplay does.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == onhost.Command {
		os.Exit(onhost.Serve(context.Background(), []onhost.Verb{onhost.Define(rebuild.Verb, rebuild.Build)}, os.Args[2:], os.Stdin, os.Stdout, os.Stderr))
	}
	os.Exit(m.Run())
}

// tape is a continuous backup of one key, to which revision N is written in minute N. Part P has the revisions 2P+1 and 2P+2.
type tape struct {
	*testing.T
	look  engine.Look
	chain string
	// edit may change the times of a revision before it is recorded.
	edit   func(*segment.Revision)
	hashes map[int64]int64 // to record, by the last revision of a part
}

func newTape(t *testing.T, places ...string) *tape {
	l := engine.Look{RunID: "run1", StateDir: t.TempDir(), Say: func(string, ...any) {}, Progress: func(int64, int64) {}}
	l.Cluster = engine.Cluster{Name: "demo", ID: "c1"}
	p := &tape{T: t, look: l, chain: "0123abcd", edit: func(*segment.Revision) {}}
	for _, name := range places {
		p.look.Cluster.Backups = append(p.look.Cluster.Backups, engine.BackupPlace{Name: name, Directory: t.TempDir()})
		p.check(os.MkdirAll(p.locate(name, backup.SegmentFolder), 0o700))
	}
	return p
}

func (p *tape) check(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func (p *tape) locate(place, file string) string {
	found, err := backup.FindPlace(p.look.Cluster, place)
	p.check(err)
	return filepath.Join(found.Directory, "demo", file)
}

func encodeRow(revision int64, value string) []byte {
	kv := &mvccpb.KeyValue{Key: []byte("a"), Value: []byte(value), CreateRevision: 2, ModRevision: revision, Version: revision - 1, Lease: 7}
	row, _ := proto.Marshal(kv) // it has no field that could be invalid
	return row
}

// storeBackup stores the backup of a revision, and returns the path of its object. With a value, it is of another history.
func (p *tape) storeBackup(place string, revision int64, value string) string {
	file := filepath.Join(p.TempDir(), "db")
	db, err := bbolt.Open(file, 0o600, &bbolt.Options{NoSync: true})
	p.check(err)
	p.check(db.Update(func(tx *bbolt.Tx) error {
		keys, err := tx.CreateBucket([]byte("key"))
		p.check(err)
		for r := int64(2); r <= revision; r++ {
			name := append(binary.BigEndian.AppendUint64(nil, uint64(r)), "_\x00\x00\x00\x00\x00\x00\x00\x00"...)
			p.check(keys.Put(name, encodeRow(r, value)))
		}
		_, err = tx.CreateBucket([]byte("meta"))
		return err
	}))
	p.check(db.Close())
	content := backuptest.ReadText(p, file)
	object := zstd.EncodeTo(nil, content)
	r := backup.Record{Format: 1, ClusterID: "c1", Revision: revision, TotalKeys: 1, Taken: minute(int(revision)), Trial: &backup.Trial{}}
	r.Name = r.Taken.Format(engine.IDTime) + "-0000"
	r.File, r.Snapshot, r.Object = r.Name+".db.zst", sumText(content), sumText(object)
	backuptest.WriteFile(p, p.locate(place, r.File), object)
	backuptest.WriteJSON(p, p.locate(place, r.Name+".json"), r)
	return p.locate(place, r.File)
}

// storeParts stores one segment, and returns its path.
func (p *tape) storeParts(place string, first, last int64) string {
	var content []byte
	var name segment.Name
	for number := first; number <= last; number++ {
		h := segment.Header{
			ClusterID: "c1", ID: p.chain, Cause: segment.Started, Number: number,
			After: 2 * number, Last: 2*number + 2, From: minute(int(2 * number)), Until: minute(int(2*number + 2)),
		}
		w := segment.NewWriter()
		for revision := h.After + 1; revision <= h.Last; revision++ {
			arrived := minute(int(revision))
			times := segment.Revision{Number: revision, NotBefore: arrived.Add(-time.Second).UnixNano(), Arrived: arrived.UnixNano()}
			p.edit(&times)
			w.Add(segment.AppendRecord(segment.AppendNumbers(nil, segment.RevisionKind, times), segment.PutKind, encodeRow(revision, "")))
		}
		if sum, ok := p.hashes[h.Last]; ok {
			w.Add(segment.AppendNumbers(nil, segment.HashKind, segment.Hash{Revision: h.Last, Compacted: -1, Sum: sum}))
		}
		if number == 3 {
			w.Add(segment.AppendNumbers(nil, segment.LeaseKind, segment.Lease{ID: 7, TTL: 30}))
		}
		part, err := segment.Seal(h, w.Finish(), nil)
		p.check(err)
		if content = append(content, part...); number == first {
			name = h.Name()
		}
		name = name.Extend(h.Name())
	}
	backuptest.WriteFile(p, p.locate(place, backup.SegmentFile(name)), content)
	return p.locate(place, backup.SegmentFile(name))
}

// alter changes the last byte of a file.
func (p *tape) alter(path string) {
	content := backuptest.ReadText(p, path)
	content[len(content)-1]++
	backuptest.WriteFile(p, path, content)
}

func (p *tape) fetch(at any) (backup.Fetched, error) {
	if t, isTime := at.(time.Time); isTime {
		at = t.Format(time.RFC3339)
	}
	return observeFetch(p.Context(), p.look, backup.FetchArgs{At: fmt.Sprint(at), AllowDoubts: true})
}

// expect holds that a moment gives a revision, from the backup of another, with these texts among its notes and doubts.
func (p *tape) expect(at any, revision, base int64, texts ...string) backup.Fetched {
	p.Helper()
	f, err := p.fetch(at)
	p.check(err)
	if f.Built.Revision != revision || f.Revision != base || !f.Built.Time.Equal(minute(int(revision))) {
		p.Errorf("at %v: got %+v from revision %d, want revision %d from %d", at, f.Built, f.Revision, revision, base)
	}
	said := strings.Join(slices.Concat(f.Notes, f.Doubts), "\n")
	for _, text := range texts {
		if !strings.Contains(said, text) {
			p.Errorf("at %v: got %q, want %q in it", at, said, text)
		}
	}
	return f
}

func TestFetchMoment(t *testing.T) {
	p := newTape(t, "near")
	p.storeBackup("near", 2, "")
	p.storeBackup("near", 7, "")
	p.storeParts("near", 1, 3)
	p.storeParts("near", 3, 3) // not removed yet after the merge
	p.storeParts("near", 4, 4)
	p.expect("latest", 10, 7)
	p.expect(2, 2, 2)
	p.expect(minute(6), 6, 2)
	p.expect(minute(7).Add(-time.Second), 6, 2)
	p.expect(minute(8).Add(time.Second), 8, 7)
	f := p.expect(3, 3, 2)
	if f.Built.UnknownLeases != 0 || len(f.Doubts) > 0 {
		t.Errorf("got %+v and the doubts %v, want the TTL from a later part, and no doubt", f.Built, f.Doubts)
	}
	if info, err := os.Stat(f.Path); err != nil || info.Mode() != 0o600 {
		t.Errorf("got %v, %v, want a file with mode 0600", info, err)
	}
	if err := backup.Tidy(p.look.StateDir); err != nil {
		t.Fatal(err)
	}
	if left, _ := filepath.Glob(filepath.Join(filepath.Dir(f.Path), "*.db")); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
}

func TestFetchMomentAsPlanned(t *testing.T) {
	p := newTape(t, "near")
	p.storeBackup("near", 2, "")
	first := p.storeParts("near", 1, 2)
	planned := p.expect("latest", 6, 2)
	if facts := fmt.Sprint(planned.ListFacts()); !strings.Contains(facts, "TTL of 1 lease") || !strings.Contains(facts, "no recorded HashKV") {
		t.Errorf("got %s, want an unknown TTL and no hash", facts)
	}
	// The recorder goes on, stores the TTL and merges. The snapshot of the plan has expired.
	p.storeBackup("near", 5, "")
	merged := p.storeParts("near", 1, 4)
	p.check(errors.Join(os.Remove(first), os.Remove(planned.Path)))
	if again := p.expect("latest", 6, 2); sumText(backuptest.ReadText(t, again.Path)) != planned.Built.Snapshot {
		t.Error("the snapshot is not that of the plan")
	}
	p.check(errors.Join(os.Remove(merged), os.Remove(planned.Path)))
	_, err := p.fetch("latest")
	backuptest.WantError(t, err, "cannot be read after revision 2", "missing")
}

func TestFetchMomentAroundDamage(t *testing.T) {
	p := newTape(t, "near", "far")
	p.storeBackup("near", 2, "")
	p.alter(p.storeParts("near", 1, 3))
	p.storeParts("near", 4, 4)
	for _, at := range []any{"latest", 7, minute(7)} {
		_, err := p.fetch(at)
		backuptest.WantError(t, err, "in near, segment", "checksum", "The last good moment is revision 6 of 2026-11-22 10:06:00 UTC: pass --var at=6")
	}
	p.expect(6, 6, 2, "not needed") // in the same file as the damage
	p.expect(minute(5), 5, 2)

	p.storeParts("far", 3, 3)
	p.storeParts("far", 5, 5)
	p.storeParts("near", 6, 6)
	p.expect("latest", 14, 2, "read from another copy: in near")
}

func TestFetchMomentOfSecondRecorder(t *testing.T) {
	p := newTape(t, "near")
	p.storeBackup("near", 2, "")
	p.alter(p.storeParts("near", 1, 1))
	p.storeParts("near", 2, 4)
	p.chain = "4567abcd"
	p.storeParts("near", 1, 3)
	_, err := p.fetch("latest")
	backuptest.WantError(t, err, "checksum", "pass --var at=8")
	p.expect(8, 8, 2, "not used: the recording cannot be read after revision 2")
}

func TestFetchMomentFromEarlierBackup(t *testing.T) {
	p := newTape(t, "near")
	p.storeParts("near", 1, 4)
	p.storeBackup("near", 4, "another history")
	p.alter(p.storeBackup("near", 6, ""))
	_, err := p.fetch("latest")
	backuptest.WantError(t, err, "is damaged", "not of one history")
	p.storeBackup("near", 3, "")
	p.expect("latest", 10, 3, "is damaged", "not of one history")
}

func TestFetchUncertainTime(t *testing.T) {
	p := newTape(t, "near")
	p.edit = func(r *segment.Revision) {
		if r.Number >= 5 && r.Number <= 13 {
			r.NotBefore = minute(4).UnixNano()
		}
	}
	p.storeBackup("near", 2, "")
	p.storeParts("near", 1, 7)
	at := minute(4).Add(30 * time.Second)
	p.expect(at, 4, 2, "not watching from 2026-11-22 10:04:00 UTC", "whether revisions 5 to 13 came before")
	for _, at := range []any{4, minute(3), minute(14)} {
		if f, err := p.fetch(at); err != nil || len(f.Doubts) > 0 {
			t.Errorf("at %v: got %v, %v, want no doubt", at, f.Doubts, err)
		}
	}
	p.look.RunID = "run2"
	_, err := observeFetch(t.Context(), p.look, backup.FetchArgs{At: at.Format(time.RFC3339)})
	backuptest.WantError(t, err, "would be revision 4", "allow_doubts")
}

func TestFetchWhileMerging(t *testing.T) {
	p := newTape(t, "near")
	p.storeBackup("near", 2, "")
	singles := []string{p.storeParts("near", 1, 1), p.storeParts("near", 2, 2)}
	p.look.Say = func(format string, _ ...any) {
		if strings.HasPrefix(format, "loading the segments") { // they were listed before
			p.storeParts("near", 1, 2)
			p.check(errors.Join(os.Remove(singles[0]), os.Remove(singles[1])))
		}
	}
	if f := p.expect("latest", 6, 2); len(f.Notes) != 1 {
		t.Errorf("got the notes %q, want only the end of the recording", f.Notes)
	}
}
