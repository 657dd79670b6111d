// Package dbcheck checks and describes a database of etcd in a file of this machine, such as a snapshot. It adds to the
// verdict of package dbrows what a restore needs: archives, the lock, and bbolt's own check of the pages. It must not
// change the file, nor know hosts, clusters or task types. Begin reading at Open.
package dbcheck

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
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
	Size      int64    `json:"size"`              // of the file in bytes; of a packed one, after unpacking
	SHA256    string   `json:"sha256"`            // of the file as it is
	Sum       string   `json:"sum"`               // the checksum at the end of the file; "" if it has none
	Hash      string   `json:"hash"`              // crc32 over all buckets, as etcdutl prints it
	Revision  int64    `json:"revision"`          // the last one
	Applied   uint64   `json:"applied,omitempty"` // the last raft index that it includes
	TotalKeys int64    `json:"total_keys"`        // without deleted keys
	Version   string   `json:"version"`           // of the storage; "" before etcd 3.6
	Alarms    []string `json:"alarms"`            // such as NOSPACE
	Auth      bool     `json:"auth"`              // clients have to log in
	Users     int64    `json:"users"`
	Leases    int64    `json:"leases"`

	Kubernetes bool `json:"kubernetes"` // it has keys of Kubernetes

	Members []string `json:"members,omitempty"` // the IDs of its cluster's members, hex

	URLs []MemberURLs `json:"urls,omitempty"` // of those members

	Skips []world.Skip `json:"skips,omitempty"` // of the restores and recoveries in its history

	Warnings         []string `json:"warnings,omitempty"`          // signs of damage that do not prevent a restore
	MissingRevisions int64    `json:"missing_revisions,omitempty"` // see dbrows.Missing
}

// MemberURLs is what a member advertises. The JSON is that of etcd's bucket of members.
type MemberURLs struct {
	Peers   []string `json:"peerURLs" play:"peer_urls"`
	Clients []string `json:"clientURLs" play:"client_urls"`
}

// addCode gives a verdict of package dbrows its code. Other errors stay as they are.
func addCode(err error) error {
	damage, ok := errors.AsType[*dbrows.Damage](err)
	switch {
	case !ok:
		return err
	case damage.Verdict == dbrows.Corrupt, damage.Verdict == dbrows.Truncated:
		return Refuse(CodeCorrupt, "%v", err)
	}
	return Refuse(CodeFormat, "%v", err)
}

// VerifySum is dbrows.VerifySum, with a code for a mismatch.
func VerifySum(ctx context.Context, f *os.File, size int64, name string) (dbrows.Sums, error) {
	sums, err := dbrows.VerifySum(ctx, f, size, name)
	if errors.As(err, new(*dbrows.Damage)) {
		return sums, Refuse(CodeHash, "%v", err)
	}
	return sums, err
}

// RequireChecksum rewords the error for a file without a checksum, where no argument can allow one.
func RequireChecksum(path string, err error) error {
	if said, ok := errors.AsType[*onhost.Error](err); ok && said.Code == CodeNoHash {
		return Refuse(CodeNoHash, "%s does not end with a checksum: it was copied from a data directory, or is incomplete. Use a file that etcdctl snapshot save has written", path)
	}
	return err
}
