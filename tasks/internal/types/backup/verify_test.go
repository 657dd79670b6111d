package backup

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/backuptest"
)

// TestVerifyAgreesWithRestores damages a recording, and then tries to restore each revision.
func TestVerifyAgreesWithRestores(t *testing.T) {
	for name, c := range map[string]struct {
		alter, empty, remove, faults string
	}{
		"intact":                     {},
		"end of a merged segment":    {alter: "3-6", faults: "damaged"},
		"first segment":              {empty: "3-6", faults: "damaged"},
		"segment up to a backup":     {empty: "9-10", faults: "damaged"},
		"last segment":               {alter: "13-14", faults: "damaged"},
		"first backup":               {alter: "2", faults: "damaged"},
		"last backup":                {empty: "10", faults: "damaged"},
		"lost before a later backup": {remove: "7-8", faults: ""}, // just as if it had expired
		"lost after the last backup": {remove: "11-12", faults: "missing"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newTape(t, "near")
			files := map[string]string{ // by their revisions
				"2": p.storeBackup("near", 2, ""), "10": p.storeBackup("near", 10, ""),
				"3-6": p.storeParts("near", 1, 2), "7-8": p.storeParts("near", 3, 3), "9-10": p.storeParts("near", 4, 4),
				"11-12": p.storeParts("near", 5, 5), "13-14": p.storeParts("near", 6, 6),
			}
			switch {
			case c.alter != "":
				p.alter(files[c.alter])
			case c.empty != "":
				p.check(os.Truncate(files[c.empty], 0))
			case c.remove != "":
				p.check(os.Remove(files[c.remove]))
			}
			v := p.expectFaults(c.faults)
			for revision := int64(2); revision <= 14; revision++ {
				isBackup := slices.ContainsFunc(v.Backups, func(b backup.Backup) bool { return b.Revision == revision })
				isRecorded := slices.ContainsFunc(v.Ranges, func(r backup.Range) bool {
					return r.Backup != "" && r.FirstRevision <= revision && revision <= r.LastRevision
				})
				if _, err := p.fetch(revision); (err == nil) != (isBackup || isRecorded) {
					t.Errorf("revision %d: got the ranges %+v, but a restore says %v", revision, v.Ranges, err)
				}
			}
		})
	}
}

// expectFaults verifies the first place, and holds the kinds of its faults.
func (p *tape) expectFaults(kinds string) backup.Verification {
	p.Helper()
	v := backup.Verify(p.Context(), p.look)[0]
	if got := strings.Join(lists.Map(v.Faults, func(f backup.Fault) string { return f.Kind }), " "); got != kinds {
		p.Errorf("got the faults %v, want %q", v.Faults, kinds)
	}
	return v
}

func TestVerifyFindsWhatIsMissing(t *testing.T) {
	p := newTape(t, "near")
	p.expectFaults("missing") // any backup
	p.storeBackup("near", 2, "")
	p.storeParts("near", 3, 3)
	p.expectFaults("missing") // a backup for that segment
	p.storeBackup("near", 10, "")
	p.expectFaults("")
	p.storeParts("near", 1, 1)
	p.storeParts("near", 4, 4)
	p.expectFaults("missing") // part 2: retention would have removed part 3 too
}

func TestVerifyTellsLossFromRetention(t *testing.T) {
	for name, c := range map[string]struct {
		lost, expired []int64 // parts
		window        time.Duration
		faults        string
	}{
		"intact":                    {},
		"lost before a backup":      {lost: []int64{3}, faults: "missing"},
		"lost outside the window":   {lost: []int64{3}, window: 2 * time.Minute},
		"expired in another window": {expired: []int64{3}},
		"lost beside expired":       {expired: []int64{2}, lost: []int64{3}, faults: "missing"},
		"first lost":                {lost: []int64{1, 2, 3}, faults: "missing"},
		"all lost":                  {lost: []int64{1, 2, 3, 4, 5}, faults: "missing"},
		"all expired":               {expired: []int64{1, 2, 3, 4, 5}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newTape(t, "near")
			place, cluster := &p.look.Cluster.Backups[0], p.look.Cluster.Name
			place.RecordingWindow = c.window
			p.storeBackup("near", 2, "")
			p.storeBackup("near", 10, "")
			w, err := store.OpenWriter(t.Context(), engine.Hands{Look: p.look}, *place)
			p.check(err)
			defer w.Close()
			var all []segment.Name
			for part := int64(1); part <= 5; part++ {
				file := p.storeParts("near", part, part)
				n, _ := segment.ParseName(filepath.Base(file))
				all = append(all, n)
				p.check(backup.MarkChain(t.Context(), w, cluster, n))
				if slices.Contains(slices.Concat(c.lost, c.expired), part) {
					p.check(os.Remove(file))
				}
			}
			moved, err := liftMarks(t.Context(), w, cluster, all, lists.Map(c.expired, func(part int64) segment.Name { return all[part-1] }))
			p.check(err)
			for _, m := range moved {
				p.check(backup.WriteBytes(t.Context(), w, m.File(cluster), []byte(backup.MarkText)))
			}
			p.expectFaults(c.faults)
		})
	}
}

func TestVerifyNoticesDamagedRecord(t *testing.T) {
	for _, hasChecksum := range []bool{false, true} {
		p := newTape(t, "near")
		p.storeBackup("near", 2, "")
		r := p.expectFaults("").Backups[0].Record
		if hasChecksum {
			r.Checksum = r.ComputeChecksum()
		}
		backuptest.WriteJSON(t, p.locate("near", r.Name+".json"), r)
		p.expectFaults("")
		r.Snapshot.SHA256 = r.Object.SHA256
		backuptest.WriteJSON(t, p.locate("near", r.Name+".json"), r)
		p.expectFaults("damaged")
	}
}

func TestUnreadIsNeitherIntactNorDamaged(t *testing.T) {
	broken := func() *backup.Source {
		return backup.NewSource(t.Context(), iotest.ErrReader(fmt.Errorf("connection lost: %w", io.EOF)), func(int64) {})
	}
	for _, v := range []backup.FileVerdict{backup.JudgeSegment(segment.Name{FirstPart: 1, LastPart: 1}, broken()), backup.JudgeObject(backup.Backup{}, broken())} {
		if v.Unread == nil || v.Damage != nil {
			t.Errorf("got %+v, want it unread", v)
		}
	}
	p := newTape(t, "near")
	backuptest.WriteJSON(t, p.locate("near", testRun+".json"), backup.Record{Format: backup.Format + 1})
	p.expectFaults("unreadable")
}

func TestVerifyWhileMerging(t *testing.T) {
	p := newTape(t, "near")
	singles := []string{p.storeParts("near", 1, 1), p.storeParts("near", 2, 2)}
	mergeAfterListing := func(n segment.Name) bool {
		if n.FirstPart == 2 {
			p.storeParts("near", 1, 2)
			p.check(errors.Join(os.Remove(singles[0]), os.Remove(singles[1])))
		}
		return true
	}
	found, err := backup.NewFileChecker(p.look.Cluster.Backups[0], 1).Check(t.Context(), p.look, backup.FileScope{HasSegment: mergeAfterListing})
	if err != nil || len(found.Files) != 1 || found.Files[0].Intact == nil {
		t.Errorf("got %+v, %v, want the merged segment", found.Files, err)
	}
}

func TestRecorderReadsOnlyWhatIsNew(t *testing.T) {
	p := newTape(t, "near")
	p.alter(p.storeBackup("near", 2, ""))
	p.alter(p.storeParts("near", 1, 1))
	needed := []string{p.storeBackup("near", 4, ""), p.storeParts("near", 2, 2)}
	base := backup.ReadPlaces(t.Context(), p.look)[0].Backups[0].AsBase()
	files := backup.NewFileChecker(p.look.Cluster.Backups[0], 1)
	expect := func(situation string, maxAge time.Duration, isDamaged bool) {
		t.Helper()
		files.Forget(maxAge)
		damage, err := files.VerifyFrom(t.Context(), p.look, segment.Chain{ClusterID: "c1", ID: p.chain, Cause: segment.Started}, base)
		if err != nil || (damage != "") != isDamaged {
			t.Errorf("%s: got %q, %v", situation, damage, err)
		}
	}
	for _, path := range needed {
		content := backuptest.ReadText(t, path)
		p.check(os.Chtimes(path, day(1), day(1)))
		expect("only older files are damaged", time.Hour, false)
		p.alter(path)
		p.check(os.Chtimes(path, day(1), day(1)))
		expect("a file with the same size and time is not read", time.Hour, false)
		expect("it is read when its verdict is old", 0, true)
		backuptest.WriteFile(t, path, content)
		expect("a replaced file is read at once", time.Hour, false)
	}
}

// TestReleasedRecording reads what the binary of release 16cd1461 has recorded of etcd 3.6: the revisions 2, 3 and 6 put
// /k, 4 puts /gone, and 5 deletes it. Never write these files anew.
func TestReleasedRecording(t *testing.T) {
	p := newTape(t)
	p.look.Cluster = engine.Cluster{Name: "demo", Backups: []engine.BackupPlace{{Name: "old", Directory: t.TempDir()}}}
	place := &p.look.Cluster.Backups[0]
	p.check(os.CopyFS(place.Directory, os.DirFS("../../data/backup/testdata/recording-16cd1461")))
	for _, found := range []backup.Contents{backup.ReadPlaces(t.Context(), p.look)[0], p.expectFaults("").Contents} {
		if r := backup.NewestRestorable(found.Ranges, ""); r == nil || r.FirstRevision != 2 || r.LastRevision != 6 {
			t.Errorf("got %+v, want the revisions 2 to 6", found)
		}
	}
	place.IdentityFiles = []string{"../../data/backup/testdata/format-1/backup.key"}
	for at, want := range map[string]string{"3": "/k=2 /k=3", "2027-01-01T14:45:45Z": "/k=2 /k=3 /gone=4", "latest": "/k=2 /k=3 /gone=4 /gone= /k=6"} {
		f, err := p.fetch(at)
		p.check(err)
		if got := p.readHistory(f.Path); got != want || f.Built.Verified == 0 {
			t.Errorf("at %s: got %q and %+v, want %q and a hash that matches", at, got, f.Built, want)
		}
	}
}

// readHistory returns KEY=VALUE for each change in a snapshot.
func (p *tape) readHistory(path string) string {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true})
	p.check(err)
	defer db.Close()
	var changes []string
	p.check(db.View(func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte("key")).ForEach(func(_, row []byte) error {
			var kv mvccpb.KeyValue
			err := proto.Unmarshal(row, &kv)
			changes = append(changes, fmt.Sprintf("%s=%s", kv.Key, kv.Value))
			return err
		})
	}))
	return strings.Join(changes, " ")
}
