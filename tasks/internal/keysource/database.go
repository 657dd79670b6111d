package keysource

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/etcdplay/etcdplay/tasks/internal/keyset"
	"github.com/etcdplay/etcdplay/tasks/internal/ondisk"
)

// A database is read by package ondisk, and not by bbolt, which maps the file and crashes on a damaged one.

// Member is a member of the cluster that has written a database.
type Member struct {
	ID       string   `json:"-"` // hex
	Name     string   `json:"name"`
	PeerURLs []string `json:"peerURLs"`
}

// database is what was read from a snapshot, or from the database of a data directory.
type database struct {
	history *keyset.History
	members []Member
	sum     string // at the end of a snapshot, hex; "" if it has none
}

const (
	// sector divides the size of every database. A snapshot has a SHA-256 after it.
	sector = 512
	// largestPage is the most bytes that a page may have, with those that follow it: a few values of the largest size.
	largestPage = 256 << 20
)

// readDatabase reads the rows of the pattern. name is the file's name in errors.
func (o *Opener) readDatabase(ctx context.Context, f *os.File, name string) (db database, err error) {
	info, err := f.Stat()
	if err != nil {
		return db, err
	}
	tree, err := openTree(f, info.Size(), name)
	if err != nil {
		return db, err
	}
	if db.history, err = o.beginHistory(f); err != nil {
		return db, err
	}
	var checking errgroup.Group
	if info.Size()%sector == sha256.Size {
		checking.Go(func() (err error) {
			db.sum, err = verifySum(ctx, f, info.Size()-sha256.Size, name)
			return err
		})
	}
	err = readRows(ctx, tree, db.history)
	if err == nil {
		db.members, err = readMembers(tree)
	}
	if mismatch := checking.Wait(); mismatch != nil {
		return db, mismatch
	}
	switch {
	case err == nil, ctx.Err() != nil, errors.As(err, new(*fs.PathError)):
		return db, errors.Join(err, ctx.Err())
	case errors.Is(err, ondisk.ErrNoBucket):
		return db, fmt.Errorf("%s is a database, but has no keys of etcd: it is of another program, or damaged", name)
	case errors.Is(err, ondisk.ErrMoved):
		err = errors.New("its pages do not form a tree")
	}
	return db, fmt.Errorf("%s is damaged: %w. Use another snapshot or backup", name, err)
}

func openTree(f *os.File, size int64, name string) (ondisk.Tree, error) {
	const remedy = "Copy it again, or use another snapshot or backup"
	tree, err := ondisk.OpenTree(f, largestPage)
	hasWholeSize := size%sector == 0 || size%sector == sha256.Size
	switch {
	case size == 0:
		return tree, fmt.Errorf("%s is empty. %s", name, remedy)
	case errors.Is(err, io.EOF):
		return tree, fmt.Errorf("%s is truncated, or is not an etcd snapshot: it has only %d bytes. %s", name, size, remedy)
	case errors.As(err, new(*fs.PathError)):
		return tree, err
	case err != nil:
		return tree, fmt.Errorf("%s is damaged, or is not an etcd snapshot: it has no valid database header. %s", name, remedy)
	case size < tree.Size:
		return tree, fmt.Errorf("%s is truncated: it has %d bytes, but its database has %d. %s", name, size, tree.Size, remedy)
	case !hasWholeSize:
		return tree, fmt.Errorf("%s is truncated or damaged: its %d bytes are not whole pages and a checksum. %s", name, size, remedy)
	}
	return tree, nil
}

// verifySum compares the first size bytes of a snapshot with the checksum that follows them, and returns it.
func verifySum(ctx context.Context, f *os.File, size int64, name string) (string, error) {
	const part = 16 << 20
	sum, buffer := sha256.New(), make([]byte, 1<<20)
	for at := int64(0); at < size && ctx.Err() == nil; at += part {
		if _, err := io.CopyBuffer(sum, io.NewSectionReader(f, at, min(part, size-at)), buffer); err != nil {
			return "", err
		}
	}
	said := make([]byte, sha256.Size)
	if _, err := f.ReadAt(said, size); err != nil || ctx.Err() != nil {
		return "", errors.Join(err, ctx.Err())
	}
	if !bytes.Equal(said, sum.Sum(nil)) {
		return "", fmt.Errorf("%s is damaged: its content has sha256 %x, but the checksum at its end is %x. Copy it again, or use another snapshot or backup", name, sum.Sum(nil), said)
	}
	return hex.EncodeToString(said), nil
}

// readRows adds the rows of the bucket "key" to the history, and finishes it.
func readRows(ctx context.Context, tree ondisk.Tree, h *keyset.History) error {
	oldest, newest := int64(1), int64(1)
	err := tree.Scan("meta", func(name, value []byte, _ int64) bool {
		isCompaction := string(name) == "scheduledCompactRev" || string(name) == "finishedCompactRev"
		if isCompaction && len(value) >= 8 {
			oldest = max(oldest, int64(binary.BigEndian.Uint64(value)))
		}
		return true
	})
	if err != nil {
		return err
	}
	var previous []byte
	var invalid error
	err = tree.Scan("key", func(revision, entry []byte, at int64) bool {
		if bytes.Compare(revision, previous) <= 0 {
			invalid = fmt.Errorf("the revisions after %d are out of order", newest)
			return false
		}
		var r keyset.Row
		if r, invalid = parseRow(revision, entry, at); invalid == nil {
			previous, newest = revision, r.Revision
			invalid = h.Add(r)
		}
		return invalid == nil && ctx.Err() == nil
	})
	if err = errors.Join(err, invalid); err != nil {
		return err
	}
	return h.Finish(oldest, max(oldest, newest))
}

// The fields of an mvccpb.KeyValue.
const (
	keyField protowire.Number = 1 + iota
	createdField
	modifiedField
	versionField
	valueField
	leaseField
)

// parseRow reads a row of the bucket "key". Its name is the revision, _, the position in that revision, and t for a
// deletion. Its entry is an mvccpb.KeyValue at the offset at. The name of the result is a part of entry.
func parseRow(revision, entry []byte, at int64) (r keyset.Row, err error) {
	const length = 8 + 1 + 8
	r.Deleted = len(revision) == length+1 && revision[length] == 't'
	if (len(revision) != length && !r.Deleted) || revision[8] != '_' {
		return r, fmt.Errorf("%.40q is not a revision", revision)
	}
	r.Revision = int64(binary.BigEndian.Uint64(revision))
	unreadable := func() error { return fmt.Errorf("the entry of revision %d cannot be parsed", r.Revision) }
	for rest := entry; len(rest) > 0; {
		field, kind, n := protowire.ConsumeTag(rest)
		if n < 0 {
			return r, unreadable()
		}
		rest = rest[n:]
		var number uint64
		var content []byte
		switch kind {
		case protowire.VarintType:
			number, n = protowire.ConsumeVarint(rest)
		case protowire.BytesType:
			content, n = protowire.ConsumeBytes(rest)
		default:
			n = -1
		}
		if n < 0 {
			return r, unreadable()
		}
		rest = rest[n:]
		switch field {
		case keyField:
			r.Name = content
		case createdField:
			r.Created = int64(number)
		case modifiedField:
			if int64(number) != r.Revision && !r.Deleted {
				return r, unreadable()
			}
		case versionField:
			r.Version = int64(number)
		case valueField:
			r.Size, r.At = int64(len(content)), at+int64(len(entry)-len(rest)-len(content))
		case leaseField:
			r.Leased = number != 0
		}
	}
	return r, nil
}

func readMembers(tree ondisk.Tree) (all []Member, err error) {
	err = tree.Scan("members", func(id, value []byte, _ int64) bool {
		m := Member{ID: string(id)}
		_ = json.Unmarshal(value, &m) // the ID alone tells most
		all = append(all, m)
		return true
	})
	if errors.Is(err, ondisk.ErrNoBucket) {
		return nil, nil
	}
	return all, err
}
