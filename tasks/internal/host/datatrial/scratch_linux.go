package datatrial

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/scratch"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

const (
	workDir = "work" // in the scratch directory; it belongs to the owner of the data
	copyDir = "copy" // in workDir

	// reserve is room for the WAL files that etcd allocates, and for other users of the disk.
	reserve = 512 << 20
)

// memberData is the files that etcd reads at its start.
type memberData struct {
	files map[string]string // their paths, by those in the directory member of the copy
	size  int64
	owner syscall.Credential
}

func listData(dataDir, walDir string) (memberData, error) {
	d := memberData{files: map[string]string{}}
	info, err := os.Stat(walDir)
	if err != nil {
		return d, err
	}
	stat := info.Sys().(*syscall.Stat_t)
	d.owner = syscall.Credential{Uid: stat.Uid, Gid: stat.Gid}
	for name, dir := range map[string]string{"snap": rawformat.DefaultDirs(dataDir).SnapDir(), "wal": walDir} {
		entries, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return d, err
		}
		for _, e := range entries {
			switch filepath.Ext("." + e.Name()) {
			case ".db", ".snap", ".wal":
				file := filepath.Join(dir, e.Name())
				info, err := os.Stat(file)
				if err != nil {
					return d, err
				}
				d.files[filepath.Join(name, e.Name())] = file
				d.size += info.Size()
			}
		}
	}
	return d, nil
}

// workplace is the temporary directory of one trial.
type workplace struct {
	*scratch.Dir
	data memberData
}

// newWorkplace creates the directory in /var/tmp, since /tmp is often in memory.
func newWorkplace(root onhost.Root, data memberData) (*workplace, error) {
	parent := "/var/tmp"
	if root != "" {
		parent = string(root)
	}
	scratch.Sweep(parent) // before the free space is measured
	var disk syscall.Statfs_t
	if err := syscall.Statfs(parent, &disk); err != nil {
		return nil, fmt.Errorf("%s: %w", parent, err)
	}
	free, needed := int64(disk.Bavail)*int64(disk.Bsize), 2*data.size+reserve // etcd may write the whole WAL into the database
	if free < needed {
		return nil, fmt.Errorf("the test needs %s in %s, which has %s free", size.Format(needed), parent, size.Format(free))
	}
	dir, err := scratch.New(parent, "trial")
	return &workplace{dir, data}, err
}

func ownerOf(info fs.FileInfo) uint32 { return info.Sys().(*syscall.Stat_t).Uid }

func (s *workplace) work() string { return filepath.Join(s.Path, workDir) }

// fill copies the data, and only then lets its owner enter the directory.
func (s *workplace) fill(ctx context.Context) error {
	for name, from := range s.data.files {
		if err := s.copyFile(ctx, from, filepath.Join(s.work(), copyDir, "member", name)); err != nil {
			return err
		}
	}
	if os.Geteuid() != 0 {
		return nil
	}
	err := filepath.WalkDir(s.work(), func(file string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Lchown(file, int(s.data.owner.Uid), int(s.data.owner.Gid)))
	})
	return errors.Join(err, os.Chmod(s.Path, 0o711))
}

func (s *workplace) copyFile(ctx context.Context, from, to string) error {
	source, err := os.OpenFile(from, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer source.Close() // nothing was written
	info, err := source.Stat()
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() || ownerOf(info) != s.data.owner.Uid { // a link must not hand over another user's file
		return fmt.Errorf("%s is not a regular file of the user who owns the WAL", from)
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	target, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	for err == nil && ctx.Err() == nil {
		_, err = io.CopyN(target, source, 32<<20)
	}
	if errors.Is(err, io.EOF) {
		return target.Close()
	}
	return errors.Join(err, ctx.Err(), target.Close())
}
