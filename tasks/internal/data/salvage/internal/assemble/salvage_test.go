package assemble

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/pages"
)

// TestSalvage has a sample of the damages of BenchmarkDamages, and one case for each kind of base.
func TestSalvage(t *testing.T) {
	for i, release := range testedReleases {
		t.Run(release, func(t *testing.T) {
			h := writeHistory(t, release, i%2 == 0)
			for seed, d := range damages {
				w := h.damage(d, seed)
				o := w.salvage(t, d.name, w.request(t))
				t.Logf("%s: %s, %d wrong; %v", d.name, o.Verdict(), len(o.wrong), o.Problems)
				if seed == 0 && !o.isExact {
					t.Errorf("%s: %v", d.name, o.Problems)
				}
			}
			checkBases(t, h)
			checkPartial(t, h)
			checkBrokenWAL(t, h)
		})
	}
}

func checkBases(t *testing.T, h *history) {
	for _, c := range []struct {
		name, kind string
		change     func(*Request)
	}{
		{"sound data, and the built-in etcd", FromDatabase, func(q *Request) { q.Etcd = "" }},
		{"outdated database", FromDatabase, func(q *Request) { q.Database = h.backup }},
		{"no meta pages", FromDatabase, func(q *Request) { zero(t, q.Database, 0, 2*pageSize) }},
		{"backups", FromSnapshot, func(q *Request) {
			q.Database, q.Bases = "", []Base{{Path: h.oldBackup, Title: "old"}, {Path: h.backup, Title: "new"}}
		}},
		{"whole WAL", FromWAL, func(q *Request) { q.Database, q.WAL = "", slices.Insert(q.WAL, 0, h.wal[0]) }},
		{"damage in an old part of the WAL", FromDatabase, func(q *Request) { zero(t, q.WAL[1], pageSize, pageSize) }},
	} {
		w := h.crashAt(len(h.commits) - 1)
		q := w.request(t)
		c.change(&q)
		o := w.salvage(t, c.name, q)
		if !o.Complete || o.BaseKind != c.kind || o.CompleteUpTo != w.revision {
			t.Errorf("%s: got %+v", c.name, o.Report)
		}
	}
}

func checkBrokenWAL(t *testing.T, h *history) {
	w := h.crashAt(len(h.commits) - 1)
	w.isWALCut = true
	q := w.request(t)
	q.Database, q.Bases = "", []Base{{Path: h.backup, Title: "backup"}}
	zero(t, q.WAL[1], int64(w.commits[1].walSize), pageSize)
	o := w.salvage(t, "broken WAL", q)
	endsAtHole := o.CompleteUpTo == w.commits[1].revision && o.HighestRevision >= w.revision
	notes := fmt.Sprint(o.Notes)
	if !endsAtHole || !strings.Contains(notes, "the WAL is broken") || strings.Contains(notes, "was not used") {
		t.Errorf("broken WAL: got %+v, want the state at revision %d", o.Report, w.commits[1].revision)
	}
}

func zero(t testing.TB, path string, at int64, size int) {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	must(t, err)
	_, err = f.WriteAt(make([]byte, size), at)
	must(t, err)
	must(t, f.Close())
}

func checkPartial(t *testing.T, h *history) {
	w := h.crashAt(len(h.commits) - 1)
	file := pages.Scan(w.database)
	leaves := file.Roots[0].Top.Walk().Leaves
	state := h.stateAt(w.revision)
	rows := slices.Collect(file.Rows(leaves...))
	oldRow := rows[20]
	large := rows[slices.IndexFunc(rows, func(r pages.Row) bool {
		return len(r.Value) > 2*pageSize && state[string(r.Key)].revision == r.Revision
	})]
	for _, c := range []struct {
		name   string
		change func(*Request)
		lost   int64 // a revision that the report has to name
		says   string
	}{
		{"lost old page", func(q *Request) {
			writeFile(t, q.Database, bytes.ReplaceAll(w.database, oldRow.Entry, make([]byte, len(oldRow.Entry))))
		}, oldRow.Revision, "has lost pages"},
		{"zeros in an old value", func(q *Request) {
			writeFile(t, q.Database, bytes.ReplaceAll(w.database, large.Value[:2000], make([]byte, 2000)))
		}, 0, string(large.Key) + " " + isGarbled},
		{"database older than the WAL", func(q *Request) { q.Database = h.oldBackup }, w.revision, isMissing},
		{"no WAL", func(q *Request) { q.WAL = nil }, 0, "the WAL is missing"},
	} {
		q := w.request(t)
		c.change(&q)
		o := w.salvage(t, c.name, q)
		namesLoss := c.lost == 0 || slices.ContainsFunc(o.Lost, func(r Range) bool { return r.First <= c.lost && c.lost <= r.Last })
		if o.Complete || !namesLoss || !strings.Contains(fmt.Sprint(o.Problems, o.Doubtful), c.says) {
			t.Errorf("%s: got %s, %v, lost %v; want a partial result with %q and revision %d", c.name, o.Verdict(), o.Problems, o.Lost, c.says, c.lost)
		}
	}
	q := w.request(t)
	q.Database, q.Bases = "", []Base{{Path: h.oldBackup, Title: "the backup"}}
	_, err := Run(t.Context(), "", q)
	if !strings.Contains(fmt.Sprint(err), "the backup was not used as the base: it ends at index") {
		t.Errorf("with only an old backup: got %v", err)
	}
}
