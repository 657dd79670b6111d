package assemble

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const middleOfLarge = "the middle of the value"

// putLarge writes a value that spans several pages.
func putLarge(w *writer) {
	w.putPlain("/large", strings.Repeat("a", 6000)+middleOfLarge+strings.Repeat("z", 6000))
}

// garbleLarge changes that value in a page without a header.
func garbleLarge(t *testing.T, database string) {
	writeFile(t, database, bytes.ReplaceAll(readFile(t, database), []byte(middleOfLarge), []byte(strings.ToUpper(middleOfLarge))))
}

func doubtsLarge(doubtful []DoubtfulKey) bool {
	return slices.ContainsFunc(doubtful, func(d DoubtfulKey) bool { return d.Key == "/large" })
}

// compactEarly removes no row that a replay needs.
func compactEarly(w *writer) {
	w.must(w.root.Compact(w.t.Context(), 3, clientv3.WithCompactPhysical()))
}

// A compaction moves old values to other pages. If the disk loses the middle of such a value, the tree stays intact.
func TestValueMovedByCompaction(t *testing.T) {
	for _, c := range []struct {
		laterWrites int
		isGarbled   bool
		isComplete  bool
	}{
		{10, true, false},
		{unsettledWrites + 1, false, true},
	} {
		writer := beginSmall(t)
		putLarge(writer)
		writer.putMany(30, "before")
		writer.must(writer.root.Compact(t.Context(), writer.now.revision, clientv3.WithCompactPhysical()))
		writer.putMany(c.laterWrites, "after")
		w, q := writer.stop()
		writeFile(t, q.WAL[0], bytes.Replace(readFile(t, q.WAL[0]), []byte("/large"), []byte("purged"), 1))
		if c.isGarbled {
			garbleLarge(t, q.Database)
		}
		o := w.salvage(t, "moved value", q)
		namesKey := strings.Contains(fmt.Sprint(o.Doubtful), "/large "+isGarbled)
		if o.Complete != c.isComplete || namesKey == c.isComplete {
			t.Errorf("%d writes after the compaction: got %s; %v", c.laterWrites, o.Verdict(), o.Doubtful)
		}
	}
}

// A backup and the WAL confirm only the values that were written before the WAL's end.
func TestGarbledValueInDatabaseAhead(t *testing.T) {
	type steps = []func(*writer)
	put := func(w *writer) { w.putPlain("/key/1", "later") }
	for name, c := range map[string]aheadCase{
		"in the lost end":                  {later: steps{putLarge, put}},
		"in the lost end, with a backup":   {later: steps{putLarge, put, compactEarly}, hasBackup: true},
		"after a logged compaction":        {before: steps{put, put, compactEarly}, later: steps{putLarge, put}, hasBackup: true},
		"an old value that the backup has": {before: steps{putLarge, put, compactEarly}, later: steps{put}, hole: "/large", hasBackup: true},
	} {
		w, q := c.write(t)
		garbleLarge(t, q.Database)
		if o := w.salvage(t, name, q); o.Complete || !doubtsLarge(o.Doubtful) {
			t.Errorf("%s: got %s; %v", name, o.Verdict(), o.Doubtful)
		}
	}
}

// A compaction that the WAL has lost counts also if the database has lost its last rows, and is then not ahead of the WAL.
func TestLostCompactionInDamagedDatabase(t *testing.T) {
	for name, damage := range map[string]func(database string){
		"a lost leaf": func(database string) { zeroPagesWith(t, database, "/after/9") },
		"lost meta pages": func(database string) {
			image := readFile(t, database)
			clear(image[:2*pageSize])
			writeFile(t, database, image)
		},
	} {
		writer := beginSmall(t)
		putLarge(writer)
		for i := range 40 {
			writer.putPlain(fmt.Sprint("/before/", i), fmt.Sprintf("%0700d", i))
		}
		writer.putPlain("/cut", "x")
		writer.must(writer.root.Compact(t.Context(), 10, clientv3.WithCompactPhysical()))
		for i := range 10 {
			writer.putPlain(fmt.Sprint("/after/", i), fmt.Sprintf("%0700d", i))
		}
		writer.save()
		w, q := writer.stop()
		w.isWALCut = true
		wal, _, _ := bytes.Cut(readFile(t, q.WAL[0]), []byte("/cut"))
		writeFile(t, q.WAL[0], bytes.Replace(wal, []byte("/large"), []byte("purged"), 1))
		garbleLarge(t, q.Database)
		damage(q.Database)
		if o := w.salvage(t, name, q); o.Complete || !doubtsLarge(o.Doubtful) {
			t.Errorf("%s: got %s; %v", name, o.Verdict(), o.Doubtful)
		}
	}
}

// A torn end of the WAL is usual after a power cut, and says nothing against a compaction that is older than the WAL.
func TestCompactionBeforeTheWAL(t *testing.T) {
	writer := beginSmall(t)
	putLarge(writer)
	writer.putMany(5, "before")
	compactEarly(writer)
	neverHolds := clientv3.Compare(clientv3.Value("/missing"), "=", strings.Repeat("p", 1<<20))
	for range 66 { // a WAL file has 64 MB
		writer.must(writer.root.Txn(t.Context()).If(neverHolds).Then(clientv3.OpPut("/missing", "")).Commit())
	}
	for i := range 200 {
		writer.putPlain(fmt.Sprint("/after/", i), fmt.Sprint("value ", i))
	}
	writer.save()
	w, q := writer.stopWithWholeWAL()
	w.isWALCut = true
	q.WAL = q.WAL[1:]
	wal := readFile(t, q.WAL[0])
	end := (len(bytes.TrimRight(wal, "\x00")) + 7) &^ 7 // records are aligned to 8 bytes
	copy(wal[end:], "\x40\x00\x00\x00\x00\x00\x00\x00half of a record")
	writeFile(t, q.WAL[0], wal)
	if o := w.salvage(t, "torn end", q); !o.Complete {
		t.Errorf("got %s; %v", o.Verdict(), o.Problems)
	}
}
