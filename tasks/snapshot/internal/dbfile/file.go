// Package dbfile checks and reads a database of etcd in a file of this machine, such as a snapshot. It knows
// checksums, archives, pages and buckets. It must not change the file, nor know hosts, clusters or task types.
// Begin reading at Open.
package dbfile

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/etcdplay/etcdplay/tasks/internal/ondisk"
	"github.com/etcdplay/etcdplay/tasks/onhost"
)

// A snapshot has the pages of a bolt database, followed by the SHA-256 of these pages. The
// size of a page is a multiple of 512 bytes, so a file with the checksum is 32 bytes longer
// than such a multiple.
const (
	Sector  = 512
	SumSize = sha256.Size
)

// Codes of the reasons to refuse a file.
const (
	CodeFormat  = "E_SNAPSHOT_FORMAT"  // not a snapshot
	CodeNoHash  = "E_SNAPSHOT_NO_HASH" // a database without its checksum
	CodeHash    = "E_SNAPSHOT_HASH"    // the checksum does not match
	CodeCorrupt = "E_SNAPSHOT_CORRUPT" // the database is damaged
	CodeVersion = "E_SNAPSHOT_VERSION" // from a newer etcd than the server
)

func Refuse(code, format string, args ...any) error {
	return &onhost.Error{Code: code, Text: fmt.Sprintf(format, args...)}
}

// Contents describes a snapshot.
type Contents struct {
	Size      int64    `json:"size"`       // of the file in bytes; of a packed one, after unpacking
	SHA256    string   `json:"sha256"`     // of the file as it is
	Sum       string   `json:"sum"`        // the checksum at the end of the file; "" if it has none
	Hash      string   `json:"hash"`       // crc32 over all buckets, as etcdutl prints it
	Revision  int64    `json:"revision"`   // the last one
	TotalKeys int64    `json:"total_keys"` // without deleted keys
	Version   string   `json:"version"`    // of the storage; "" before etcd 3.6
	Alarms    []string `json:"alarms"`     // such as NOSPACE
	Auth      bool     `json:"auth"`       // clients have to log in
	Users     int64    `json:"users"`
	Leases    int64    `json:"leases"`

	Kubernetes bool `json:"kubernetes"` // it has keys of Kubernetes

	Members []string `json:"members,omitempty"` // the IDs of its cluster's members, hex

	URLs []MemberURLs `json:"urls,omitempty"` // of those members
}

// MemberURLs is what a member advertises. The JSON is that of etcd's bucket of members.
type MemberURLs struct {
	Peers   []string `json:"peerURLs" play:"peer_urls"`
	Clients []string `json:"clientURLs" play:"client_urls"`
}

// detectFormat checks the first bytes and the size of a file, and refuses files that cannot
// be a snapshot. hashed reports whether the size allows a checksum at the end.
func detectFormat(f *os.File, name string, size int64) (hashed bool, err error) {
	head := make([]byte, 4*Sector)
	n, err := f.ReadAt(head, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return false, err
	}
	head = head[:n]
	if size == 0 {
		return false, Refuse(CodeFormat, "%s is empty", name)
	}
	hashed = size%Sector == SumSize
	if !hashed && !ondisk.HasMagic(head) {
		return false, Refuse(CodeFormat, "%s is not an etcd snapshot: it does not begin with a database header", name)
	}
	return hashed, nil
}

// ComputeSums reads the file once. It returns the SHA-256 of the whole file and of its
// pages, and the checksum at its end.
func ComputeSums(ctx context.Context, f *os.File, size int64, hashed bool) (whole, pages, said []byte, err error) {
	n := size
	if hashed {
		n -= SumSize
	}
	h, r := sha256.New(), io.NewSectionReader(f, 0, size)
	buf, other := make([]byte, 4<<20), make([]byte, 4<<20) // one is read while the other is hashed
	var hashing sync.WaitGroup
	for left := n; left > 0; buf, other = other, buf {
		if err := ctx.Err(); err != nil {
			return nil, nil, nil, err
		}
		k, err := io.ReadFull(r, buf[:min(left, int64(len(buf)))])
		if err != nil {
			return nil, nil, nil, err
		}
		read := buf[:k]
		hashing.Wait()
		hashing.Go(func() { h.Write(read) })
		left -= int64(k)
	}
	hashing.Wait()
	pages = h.Sum(nil)
	if hashed {
		said = make([]byte, SumSize)
		if _, err := io.ReadFull(r, said); err != nil {
			return nil, nil, nil, err
		}
		h.Write(said)
	}
	return h.Sum(nil), pages, said, nil
}

// RequireChecksum rewords the error for a file without a checksum, where no argument can allow one.
func RequireChecksum(path string, err error) error {
	if said, ok := errors.AsType[*onhost.Error](err); ok && said.Code == CodeNoHash {
		return Refuse(CodeNoHash, "%s does not end with a checksum: it was copied from a data directory, or is incomplete. Use a file that etcdctl snapshot save has written", path)
	}
	return err
}
