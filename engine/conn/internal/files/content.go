package files

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// CheckPath returns an error unless p is absolute, clean and without a NUL byte.
func CheckPath(p string) error {
	switch {
	case !path.IsAbs(p):
		return errors.New("path is not absolute")
	case path.Clean(p) != p:
		return errors.New("path is not clean")
	case strings.IndexByte(p, 0) >= 0:
		return errors.New("path contains a NUL byte")
	}
	return nil
}

// readRegular returns the content of f, the file p, and closes it. If it is no regular file
// or larger than limit bytes, that is an error.
func readRegular(f *os.File, p string, limit int64) ([]byte, error) {
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, &fs.PathError{Op: "read", Path: p, Err: errors.New("not a regular file")}
	}
	tooBig := &fs.PathError{Op: "read", Path: p, Err: fmt.Errorf("%w: %d bytes", conn.ErrTooBig, limit)}
	if info.Size() > limit {
		return nil, tooBig
	}
	// The size is not reliable: the file may grow, and files in /proc have size zero.
	data, err := io.ReadAll(io.LimitReader(f, limit+1))
	if err != nil {
		return nil, err
	}
	if int64(len(data)) > limit {
		return nil, tooBig
	}
	return data, nil
}

// inheritAttr takes from the old file, whose mode and owner are given first, what the caller
// did not set.
func inheritAttr(oldPerm, oldUID, oldGID, perm uint32, own owner) (uint32, owner) {
	if own.uid < 0 && int(oldUID) != os.Geteuid() {
		own.uid = int(oldUID)
	}
	if own.gid < 0 && int(oldGID) != os.Getegid() {
		own.gid = int(oldGID)
	}
	return cmp.Or(perm, oldPerm), own
}

// writeContent writes the content of f to out, checks it, sets mode and owner, and syncs
// the file.
func writeContent(ctx context.Context, out *os.File, f conn.File, perm uint32, own owner, inherit func(fd int) error) error {
	sum := sha256.New()
	var written int64
	buf := make([]byte, 256<<10)
	for {
		if err := ctx.Err(); err != nil {
			return err
		}
		n, err := f.Content.Read(buf)
		if written += int64(n); written > f.Size {
			return fmt.Errorf("content has more than the expected %d bytes", f.Size)
		}
		sum.Write(buf[:n])
		if _, err := out.Write(buf[:n]); err != nil {
			return err
		}
		if f.Progress != nil && n > 0 {
			f.Progress(written)
		}
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return fmt.Errorf("read content: %w", err)
		}
	}
	if written != f.Size {
		return fmt.Errorf("content has %d bytes, expected %d", written, f.Size)
	}
	if got := hex.EncodeToString(sum.Sum(nil)); got != f.SHA256 {
		return fmt.Errorf("content has SHA-256 %s, expected %s", got, f.SHA256)
	}
	// Owner before mode: a change of owner clears the setuid and setgid bits.
	if own.uid >= 0 || own.gid >= 0 {
		if err := unix.Fchown(int(out.Fd()), own.uid, own.gid); err != nil {
			return fmt.Errorf("chown: %w", err)
		}
	}
	if inherit != nil { // after the content and the owner, since each of them clears capabilities
		if err := inherit(int(out.Fd())); err != nil {
			return err
		}
	}
	if err := unix.Fchmod(int(out.Fd()), perm); err != nil {
		return fmt.Errorf("chmod: %w", err)
	}
	return out.Sync()
}

// syncDir syncs the directory after a change. If that fails, the change was made but may
// not be durable, so the error wraps conn.ErrOutcomeUnknown.
func syncDir(op, p string, dirfd int) error {
	if err := unix.Fsync(dirfd); err != nil {
		return &fs.PathError{Op: op, Path: p, Err: fmt.Errorf("%w: fsync of the directory: %w", conn.ErrOutcomeUnknown, err)}
	}
	return nil
}

// Mode converts a mode of stat(2).
func Mode(raw uint32) fs.FileMode {
	m := fs.FileMode(raw & 0o777)
	switch raw & unix.S_IFMT {
	case unix.S_IFDIR:
		m |= fs.ModeDir
	case unix.S_IFLNK:
		m |= fs.ModeSymlink
	case unix.S_IFIFO:
		m |= fs.ModeNamedPipe
	case unix.S_IFSOCK:
		m |= fs.ModeSocket
	case unix.S_IFBLK:
		m |= fs.ModeDevice
	case unix.S_IFCHR:
		m |= fs.ModeDevice | fs.ModeCharDevice
	}
	if raw&unix.S_ISUID != 0 {
		m |= fs.ModeSetuid
	}
	if raw&unix.S_ISGID != 0 {
		m |= fs.ModeSetgid
	}
	if raw&unix.S_ISVTX != 0 {
		m |= fs.ModeSticky
	}
	return m
}

// MountPoints parses /proc/self/mountinfo.
func MountPoints(text string) map[string]bool {
	points := make(map[string]bool)
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) > 4 {
			points[unescape.Replace(words[4])] = true
		}
	}
	return points
}
