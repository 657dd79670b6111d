package keyset

import (
	"strings"
	"testing"
)

func TestChooseDeletion(t *testing.T) {
	// Each word is a revision, from 1, and each letter a key: + writes, ~ writes with a lease, - deletes.
	pause := strings.Repeat(" +z", seriesGap)
	for _, c := range []struct {
		name, changes string
		first, keys   int
	}{
		{"none", "+ab +a", 0, 0},
		{"the largest", "+abcdef -a -bcd -ef", 3, 3},
		{"the newest of equal ones", "+abcd -ab -cd", 3, 2},
		{"leases do not count", "+a ~bcd -a -bcd", 3, 1},
		{"a key that got a lease", "+a ~a -a", 0, 0},
		{"a series, beside other keys", "+abc -a +x -x -b +y -c", 2, 3},
		{"a later value is not in a series", "+abc -a +b -b -c", 2, 2},
		{"a pause ends a series", "+abc -a" + pause + " -b -c", 3 + seriesGap, 2},
		{"a second run takes the same", "+abcdef -a -bcd -ef +bcd", 3, 3},
		{"another accident after a restore", "+abcd -abc +abc -cd", 4, 2},
		{"a restore that was begun", "+abcde -abc +a -de", 2, 3},
		{"newer values were deleted too", "+abcd -abcd +abc +a -abc", 5, 3},
		{"a key that is replaced", "+abc -ab -c +c", 2, 2},
	} {
		var h History
		for i, word := range strings.Fields(c.changes) {
			for _, letter := range []byte(word[1:]) {
				if word[0] == '-' {
					h.Delete([]byte{letter}, int64(i+1))
				} else {
					h.Put(Key{Name: []byte{letter}, Modified: int64(i + 1), Leased: word[0] == '~'})
				}
			}
		}
		if got := ChooseDeletion(h.ListDeletions(0)); got.First != int64(c.first) || got.Keys != c.keys {
			t.Errorf("%s: got %+v, want %d keys at revision %d", c.name, got, c.keys, c.first)
		}
	}
}
