package keys

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"iter"

	"github.com/etcdplay/etcdplay/tasks/internal/keyset"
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
	Returned   bool   // it was deleted, and created again with the same value
}

// compareKeys yields an entry for each key of two sorted sequences.
func compareKeys(source, cluster iter.Seq2[keyset.Key, error], overwrite bool) iter.Seq2[entry, error] {
	return keyset.Stream(func(yield func(entry) bool) error {
		nextThen, stopThen := iter.Pull2(source)
		defer stopThen()
		nextNow, stopNow := iter.Pull2(cluster)
		defer stopNow()
		var then, now keyset.Key // without a name: used up, or at the end
		for {
			var err error
			if then.Name == nil {
				then, err, _ = nextThen()
			}
			if now.Name == nil && err == nil {
				now, err, _ = nextNow()
			}
			var e entry
			switch none, order := (keyset.Key{}), bytes.Compare(then.Name, now.Name); {
			case err != nil, then.Name == nil && now.Name == nil:
				return err
			case order == 0:
				e, then, now = compareKey(then, now, overwrite), none, none
			case now.Name == nil, then.Name != nil && order < 0:
				e, then = compareKey(then, none, overwrite), none
			default:
				e, now = entry{Name: now.Name, State: added}, none
			}
			if !yield(e) {
				return nil
			}
		}
	})
}

// compareKey compares a key of the source with that of the cluster, which is zero if it is missing.
func compareKey(then, now keyset.Key, overwrite bool) entry {
	e := entry{Name: then.Name, Then: then.Modified, Seen: now.Modified}
	switch {
	case then.Leased:
		e.State = leased
	case now.Name == nil:
		e.State, e.Wanted = missing, true
	case bytes.Equal(then.Value, now.Value):
		e.State, e.Returned = same, now.Created != then.Created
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

// readWanted yields the keys whose values a comparison has kept.
func readWanted(file string) iter.Seq2[keyset.Key, error] {
	return func(yield func(keyset.Key, error) bool) {
		for e, err := range keyset.Read[entry](file) {
			if (e.Wanted || err != nil) && !yield(keyset.Key{Name: e.Name, Value: e.Value, Modified: e.Then}, err) {
				return
			}
		}
	}
}

// tally is a comparison without its values.
type tally struct {
	names      map[string][]string       // as showKey has them, by state
	folders    map[string]map[string]int // the number of keys by folder and state
	wanted     int
	returned   int
	kubernetes bool   // a wanted key is an object of Kubernetes
	digest     []byte // of the wanted keys and their revisions. That of a value would let one guess it.
}

func tallyEntries(entries iter.Seq2[entry, error], prefix []byte) (tally, error) {
	t := tally{names: map[string][]string{}, folders: map[string]map[string]int{}}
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
		t.names[e.State] = append(t.names[e.State], showKey(e.Name))
		if e.Returned {
			t.returned++
		}
		if e.Wanted {
			t.wanted++
			t.kubernetes = t.kubernetes || bytes.HasPrefix(e.Name, []byte("/registry/")) ||
				bytes.HasPrefix(e.Value, []byte("k8s\x00")) || bytes.HasPrefix(e.Value, []byte("k8s:enc:"))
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
