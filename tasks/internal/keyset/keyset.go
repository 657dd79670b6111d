// Package keyset has etcd's keys as plain values: a file of them, and the deletions in their history.
// It knows neither clusters nor snapshots, so that the readers of both can use it.
package keyset

import (
	"bufio"
	"cmp"
	"encoding/gob"
	"fmt"
	"io"
	"iter"
	"os"
)

// Key is a key at one revision.
type Key struct {
	Name     []byte
	Value    []byte // a secret
	Created  int64  // the revision that created it
	Modified int64  // the revision of its last write
	Leased   bool
}

// Request asks the verb snapshot-keys to Write the keys below a prefix to a file, sorted by name.
type Request struct {
	Snapshot string
	Checked  bool // its checksum and its pages need no check
	Prefix   []byte
	Revision int64 // zero for the last
	To       string
}

// Answer is the answer to a Request.
type Answer struct {
	Revision  int64      // whose keys were written
	Keys      int        // how many
	Deletions []Deletion // in the snapshot's whole history
	Sum       string     // of the snapshot, unless it was Checked
}

// Write writes records to a file that only its owner can read. They are on disk when it returns nil.
func Write[R any](path string, records iter.Seq2[R, error]) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer f.Close() // Sync reports a failed write
	buffer := bufio.NewWriterSize(f, 1<<20)
	encoder := gob.NewEncoder(buffer)
	for r, err := range records {
		if err == nil {
			err = encoder.Encode(r)
		}
		if err != nil {
			return err
		}
	}
	return cmp.Or(buffer.Flush(), f.Sync())
}

// Read yields the records of a file that Write has written.
func Read[R any](path string) iter.Seq2[R, error] {
	return Stream(func(yield func(R) bool) error {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		for decoder := gob.NewDecoder(bufio.NewReaderSize(f, 1<<20)); ; {
			var r R
			if err := decoder.Decode(&r); err != nil && err != io.EOF {
				return fmt.Errorf("%s is damaged: %w", path, err)
			} else if err != nil || !yield(r) {
				return nil
			}
		}
	})
}

// Stream yields what produce yields, and then its error. produce must return nil once yield returns false.
func Stream[R any](produce func(yield func(R) bool) error) iter.Seq2[R, error] {
	return func(yield func(R, error) bool) {
		if err := produce(func(r R) bool { return yield(r, nil) }); err != nil {
			yield(*new(R), err)
		}
	}
}
