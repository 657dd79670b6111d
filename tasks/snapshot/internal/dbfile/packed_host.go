//go:build !companion

package dbfile

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/etcdplay/etcdplay/tasks/onhost"
)

// k3s and RKE zip their snapshots, and scripts compress them. Such a file is copied as it is, and whatever
// reads its pages unpacks it first, into a file without a name: no crash can leave that behind.

// Snapshot is an open snapshot that is not packed.
type Snapshot struct {
	*os.File
	Path   string   // by which this process can open it again
	Size   int64    // in bytes
	packed *os.File // the file that it was unpacked from; nil if there is none
	Given  int64    // the size of the file that was opened, packed or not

	Checked *Contents // of a file whose pages were checked; may be nil
}

func (p Snapshot) Close() {
	_, _ = p.File.Close(), p.packed.Close() // nothing that was written is kept
}

// Open opens the snapshot at path. One that is packed is unpacked on the file system of the directory
// temp, which is a path of this machine; "" means that for temporary files.
func Open(ctx context.Context, root onhost.Root, path, temp string) (p Snapshot, err error) {
	f, err := os.Open(root.Path(path))
	if errors.Is(err, fs.ErrNotExist) {
		return p, &onhost.Error{Code: CodeFormat, Missing: true, Text: path + " does not exist"}
	}
	if err != nil {
		return p, err
	}
	p = Snapshot{File: f, Path: f.Name()}
	defer func() {
		if err != nil {
			p.Close()
		}
	}()
	info, err := f.Stat()
	switch {
	case err != nil:
		return p, err
	case info.IsDir():
		return p, Refuse(CodeFormat, "%s is a directory: a v2 API backup or a data directory, not a snapshot. Use a file that etcdctl snapshot save has written", path)
	case !info.Mode().IsRegular():
		return p, Refuse(CodeFormat, "%s is not a file", path)
	}
	p.Size, p.Given = info.Size(), info.Size()
	if !IsPacked(f.Name()) {
		return p, nil
	}
	temp = cmp.Or(temp, os.Getenv("TMPDIR"), "/var/tmp") // /tmp is often in memory
	out, err := os.CreateTemp(temp, ".etcdplay-unpacked-")
	if err != nil {
		return p, fmt.Errorf("cannot unpack %s: %w", path, err)
	}
	p = Snapshot{File: out, Path: fmt.Sprintf("/dev/fd/%d", out.Fd()), packed: f, Given: info.Size()}
	if err := os.Remove(out.Name()); err != nil {
		return p, err
	}
	u := unpacker{ctx: ctx, out: out}
	err = u.unpack(f, info.Size())
	p.Size = u.size
	return p, u.explain(err, path, temp)
}

// packingOf names the format that begins with these bytes; "" if it is none that can be unpacked.
func packingOf(head []byte) string {
	switch {
	case hasMagic(head):
		return ""
	case bytes.HasPrefix(head, []byte("PK")):
		return "zip"
	case bytes.HasPrefix(head, []byte{0x1f, 0x8b}):
		return "gzip"
	case bytes.HasPrefix(head, []byte{0x28, 0xb5, 0x2f, 0xfd}):
		return "zstd"
	case len(head) > 262 && string(head[257:262]) == "ustar":
		return "tar"
	}
	return ""
}

// IsPacked reports whether a file of this machine is an archive, or compressed.
func IsPacked(file string) bool {
	f, err := os.Open(file)
	if err != nil {
		return false // reading it will report that
	}
	defer f.Close() // nothing was written
	head, _ := bufio.NewReader(f).Peek(Sector)
	return packingOf(head) != ""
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
	head, _ := in.Peek(Sector) // a shorter file has fewer
	switch packingOf(head) {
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
	head, err := in.Peek(Sector)
	if err != nil && err != io.EOF {
		return err
	}
	if packingOf(head) != "tar" {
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
	head, err := in.Peek(Sector)
	if err != nil && err != io.EOF {
		return err
	}
	if !hasMagic(head) {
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
	case disk != nil:
		return err
	case err != nil:
		return Refuse(CodeFormat, "%s cannot be unpacked, because it is truncated or damaged (%v). Copy it again, or use another snapshot", path, err)
	case len(u.found) == 0:
		return Refuse(CodeFormat, "%s is an archive or compressed, but contains no etcd snapshot", path)
	case len(u.found) > 1:
		return Refuse(CodeFormat, "%s has %d snapshots in it: %s. Unpack the one that you want, and pass its path", path, len(u.found), strings.Join(u.found, ", "))
	}
	return nil
}
