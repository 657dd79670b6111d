package segment

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
)

var (
	testChain = Chain{ClusterID: "c1", ID: "0123abcd", Cause: Started}
	noon      = time.Date(2026, 12, 24, 12, 0, 0, 0, time.UTC)
)

func hour(n int64) time.Time { return noon.Add(time.Duration(n) * time.Hour) }

// part returns the name of a part. Part n covers hour n-1 to n.
func part(n, after, last int64) Name {
	return Name{Chain: testChain, FirstPart: n, LastPart: n, Span: Span{after, last, hour(n - 1), hour(n)}}
}

func base(revision, taken int64) Base {
	return Base{Name: fmt.Sprint(revision, "@", taken), ClusterID: "c1", Revision: revision, Taken: hour(taken).Add(-time.Minute)}
}

func TestName(t *testing.T) {
	const want = "c1_0123abcd-start_0000000002-0000000002_10-20_20261224T130000.000Z-20261224T140000.000Z.seg"
	if got, ok := ParseName(want); !ok || got != part(2, 10, 20) {
		t.Errorf("got %v, %t; want %s", got, ok, want)
	}
	for _, other := range []string{want + ".part", strings.Replace(want, "10-20", "30-20", 1), strings.Replace(want, "1224T13", "1324T13", 1)} {
		if _, ok := ParseName(other); ok {
			t.Errorf("%s is taken for a segment", other)
		}
	}
}

func TestEveryDamageIsFound(t *testing.T) {
	key, _ := age.GenerateX25519Identity() //lint:ignore SA1019 the keys that users have
	var file []byte
	w := NewWriter()
	for _, n := range []Name{part(1, 1, 2), part(2, 2, 2)} {
		if n.Last > n.After {
			w.Add(AppendRecord(AppendNumbers(nil, RevisionKind, Revision{Number: 2}), DeletionKind, []byte("secret")))
		}
		sealed, err := Seal(Header{Chain: n.Chain, Number: n.FirstPart, Span: n.Span}, w.Finish(), []age.Recipient{key.Recipient()})
		if err != nil {
			t.Fatal(err)
		}
		file = append(file, sealed...)
	}
	name := part(1, 1, 2).Extend(part(2, 2, 2))
	read := func(n Name, file []byte) (kinds string, err error) {
		var compressed []byte
		for p, err := range ReadParts(n, bytes.NewReader(file)) {
			if err != nil {
				return "", err
			}
			plain, err := p.Decrypt([]age.Identity{key})
			if err != nil {
				return "", err
			}
			compressed = append(compressed, plain...)
		}
		for r, err := range ReadRecords(bytes.NewReader(compressed)) {
			if err != nil {
				return "", err
			}
			kinds += string(rune(r.Kind))
		}
		return kinds, nil
	}
	if got, err := read(name, file); got != "RD" || err != nil || bytes.Contains(file, []byte("secret")) {
		t.Fatalf("got %q, %v; want a revision and a deletion, encrypted", got, err)
	}
	for i := range file {
		altered := bytes.Clone(file)
		altered[i] ^= 1
		for _, bad := range [][]byte{file[:i], altered} {
			if _, err := read(name, bad); !errors.Is(err, ErrDamaged) {
				t.Fatalf("damage at byte %d of %d: got %v", i, len(bad), err)
			}
		}
	}
	for _, renamed := range []Name{name.Extend(part(2, 2, 3)), part(2, 2, 2)} {
		if _, err := read(renamed, file); !errors.Is(err, ErrDamaged) {
			t.Errorf("as %s: got %v", renamed, err)
		}
	}
}

func TestListRanges(t *testing.T) {
	a, b, idle, c := part(1, 0, 10), part(2, 10, 20), part(3, 20, 20), part(4, 20, 30)
	jumped := c
	jumped.From = hour(0)
	// A range is wanted as AFTER-LAST, its number of segments, the revisions of its bases, and those of its jumps.
	for name, c := range map[string]struct {
		names []Name
		bases []Base
		want  string
	}{
		"whole":                  {[]Name{c, a, idle, b}, []Base{base(25, 4), base(5, 1)}, "0-30 4 [5 25] []"},
		"a hole":                 {[]Name{a, idle, c}, []Base{base(5, 1), base(15, 2)}, "0-10 1 [5] []; 20-30 2 [] []"},
		"without an idle part":   {[]Name{a, b, c}, nil, "0-30 3 [] []"},
		"during a merge":         {[]Name{a, b, a.Extend(idle), c}, nil, "0-30 2 [] []"},
		"a jump":                 {[]Name{a, b, idle, jumped}, nil, "0-30 4 [] [20]"},
		"of an earlier history":  {[]Name{a, b}, []Base{base(5, 0)}, "0-20 2 [] []"},
		"of a later history":     {[]Name{a, b}, []Base{base(5, 3)}, "0-20 2 [] []"},
		"of another cluster":     {[]Name{a}, []Base{{ClusterID: "c2", Revision: 5, Taken: hour(1)}}, "0-10 1 [] []"},
		"a backup that is ahead": {[]Name{a}, []Base{base(11, 1)}, "0-10 1 [] []"},
	} {
		var got []string
		for _, r := range ListRanges(c.names, c.bases) {
			var bases, jumps []int64
			for _, b := range r.Bases {
				bases = append(bases, b.Revision)
			}
			for _, j := range r.Jumps {
				jumps = append(jumps, j.Revision)
			}
			got = append(got, fmt.Sprintf("%d-%d %d %v %v", r.After, r.Last, len(r.Segments), bases, jumps))
		}
		if got := strings.Join(got, "; "); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestListExpired(t *testing.T) {
	busy := []Name{part(1, 0, 10), part(2, 10, 20), part(3, 20, 30), part(4, 30, 40), part(5, 40, 50), part(6, 50, 60)}
	idle := []Name{part(1, 5, 5), part(2, 5, 5), part(3, 5, 5)}
	first, second, third := base(5, 1), base(25, 3), base(55, 6)
	other := func(taken int64) Base { return Base{Name: "other", ClusterID: "c2", Taken: hour(taken)} }
	for name, c := range map[string]struct {
		names         []Name
		kept, removed []Base
		want          []int64
	}{
		"none":                      {busy, []Base{first, second, third}, nil, nil},
		"the oldest":                {busy, []Base{second, third}, []Base{first}, []int64{1, 2}},
		"one in the middle":         {busy, []Base{first, third}, []Base{second}, []int64{4, 5}},
		"the newest":                {busy, []Base{first}, []Base{second, third}, nil},
		"all of an old chain":       {busy, []Base{other(7)}, []Base{first, third}, []int64{1, 2, 3, 4, 5, 6}},
		"removed by another":        {busy, []Base{second}, nil, []int64{1, 2}},
		"while its backup is taken": {busy, []Base{other(7)}, nil, nil},
		"never with a backup":       {busy, []Base{other(27)}, nil, []int64{1, 2}},
		"idle since its backup":     {idle[:2], []Base{{Name: "new", ClusterID: "c1", Revision: 5, Taken: hour(2).Add(time.Second)}}, nil, []int64{1}},
		"idle":                      {idle, []Base{base(5, 3)}, []Base{first}, []int64{1, 2}},
	} {
		var got []int64
		for _, n := range ListExpired(c.names, c.kept, c.removed) {
			got = append(got, n.FirstPart)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got the parts %v, want %v", name, got, c.want)
		}
	}
}

func TestClaimedSizeOfRecordTakesNoMemory(t *testing.T) {
	w := NewWriter()
	w.Add(binary.BigEndian.AppendUint32([]byte{byte(PutKind)}, largestRecord))
	compressed := w.Finish()
	var before, after runtime.MemStats
	var last error
	runtime.ReadMemStats(&before)
	for _, err := range ReadRecords(bytes.NewReader(compressed)) {
		last = err
	}
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; last == nil || allocated > largestRecord/16 {
		t.Errorf("got the error %v after allocating %d bytes, want an incomplete record and a few MB", last, allocated)
	}
}

func TestRecordReusesItsBody(t *testing.T) {
	body := bytes.Repeat([]byte("seven b"), 1<<20)
	encoded := append(binary.BigEndian.AppendUint32([]byte{byte(PutKind)}, uint32(len(body))), body...)
	var r Record
	var in bytes.Reader
	allocations := testing.AllocsPerRun(10, func() {
		in.Reset(encoded)
		if err := r.read(&in); err != nil || !bytes.Equal(r.Body, body) {
			t.Fatalf("got %d bytes and the error %v, want the %d that were written", len(r.Body), err, len(body))
		}
	})
	if allocations > 1 {
		t.Errorf("got %v allocations for a record, want only that of its head", allocations)
	}
}

func FuzzReadParts(f *testing.F) {
	name := part(1, 1, 2)
	w := NewWriter()
	w.Add(AppendNumbers(nil, RevisionKind, Revision{Number: 2}))
	compressed := w.Finish()
	sealed, _ := Seal(Header{Chain: name.Chain, Number: 1, Span: name.Span}, compressed, nil)
	f.Add(sealed)
	f.Add(compressed)
	f.Fuzz(func(t *testing.T, file []byte) {
		for p, err := range ReadParts(name, bytes.NewReader(file)) {
			if err == nil && p.Name().String() != name.String() {
				t.Errorf("got %s, want %s", p.Name(), name)
			}
		}
		for range ReadRecords(bytes.NewReader(file)) {
		}
	})
}
