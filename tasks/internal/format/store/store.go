// Package store keeps the files of backups: in a directory on this machine or on a host, or in a
// bucket of an S3 storage. It must not know what is in the files. Begin reading at Reader.
package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn/local"
)

// Reader reads the files of a place. Names have the form FOLDER/FILE, such as
// demo/20261224T021500Z-48c6.json; other files of the place are ignored. Errors wrap fs.ErrNotExist,
// conn.ErrUnreachable or conn.ErrRefused where that is the cause, and say what to do.
type Reader interface {
	// List returns the files whose names begin with prefix, in the order of their names. It has no
	// file that is not written completely.
	List(ctx context.Context, prefix string) ([]File, error)
	// Read returns the content of a file. After a broken connection it goes on by itself.
	Read(ctx context.Context, name string) (io.ReadCloser, error)
	Close() error
}

// Writer changes the files of a place.
type Writer interface {
	Reader
	// Write stores a file. The name appears only when all of the content is stored and checked
	// against its sum. If a call was interrupted, the next one with the same content uses the parts
	// that an S3 storage has already.
	Write(ctx context.Context, name string, c Content) error
	// Remove removes a file, and what an interrupted Write has left of it. A missing file is no error.
	Remove(ctx context.Context, name string) error
	// Unfinished returns the files whose names begin with prefix and of which a Write has left
	// something, because it was interrupted or is still running. Changed is when it began. They take
	// space until Remove.
	Unfinished(ctx context.Context, prefix string) ([]File, error)
}

// File is a file of a place.
type File struct {
	Name    string
	Size    int64
	Changed time.Time
	// Archived reports a storage class whose objects have to be brought back before they can be read.
	Archived bool
}

// ErrArchived is wrapped if an object is in such a class, and was not brought back.
var ErrArchived = errors.New("the object is archived")

// Content is what a file will have.
type Content struct {
	From     io.ReaderAt
	Size     int64
	SHA256   string // lower-case hex
	Progress func(stored int64)
}

// Open opens a place to read it.
func Open(ctx context.Context, l engine.Look, p engine.BackupPlace) (Reader, error) {
	switch {
	case p.S3 != nil:
		return openBucket(l, p)
	case p.Host == "":
		return openLocal(p)
	case l.Host != nil && l.Host.Name() == p.Host:
		return &directory{place: p, reader: l.Host}, nil
	}
	r, err := l.At(ctx, p.Host)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", describe(p), err)
	}
	return &directory{place: p, reader: r}, nil
}

// OpenWriter opens a place to change it. The task must run on the place's host, if it has one.
func OpenWriter(ctx context.Context, h engine.Hands, p engine.BackupPlace) (Writer, error) {
	switch {
	case p.S3 != nil:
		return openBucket(h.Look, p)
	case p.Host == "":
		return openLocal(p)
	case h.Host == nil || h.Host.Name() != p.Host:
		return nil, fmt.Errorf("%s: the task must have on = %q", describe(p), p.Host)
	}
	return &directory{place: p, reader: h.Host, host: h.Host}, nil
}

func openLocal(p engine.BackupPlace) (*directory, error) {
	h, err := local.Dial("this machine")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", describe(p), err)
	}
	return &directory{place: p, reader: h, host: h, local: true}, nil
}

// describe names a place at the beginning of an error.
func describe(p engine.BackupPlace) string {
	where := "directory " + p.Directory
	switch {
	case p.S3 != nil:
		where = "bucket " + p.S3.Bucket
		if p.S3.Endpoint != "" {
			where += " at " + p.S3.Endpoint
		}
	case p.Host != "":
		where += " on " + p.Host
	}
	return fmt.Sprintf("backup destination %q (%s)", p.Name, where)
}

// adviseOnSpace says what to do about a full place. A backup removes old ones only after it has stored its own.
func adviseOnSpace() string {
	return "free some space, or lower keep in the inventory and remove old backups with " + advice.Run("prune-backups")
}

// checkName returns an error if name does not have the form FOLDER/FILE. Names that begin with a dot
// are those of unfinished files.
func checkName(name string) error {
	folder, file, _ := strings.Cut(name, "/")
	if !fs.ValidPath(name) || file == "" || strings.Contains(file, "/") || folder[0] == '.' || file[0] == '.' || strings.ContainsRune(name, 0) {
		return fmt.Errorf("%q is not a valid file name: expected DIRECTORY/FILE", name)
	}
	return nil
}
