// Package dbrows reads a database of etcd, such as a snapshot. It owns the format of the file and of its rows, the
// checksum, the revision and the verdict on damage: an error is a *Damage if the file cannot be used, and
// Report.Warnings has the faults of a file that can. It must not import etcd's server, nor bbolt, which crashes on a
// damaged file. A full check is Open, VerifySum and Database.Check.
package dbrows

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"

	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// largestPage is the most bytes that a page may have, with those that follow it: a few values of the largest size.
const largestPage = 1 << 30

// Database is a file with a valid header, which is long enough for all its pages.
type Database struct {
	tree rawformat.Tree
	size int64 // of the file
	name string
}

// Open reads the header of a file with size bytes. name is the file's name in errors and warnings.
func Open(file io.ReaderAt, size int64, name string) (Database, error) {
	tree, err := rawformat.OpenTree(file, largestPage)
	switch {
	case size == 0:
		err = refuse(Empty, name, "")
	case errors.Is(err, io.EOF):
		err = refuse(TooShort, name, "it has only %d bytes", size)
	case errors.As(err, new(*fs.PathError)):
	case err != nil:
		err = refuse(NoHeader, name, "it has no valid database header")
	case size < tree.Size:
		err = refuse(Truncated, name, "it has %d bytes, but its database has %d", size, tree.Size)
	}
	return Database{tree: tree, size: size, name: name}, err
}

// HasChanged reports whether two readings of a file's beginning show different commits.
func HasChanged(before, after io.ReaderAt) bool {
	first, errFirst := rawformat.OpenTree(before, largestPage)
	second, errSecond := rawformat.OpenTree(after, largestPage)
	return errFirst == nil && errSecond == nil && first.Commit != second.Commit
}

// Member is a member of the cluster that has written a database.
type Member struct {
	ID         string   `json:"-"` // hex
	Name       string   `json:"name"`
	PeerURLs   []string `json:"peerURLs"`
	ClientURLs []string `json:"clientURLs"`
}

// parseMember returns only the ID for an entry that cannot be read.
func parseMember(id, entry []byte) Member {
	m := Member{ID: string(id)}
	_ = json.Unmarshal(entry, &m) // a restore replaces the members anyway
	return m
}
