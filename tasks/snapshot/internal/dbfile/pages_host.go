//go:build !companion

package dbfile

import (
	"bytes"
	"fmt"
	"hash/maphash"
	"io"
	"strings"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/encoding/protowire"
)

// This file has the checks and the results of etcdutl snapshot status. That copies each value and keeps
// each key, which for a large database takes seconds and hundreds of megabytes.

// shownErrors is how many errors in the pages are reported.
const shownErrors = 10

// CheckPages checks that the pages form a tree with sorted keys, and that each one is used once or is free.
func CheckPages(tx *bbolt.Tx) error {
	var shown []string
	n := 0
	for err := range tx.Check() {
		if n++; n <= shownErrors {
			shown = append(shown, err.Error())
		}
	}
	if n > 0 {
		return fmt.Errorf("snapshot file integrity check failed. %d errors found.\n%s", n, strings.Join(shown, "\n"))
	}
	return nil
}

// ReadEntries reads every entry of every bucket, and writes it to sum. It returns the last revision, and gives
// each one to visit, in their order.
func ReadEntries(tx *bbolt.Tx, sum io.Writer, visit func(entry []byte, deleted bool)) (revision int64, err error) {
	err = tx.ForEach(func(name []byte, b *bbolt.Bucket) error {
		if b == nil {
			return fmt.Errorf("%q is not a bucket", name)
		}
		sum.Write(name)
		hasKeys := bytes.Equal(name, schema.Key.Name())
		return b.ForEach(func(k, v []byte) error {
			sum.Write(k)
			sum.Write(v)
			if !hasKeys {
				return nil
			}
			if len(k) < 17 || k[8] != '_' { // eight bytes, a sign, eight bytes
				return fmt.Errorf("cannot parse the revision %.40q", k)
			}
			revision = mvcc.BytesToRev(k).Main
			if !isMessage(v) {
				return fmt.Errorf("cannot parse the entry of revision %d", revision)
			}
			visit(v, mvcc.IsTombstone(k))
			return nil
		})
	})
	return revision, err
}

// isMessage reports whether b is a sequence of protobuf fields.
func isMessage(b []byte) bool {
	for len(b) > 0 {
		number, _, n := protowire.ConsumeField(b)
		if n < 0 || !number.IsValid() {
			return false
		}
		b = b[n:]
	}
	return true
}

// KeySet is a set of keys, which takes the same memory for a key of any length.
type KeySet map[[2]uint64]struct{}

var keySeeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

func digestOf(key []byte) [2]uint64 {
	return [2]uint64{maphash.Bytes(keySeeds[0], key), maphash.Bytes(keySeeds[1], key)}
}

// Add adds the key, and reports whether it is new.
func (s KeySet) Add(key []byte) bool {
	before := len(s)
	s[digestOf(key)] = struct{}{}
	return len(s) > before
}

func (s KeySet) remove(key []byte) { delete(s, digestOf(key)) }
