package assemble

import (
	"fmt"
	"hash/crc32"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/entries"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/pages"
)

// tally counts the outcomes of one kind of damage.
type tally struct{ cases, exact, complete int }

type tallies map[string]tally

func (all tallies) add(name string, o outcome) {
	t := all[name]
	t.cases++
	if o.isExact {
		t.exact++
	}
	if o.Complete {
		t.complete++
	}
	all[name] = t
}

// BenchmarkDamages salvages one seeded damage in each iteration, and prints the rates. It fails if "complete" is false.
func BenchmarkDamages(b *testing.B) {
	for i, release := range testedReleases {
		b.Run(release, func(b *testing.B) {
			h, all := writeHistory(b, release, i%2 == 1), tallies{}
			bbolt := filepath.Join(b.TempDir(), "bbolt")
			must(b, exec.Command("go", "build", "-o", bbolt, "go.etcd.io/bbolt/cmd/bbolt").Run())
			for seed := 0; b.Loop(); seed++ {
				kind, round := seed%len(damages), seed/len(damages)
				d, name := damages[kind], fmt.Sprint("seed ", seed)
				w := h.damage(d, seed)
				q := w.request(b)
				if round%4 == 3 {
					q.Etcd = ""
				}
				o := w.salvage(b, name, q)
				all.add(d.name, o)
				if kind < 3 && !o.Complete {
					fmt.Println(release, name, d.name, len(o.wrong), "wrong:", o.Problems, o.Lost)
				}
				if kind > 1 {
					continue
				}
				if round < 4 {
					all.add(d.name+", sample: salvage", o)
					all.add(d.name+", sample: revert-meta-page", revertMetaPage(b, bbolt, *w))
				}
				after, walBefore := ", after a failed start", w.walEnd
				hasServed := w.start(b)
				if hasServed {
					after = ", after etcd has served"
				}
				o = w.salvage(b, name+after, w.request(b))
				all.add(d.name+after, o)
				if !o.Complete {
					fmt.Println(release, name+after, len(o.wrong), "wrong:", o.Problems, o.Lost)
				}
				if hasServed {
					after += " and the WAL has lost that start"
					w.walEnd = walBefore
					all.add(d.name+after, w.salvage(b, name+after, w.request(b)))
				}
			}
			for _, name := range slices.Sorted(maps.Keys(all)) {
				fmt.Printf("%s %-55s %s\n", release, name, strings.Trim(fmt.Sprintf("%+v", all[name]), "{}"))
			}
		})
	}
}

// revertMetaPage is the usual advice. Its outcome counts as complete if etcd then starts.
func revertMetaPage(t testing.TB, bbolt string, w wreck) (o outcome) {
	q := w.request(t)
	if exec.Command(bbolt, "surgery", "revert-meta-page", q.Database, "--output", q.To).Run() != nil {
		return o
	}
	w.database = readFile(t, q.To)
	o.Complete = w.start(t)
	if o.Complete {
		o.isExact = maps.Equal(readContent(t, writeFile(t, q.To, w.database)).keys, w.stateAt(w.revision))
	}
	return o
}

// BenchmarkBases compares only the chosen base with the writer's log. Without a replay, it gets through many more
// damages, and shows that a wrong base is refused even where no later row would contradict it.
func BenchmarkBases(b *testing.B) {
	const perCommit = 10 // damages, for one reading of the WAL
	for i, release := range testedReleases {
		b.Run(release, func(b *testing.B) {
			h, all := writeHistory(b, release, i%2 == 0), map[string]int{}
			kinds := slices.DeleteFunc(slices.Clone(damages), func(d damage) bool { return strings.Contains(d.name, "WAL") })
			older := entries.File{Name: filepath.Base(h.wal[1]), Content: readFile(b, h.wal[1])}
			for seed := 0; b.Loop(); seed++ {
				d := kinds[seed%len(kinds)]
				w := h.damage(d, seed)
				wal := entries.Read([]entries.File{older, {Name: filepath.Base(h.wal[2]), Content: w.walEnd}})
				for range perCommit {
					w.database = slices.Concat(w.pages...)
					d.apply(w)
					j := &job{Scratch: h.dir, file: pages.Scan(w.database), wal: wal}
					all[d.name+": "+judgeBase(b, h, j)]++
				}
			}
			for _, name := range slices.Sorted(maps.Keys(all)) {
				fmt.Printf("%s %5d %s\n", release, all[name], name)
			}
		})
	}
}

func judgeBase(t testing.TB, h *history, j *job) string {
	for b := range j.listBases(j.wal.Spans[0]) {
		got := map[string]written{}
		for r := range b.rows {
			got[string(r.Key)] = written{r.Revision, r.Version, r.Lease, crc32.ChecksumIEEE(r.Value)}
			if r.Deleted {
				delete(got, string(r.Key))
			}
		}
		want := h.stateAt(b.revision)
		if wrong := listDifferences(got, want); len(wrong) > 0 {
			key := wrong[0]
			t.Errorf("a base up to revision %d has %s as %+v, want %+v", b.revision, key, got[key], want[key])
			return "wrong"
		}
		return "exact"
	}
	if len(j.listTops(j.wal.Spans[0])) == 0 {
		return "no tree"
	}
	return fmt.Sprint("refused ", j.problems)
}
