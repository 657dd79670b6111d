//go:build companion

package onhost

import (
	_ "embed"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/sys/unix"
)

// packed is the companion program: its SHA-256, and then the program, compressed. It has the
// verbs and etcd's server, which other commands would pay for at each start. Package
// cmd/internal/program puts it here.
//
//go:embed companion.zst
var packed string

const sumSize = 32

// hostProgram returns the program that has the verbs. It is not unpacked before somebody needs
// the file.
func hostProgram() (program, error) {
	return program{sum: hex.EncodeToString([]byte(packed[:sumSize])), zstd: packed[sumSize:]}, nil
}

// hostFile returns where this process and its children find that program.
func hostFile() (string, error) {
	f, err := unpacked()
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("/proc/self/fd/%d", f.Fd()), nil
}

// unpacked returns the companion in memory, which ends with this process.
var unpacked = sync.OnceValues(func() (*os.File, error) {
	fd, err := unix.MemfdCreate("etcdplay", unix.MFD_CLOEXEC|unix.MFD_EXEC)
	if errors.Is(err, unix.EINVAL) { // Linux before 6.3
		fd, err = unix.MemfdCreate("etcdplay", unix.MFD_CLOEXEC)
	}
	if err != nil {
		return nil, fmt.Errorf("creating a file in memory: %w", err)
	}
	f := os.NewFile(uintptr(fd), "etcdplay")
	return f, unpack(f)
})

func unpack(to io.Writer) error {
	r, err := zstd.NewReader(strings.NewReader(packed[sumSize:]))
	if err != nil {
		return err
	}
	defer r.Close()
	_, err = r.WriteTo(to)
	return err
}

// RunCompanion replaces this process by the companion program, with these arguments. It returns
// only if that fails. If file is not "", the program is kept there, for many processes to share.
func RunCompanion(file string, args ...string) error {
	var err error
	if file == "" {
		file, err = hostFile()
	} else if _, serr := os.Stat(file); errors.Is(serr, fs.ErrNotExist) {
		err = unpackTo(file)
	}
	if err == nil {
		err = unix.Exec(file, append([]string{os.Args[0]}, args...), os.Environ())
	}
	return fmt.Errorf("running the helper binary that comes with etcdplay: %w", err)
}

// unpackTo writes the companion to a file. Several processes may do so at once. The first one's file stays, or
// the process that runs it would seem to have an outdated binary.
func unpackTo(file string) error {
	f, err := os.CreateTemp(filepath.Dir(file), ".new-")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	if err := errors.Join(unpack(f), f.Chmod(0o755), f.Close()); err != nil {
		return err
	}
	if err := os.Link(f.Name(), file); err == nil || errors.Is(err, fs.ErrExist) {
		return nil
	}
	return os.Rename(f.Name(), file) // the file system has no hard links
}
