//go:build !companion

package dbcheck

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/packing"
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

	Checked *Contents    // of a file whose pages were checked; may be nil
	Sums    *dbrows.Sums // of the file as it is now, if they were just computed; may be nil

	HasGoodPages bool // CheckPages has just passed the file as it is now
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
	p.Size, err = packing.Unpack(ctx, out, f, path)
	if errors.Is(err, packing.ErrFormat) {
		return p, Refuse(CodeFormat, "%v", err)
	}
	return p, err
}

// IsPacked reports whether a file of this machine is an archive, or compressed.
func IsPacked(file string) bool {
	f, err := os.Open(file)
	if err != nil {
		return false // reading it will report that
	}
	defer f.Close() // nothing was written
	head, _ := bufio.NewReader(f).Peek(dbrows.Sector)
	return packing.Find(head) != ""
}
