package keyset

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
)

// measureRows returns the Top of one row for each word: NAME=SIZE writes a key, and NAME alone deletes it.
func measureRows(t *testing.T, words string, limit int) Top {
	t.Helper()
	versions := map[string]int64{}
	var rows []Row
	for i, word := range strings.Fields(words) {
		name, size, isWrite := strings.Cut(word, "=")
		r := Row{Name: []byte(name), Revision: int64(i + 2), Deleted: !isWrite}
		versions[name]++
		if isWrite {
			_, _ = fmt.Sscan(size, &r.Size) // the test has written a number
		} else {
			versions[name] = 0
		}
		r.Version = versions[name]
		rows = append(rows, r)
	}
	top, err := makeSortedHistory(t, rows).Measure(t.Context(), limit)
	if err != nil {
		t.Fatal(err)
	}
	return top
}

func formatUsages(all ...Usage) string {
	var texts []string
	for _, u := range all {
		texts = append(texts, fmt.Sprintf("%s %dk %d/%d +%d -%d", u.Name, u.Keys, u.Size, u.TotalSize, u.Writes, u.Deletions))
	}
	return strings.Join(texts, ", ")
}

func TestMeasure(t *testing.T) {
	for _, c := range []struct {
		name, rows                   string
		prefixes, largest, rewritten string
	}{
		{name: "nothing"},
		{name: "no slash", rows: "a=1 b=9", largest: "b 1k 10/10 +1 -0, a 1k 2/2 +1 -0"},
		{
			name: "a shared prefix is not the only answer", rows: "/r/a/x/1=2 /r/a/x/2=2 /r/b/1=94",
			prefixes: "/r/ 3k 120/120 +3 -0, /r/b/ 1k 100/100 +1 -0, /r/a/x/ 2k 20/20 +2 -0",
			largest:  "/r/b/1 1k 100/100 +1 -0, /r/a/x/1 1k 10/10 +1 -0, /r/a/x/2 1k 10/10 +1 -0",
		},
		{
			name: "old revisions count", rows: "a/1=97 a/1=97 a/1=7 b/1=47",
			prefixes:  "a/ 1k 10/210 +3 -0, b/ 1k 50/50 +1 -0",
			largest:   "a/1 1k 10/210 +3 -0, b/1 1k 50/50 +1 -0",
			rewritten: "a/1 1k 10/210 +3 -0",
		},
		{
			name: "keys that come and go", rows: "j/1=7 j/1 j/2=7 j/2 l=9 l l=9 l l=9",
			prefixes:  "j/ 0k 0/26 +2 -2",
			largest:   "l 1k 10/32 +3 -2, j/1 0k 0/13 +1 -1, j/2 0k 0/13 +1 -1",
			rewritten: "l 1k 10/32 +3 -2",
		},
		{
			name: "a key that is also a prefix", rows: "a=1 a/=1 a/b=1",
			prefixes: "a/ 2k 7/7 +2 -0",
			largest:  "a/b 1k 4/4 +1 -0, a/ 1k 3/3 +1 -0, a 1k 2/2 +1 -0",
		},
	} {
		top := measureRows(t, c.rows, 0)
		got := []string{formatUsages(top.Prefixes...), formatUsages(top.Largest...), formatUsages(top.Rewritten...)}
		if want := []string{c.prefixes, c.largest, c.rewritten}; !reflect.DeepEqual(got, want) {
			t.Errorf("%s:\n got %q\nwant %q", c.name, got, want)
		}
	}
}

// After a compaction, only its version tells that a key is rewritten.
func TestMeasureAfterCompaction(t *testing.T) {
	h := makeSortedHistory(t, []Row{
		{[]byte("calm"), Facts{Revision: 2, Version: 1}},
		{[]byte("busy"), Facts{Revision: 70, Version: 9}},
		{[]byte("busier"), Facts{Revision: 71, Version: 60}},
	})
	top, err := h.Measure(t.Context(), 5)
	if got, want := formatUsages(top.Rewritten...), "busier 1k 6/6 +1 -0, busy 1k 4/4 +1 -0"; err != nil || got != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

func TestMeasureWithLimit(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var rows strings.Builder
	for range 3000 {
		fmt.Fprintf(&rows, "/%d/%d/%d=%d ", random.IntN(7), random.IntN(20), random.IntN(9), random.IntN(50))
	}
	all := measureRows(t, rows.String(), 0)
	for _, limit := range []int{1, 2, 10, 100} {
		want := Top{all.All, all.Prefixes[:limit], all.Largest[:limit], all.Rewritten[:limit]}
		if got := measureRows(t, rows.String(), limit); !reflect.DeepEqual(got, want) {
			t.Errorf("with a limit of %d:\n got %v\nwant %v", limit, got, want)
		}
	}
}

func TestRankingIsBounded(t *testing.T) {
	r := ranking{limit: 10, compare: compareSizes}
	for size := range int64(1000) {
		r.offer(Usage{TotalSize: size})
		if len(r.entries) > 2*r.limit {
			t.Fatalf("got %d entries, want at most %d", len(r.entries), 2*r.limit)
		}
	}
}
