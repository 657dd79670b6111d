// Package packing gets a snapshot out of a file that is compressed or an archive. It must not know what is in the
// snapshot. Begin reading at Unpack.
package packing

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// headSize is how many bytes at the beginning of a file tell its format.
const headSize = 512

// encrypted is the format of age, which Unpack refuses with advice.
const encrypted = "age"

// Find names the format that begins with these bytes; "" if the file is not packed.
func Find(head []byte) string {
	switch {
	case rawformat.HasMagic(head):
		return ""
	case bytes.HasPrefix(head, []byte("PK")):
		return "zip"
	case bytes.HasPrefix(head, []byte{0x1f, 0x8b}):
		return "gzip"
	case bytes.HasPrefix(head, []byte{0x28, 0xb5, 0x2f, 0xfd}):
		return "zstd"
	case bytes.HasPrefix(head, []byte("age-encryption.org/")), bytes.HasPrefix(head, []byte("-----BEGIN AGE ENCRYPTED FILE")):
		return encrypted
	case len(head) > 262 && string(head[257:262]) == "ustar":
		return "tar"
	}
	return ""
}

// ErrFormat is in the error for a file that does not have exactly one snapshot in it.
var ErrFormat = errors.New("not a packed snapshot")

var errEncrypted = errors.New("encrypted")

// Unpack writes the snapshot in a packed file to out, and returns its size. name is that of the packed file in errors.
func Unpack(ctx context.Context, out, packed *os.File, name string) (size int64, err error) {
	info, err := packed.Stat()
	if err != nil {
		return 0, err
	}
	u := unpacker{ctx: ctx, out: out}
	err = u.unpack(packed, info.Size())
	return u.size, u.explain(err, name, filepath.Dir(out.Name()))
}

func refuse(format string, args ...any) error {
	return engine.Tag(fmt.Errorf(format, args...), ErrFormat)
}

// unpacker writes the first database that it finds to out, and notes the names of all.
type unpacker struct {
	ctx   context.Context
	out   *os.File
	size  int64
	found []string
}

func (u *unpacker) unpack(f *os.File, size int64) error {
	in := bufio.NewReader(io.NewSectionReader(f, 0, size))
	head, _ := in.Peek(headSize) // a shorter file has fewer
	switch Find(head) {
	case encrypted:
		return errEncrypted
	case "zip":
		return u.readZip(f, size)
	case "gzip":
		z, err := gzip.NewReader(in)
		if err != nil {
			return err
		}
		return u.readStream(z)
	case "zstd":
		z, err := zstd.NewReader(in)
		if err != nil {
			return err
		}
		defer z.Close()
		return u.readStream(z)
	}
	return u.readStream(in)
}

func (u *unpacker) readZip(f *os.File, size int64) error {
	archive, err := zip.NewReader(f, size)
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) { // no name is used as a path
		return err
	}
	for _, entry := range archive.File {
		r, err := entry.Open()
		if err == nil {
			err = errors.Join(u.take(entry.Name, r), r.Close())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readStream reads a snapshot, or a tar archive.
func (u *unpacker) readStream(r io.Reader) error {
	in := bufio.NewReader(r)
	head, err := in.Peek(headSize)
	if err != nil && err != io.EOF {
		return err
	}
	if Find(head) != "tar" {
		return u.take("", in)
	}
	for archive := tar.NewReader(in); ; {
		entry, err := archive.Next()
		if err == io.EOF {
			_, err := io.Copy(io.Discard, in) // the checksum of the compression is at the end
			return err
		}
		if err == nil || errors.Is(err, tar.ErrInsecurePath) {
			err = u.take(entry.Name, archive)
		}
		if err != nil {
			return err
		}
	}
}

// take reads one file, if it is a database. Archives also have others, such as the state of RKE.
func (u *unpacker) take(name string, r io.Reader) error {
	in := bufio.NewReader(r)
	head, err := in.Peek(headSize)
	if err != nil && err != io.EOF {
		return err
	}
	if !rawformat.HasMagic(head) {
		return nil
	}
	if u.found = append(u.found, name); len(u.found) > 1 {
		return nil
	}
	for u.ctx.Err() == nil {
		n, err := io.CopyN(u.out, in, 16<<20)
		u.size += n
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
	return u.ctx.Err()
}

// explain returns why the file at path gave no snapshot; nil if it gave one. err is that of unpack.
func (u *unpacker) explain(err error, path, temp string) error {
	var disk *fs.PathError
	switch {
	case u.ctx.Err() != nil:
		return u.ctx.Err()
	case errors.As(err, &disk) && disk.Op == "write":
		return fmt.Errorf("cannot unpack %s in %s: %w. Free up space there, or unpack it elsewhere", path, temp, disk.Err)
	case errors.Is(err, errEncrypted):
		return refuse("%s is encrypted with age. If it is a backup of this cluster, use its name from %s instead of the path. "+
			"Otherwise decrypt it with age --decrypt", path, advice.Inline("backups"))
	case disk != nil:
		return err
	case err != nil:
		return refuse("%s cannot be unpacked, because it is truncated or damaged (%v). Copy it again, or use another snapshot", path, err)
	case len(u.found) == 0:
		return refuse("%s is an archive or compressed, but contains no etcd snapshot", path)
	case len(u.found) > 1:
		return refuse("%s has %d snapshots in it: %s. Unpack the one that you want, and pass its path", path, len(u.found), strings.Join(u.found, ", "))
	}
	return nil
}
