package keys

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"iter"

	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// How a key of the cluster compares with the source.
const (
	missing   = "missing"
	differing = "differing"
	same      = "same"
	added     = "new"
	leased    = "leased" // in the source, or in the cluster with another value
)

// entry is one key of a comparison.
type entry struct {
	Name       []byte
	State      string
	Wanted     bool   // it is to be written
	Value      []byte // of the source, if it is Wanted
	Then, Seen int64  // the revision of its last write in the source and in the cluster; zero where it is not
	Created    int64  // the revision that created it in the source
}

// compareKeys yields an entry for each key of two sorted sequences. untouched is that of the source.
func compareKeys(source, cluster iter.Seq2[keyset.Key, error], overwrite bool, untouched int64) iter.Seq2[entry, error] {
	return func(yield func(entry, error) bool) {
		for pair, err := range keyset.Join(source, cluster) {
			then, now := pair.Left, pair.Right
			e := entry{Name: now.Name, State: added}
			switch {
			case then.Name != nil:
				e = compareKey(then, now, overwrite)
			case untouched > 0 && now.Created <= untouched:
				e.State = same
			}
			if !yield(e, err) {
				return
			}
		}
	}
}

// compareKey compares a key of the source with that of the cluster, which is zero if it is missing.
func compareKey(then, now keyset.Key, overwrite bool) entry {
	e := entry{Name: then.Name, Then: then.Modified, Seen: now.Modified, Created: then.Created}
	switch {
	case then.Leased:
		e.State = leased
	case now.Name == nil:
		e.State, e.Wanted = missing, true
	case bytes.Equal(then.Value, now.Value):
		e.State = same
	case now.Leased:
		e.State = leased
	default:
		e.State, e.Wanted = differing, overwrite
	}
	if e.Wanted {
		e.Value = then.Value
	}
	return e
}

// tally is a comparison without its values.
type tally struct {
	names      map[string][]string       // as keyset.Show has them, by state
	folders    map[string]map[string]int // the number of keys by folder and state
	wanted     int
	kubernetes map[encryption]int // the number of wanted keys that are objects of Kubernetes
	digest     []byte             // of the wanted keys and their revisions. That of a value would let one guess it.
}

func tallyEntries(entries iter.Seq2[entry, error], prefix []byte) (tally, error) {
	t := tally{names: map[string][]string{}, folders: map[string]map[string]int{}, kubernetes: map[encryption]int{}}
	digest := sha256.New()
	for e, err := range entries {
		if err != nil {
			return t, err
		}
		folder := string(findFolder(e.Name, prefix))
		if t.folders[folder] == nil {
			t.folders[folder] = map[string]int{}
		}
		t.folders[folder][e.State]++
		t.names[e.State] = append(t.names[e.State], keyset.Show(e.Name))
		if e.Wanted {
			t.wanted++
			if keyset.IsOfKubernetes(e.Name, e.Value) {
				t.kubernetes[findEncryption(e.Name, e.Value)]++
			}
			fmt.Fprintf(digest, "%x %d %d\n", e.Name, e.Then, e.Seen)
		}
	}
	t.digest = digest.Sum(nil)
	return t, nil
}

// findFolder returns the key up to the end of the first folder below the prefix, or else the prefix.
func findFolder(key, prefix []byte) []byte {
	_, rest, found := bytes.Cut(bytes.TrimLeft(key[len(prefix):], "/"), []byte("/"))
	if !found {
		return prefix
	}
	return key[:len(key)-len(rest)]
}
