package assemble

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/pages"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// cutPower models a disk that ignores flushes. Each block that the last commits have written, to the database or to the
// WAL, is lost with a chance of 10 to 50 %. Both files lose at least one block.
func (w *wreck) cutPower() {
	tenths := 1 + w.random.IntN(5)
	w.loseShare(mostLostCommits, tenths)
	intact, flushed := w.walEnd, w.commits[w.at-mostLostCommits].walSize
	w.walEnd, w.isWALCut = bytes.Clone(intact), true
	for bytes.Equal(w.walEnd, intact) {
		for block := flushed / pageSize * pageSize; block < len(intact); block += pageSize {
			if w.random.IntN(10) < tenths {
				clear(w.walEnd[max(block, flushed):min(block+pageSize, len(intact))])
			}
		}
	}
}

// salvageCut counts a result as exact only if it also has all writes that had reached the disk for certain.
func (w *wreck) salvageCut(t testing.TB, name string) outcome {
	o := w.salvage(t, name, w.request(t))
	o.isExact = o.isExact && o.Revision >= w.commits[w.at-mostLostCommits].revision
	if o.Revision > w.revision {
		t.Errorf("%s: the snapshot is at revision %d, but the member had reached only %d", name, o.Revision, w.revision)
	}
	if last := pages.Scan(w.database).Highest; o.HighestRevision < last {
		t.Errorf("%s: a row has revision %d, but the highest revision in the report is %d", name, last, o.HighestRevision)
	}
	t.Logf("%s: %s; highest %d of %d; %d wrong keys; %v", name, o.Verdict(), o.HighestRevision, w.revision, len(o.wrong), o.Problems)
	return o
}

// TestPowerCuts salvages 40 power cuts, and 8 more during a compaction. etcd does not start in between.
func TestPowerCuts(t *testing.T) {
	findEtcd(t, testedReleases[0])
	usual, inCompaction := damage{"power cut", false, (*wreck).cutPower}, damage{"power cut in a compaction", true, (*wreck).cutPower}
	all := tallies{}
	for i, release := range testedReleases {
		h := writeHistory(t, release, i%2 == 1)
		for n := range 12 {
			d, seed := usual, 100*i+n
			if n >= 10 {
				d = inCompaction
			}
			all.add(d.name, h.damage(d, seed).salvageCut(t, fmt.Sprintf("etcd %s, %s %d", release, d.name, seed)))
		}
	}
	t.Logf("%+v", all)
	if got := all[usual.name]; 100*min(got.exact, got.complete) < 80*got.cases {
		t.Errorf("got %+v, want at least 80 %% exact and complete", got)
	}
}

// TestTornEnds has a WAL that ends at revision 41, and a database that has lost its newest roots and the revisions
// around that one. The last write, at revision 61, has survived.
func TestTornEnds(t *testing.T) {
	writer := beginSmall(t)
	writer.putMany(30, strings.Repeat("v", 700))
	backup := writer.save()
	for i := range 29 {
		writer.putPlain(fmt.Sprintf("/%s/%d", []string{"last", "lost", "stray"}[i/10], i), fmt.Sprintf("%0700d", i))
	}
	writer.putPlain("/key/25", "newer")
	w, files := writer.stop()
	w.isWALCut = true
	wal, _, _ := bytes.Cut(readFile(t, files.WAL[0]), []byte("/lost/"))
	writeFile(t, files.WAL[0], wal)
	for _, c := range []struct {
		name       string
		change     func(*Request)
		isComplete bool
	}{
		{"pages", func(*Request) {}, true},
		{"backup", func(q *Request) { q.Bases = []Base{{Path: backup, Title: "backup"}} }, true},
		{"later writes", func(q *Request) { q.KeepLater = true }, false},
		{"no proven state", func(q *Request) { zeroPagesWith(t, q.Database, "/key/0") }, false},
	} {
		q := files
		q.Scratch = t.TempDir()
		q.Database, q.To = writeFile(t, filepath.Join(q.Scratch, "db"), readFile(t, files.Database)), filepath.Join(t.TempDir(), "salvaged.db")
		zeroPagesWith(t, q.Database, "/last/", "/lost/", dbrows.IndexEntry)
		c.change(&q)
		o := w.salvage(t, c.name, q)
		if o.Complete != c.isComplete || o.HighestRevision != 61 || (len(q.Bases) > 0 && o.BaseKind != FromSnapshot) {
			t.Errorf("%s: got %+v", c.name, o.Report)
		}
		namesLoss := o.CompleteUpTo == 41 && o.LaterRows > 0 && slices.Equal(o.Lost, []Range{{42, 61}})
		if c.isComplete && !namesLoss {
			t.Errorf("%s: got %+v, want revisions 42 to 61 as lost", c.name, o.Report)
		}
		hasBothEnds := o.Revision == 61 && !slices.Contains(o.wrong, "/key/25") && !slices.Contains(o.wrong, "/last/9")
		if !c.isComplete && !hasBothEnds {
			t.Errorf("%s: got revision %d and the wrong keys %v, want the last writes of both files", c.name, o.Revision, o.wrong)
		}
	}
}

// TestJoinByChance has a database that ends with a put, and a WAL that has the same put at another moment. The entries
// with the key /hole and those between them are lost.
func TestJoinByChance(t *testing.T) {
	for name, c := range map[string]struct{ inDatabase, onlyInWAL string }{
		"before and after a hole": {"/a /b /leader /lock", "/c /hole /leader /lock /e /f"},
		"in and after a hole":     {"/a /b /hole /leader", "/c /hole /leader /e /f"},
	} {
		writer := beginSmall(t)
		for key := range strings.FieldsSeq(c.inDatabase + " " + c.onlyInWAL) {
			writer.putPlain(key, "same")
		}
		w, q := writer.stop()
		w.isWALCut = true
		for revision := int64(2 + len(strings.Fields(c.inDatabase))); revision <= w.revision; revision++ {
			dropRow(revision)(t, q.Database)
		}
		wal, hole := readFile(t, q.WAL[0]), []byte("/hole")
		clear(wal[bytes.Index(wal, hole) : bytes.LastIndex(wal, hole)+len(hole)])
		writeFile(t, q.WAL[0], wal)
		o := w.salvage(t, name, q) // it fails for a wrong result that is called complete
		t.Logf("%s: %s", name, o.Verdict())
	}
}

func zeroPagesWith(t testing.TB, path string, texts ...string) {
	image := readFile(t, path)
	for page := range slices.Chunk(image, pageSize) {
		if slices.ContainsFunc(texts, func(text string) bool { return bytes.Contains(page, []byte(text)) }) {
			clear(page)
		}
	}
	writeFile(t, path, image)
}
