//go:build !companion

package dbcheck

import (
	"context"
	"fmt"
	"hash/maphash"
	"io"
	"os"
	"strings"
	"syscall"

	"go.etcd.io/bbolt"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// This file has the checks and the results of etcdutl snapshot status. That copies each value and keeps
// each key, which for a large database takes seconds and hundreds of megabytes.

// shownErrors is how many errors in the pages are reported.
const shownErrors = 10

// CheckPages checks that the pages form a tree with sorted keys, and that each one is used once or is free.
// It is the opinion of the library that etcd will open the file with. Damage can crash it, so call CheckEntries first.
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
	return tx.ForEach(func(name []byte, b *bbolt.Bucket) error {
		if b == nil {
			return fmt.Errorf("%q is not a bucket", name)
		}
		return nil
	})
}

// CheckEntries is dbrows.Database.Check for a file whose lock the caller holds. It maps the file instead of copying
// each page, so visit must not keep a row. name is the file's name in errors.
func CheckEntries(file, name string, sum io.Writer, visit func(dbrows.Row)) (report dbrows.Report, err error) {
	f, err := os.Open(file)
	if err != nil {
		return report, err
	}
	defer f.Close() // nothing was written
	info, err := f.Stat()
	if err != nil {
		return report, err
	}
	image, err := syscall.Mmap(int(f.Fd()), 0, int(info.Size()), syscall.PROT_READ, syscall.MAP_SHARED|onhost.MapAll)
	if err != nil {
		return report, fmt.Errorf("cannot map %s into memory: %w", name, err)
	}
	defer syscall.Munmap(image) // it fails only for a wrong address
	db, err := dbrows.Open(rawformat.Image(image), info.Size(), name)
	if err != nil {
		return report, err
	}
	return db.Check(context.Background(), sum, func(r dbrows.Row) error { // an interruption ends the verb's process
		visit(r)
		return nil
	})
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
