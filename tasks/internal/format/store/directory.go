package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"
	"syscall"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// directory is a place in a directory of a host. Write makes a file in a folder of its own, such as
// demo/.NAME.part, so that Remove finds what an interrupted one has left.
type directory struct {
	place  engine.BackupPlace
	reader conn.Reader
	host   conn.Host // nil if the place is only read
	local  bool      // the host is this machine
}

const partSuffix = ".part"

func (d *directory) path(name string) string { return path.Join(d.place.Directory, name) }

// partFolder returns the folder of the unfinished file called name.
func (d *directory) partFolder(name string) string {
	return d.path(path.Join(path.Dir(name), "."+path.Base(name)+partSuffix))
}

func (d *directory) Close() error { return nil }

func (d *directory) List(ctx context.Context, prefix string) ([]File, error) {
	return d.list(ctx, prefix, func(i conn.Info) (string, bool) {
		name := path.Base(i.Path)
		return name, i.Mode.IsRegular() && name[0] != '.'
	})
}

func (d *directory) Unfinished(ctx context.Context, prefix string) ([]File, error) {
	return d.list(ctx, prefix, func(i conn.Info) (string, bool) {
		name, part := strings.CutSuffix(path.Base(i.Path), partSuffix)
		return strings.TrimPrefix(name, "."), part && i.Mode.IsDir() && len(name) > 1 && name[0] == '.'
	})
}

// list returns the entries of folders for which is returns a name and true.
func (d *directory) list(ctx context.Context, prefix string, is func(conn.Info) (string, bool)) ([]File, error) {
	var folders []*conn.Glance
	if folder, _, whole := strings.Cut(prefix, "/"); whole {
		folders = append(folders, &conn.Glance{What: conn.ReadDir, Path: d.path(folder)})
	} else {
		top, err := d.reader.ReadDir(ctx, d.place.Directory)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // the first Write makes it
			return nil, d.explain(err)
		}
		for _, i := range top {
			if name := path.Base(i.Path); i.Mode.IsDir() && name[0] != '.' && strings.HasPrefix(name, prefix) {
				folders = append(folders, &conn.Glance{What: conn.ReadDir, Path: i.Path})
			}
		}
	}
	conn.LookAt(ctx, d.reader, folders...)
	var files []File
	for _, f := range folders {
		if f.Err != nil && !errors.Is(f.Err, fs.ErrNotExist) {
			return nil, d.explain(f.Err)
		}
		for _, i := range f.Infos {
			base, ok := is(i)
			if name := path.Base(f.Path) + "/" + base; ok && strings.HasPrefix(name, prefix) {
				files = append(files, File{Name: name, Size: i.Size, Changed: i.MTime})
			}
		}
	}
	return files, nil
}

func (d *directory) Read(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := checkName(name); err != nil {
		return nil, d.explain(err)
	}
	if d.local {
		f, err := os.Open(d.path(name))
		if err != nil {
			return nil, d.explain(err)
		}
		return f, nil
	}
	switch i, err := d.reader.Stat(ctx, d.path(name)); {
	case err != nil:
		return nil, d.explain(err)
	case i.Size < conn.MaxOutput: // one request instead of several pieces
		text, err := d.reader.ReadFile(ctx, d.path(name))
		return io.NopCloser(bytes.NewReader(text)), d.explain(err)
	}
	return &remote{conn.Stream(ctx, d.reader, d.path(name)), d}, nil
}

// remote is a file on another host.
type remote struct {
	io.ReadCloser
	d *directory
}

func (r *remote) Read(b []byte) (int, error) {
	n, err := r.ReadCloser.Read(b)
	if err != nil && err != io.EOF {
		err = r.d.explain(err)
	}
	return n, err
}

func (d *directory) Write(ctx context.Context, name string, c Content) error {
	if err := checkName(name); err != nil {
		return d.explain(err)
	}
	return d.explain(d.write(ctx, name, c))
}

func (d *directory) write(ctx context.Context, name string, c Content) error {
	to, folder := d.path(name), d.partFolder(name)
	dirs := []string{d.place.Directory, path.Dir(to)}
	if _, err := d.host.Stat(ctx, dirs[1]); err == nil {
		dirs = dirs[1:] // the service of a timer may only pass through the place
	}
	for _, dir := range dirs {
		if err := d.host.Mkdir(ctx, dir, conn.Attr{}); err != nil {
			return err
		}
	}
	free, err := d.host.FreeBytes(ctx, to)
	if err == nil && free < uint64(c.Size) {
		err = fmt.Errorf("%w: %d bytes are needed, %d are free", syscall.ENOSPC, c.Size, free)
	}
	if err != nil {
		return err
	}
	file := conn.File{Content: io.NewSectionReader(c.From, 0, c.Size), Size: c.Size, SHA256: c.SHA256, Mode: 0o600, Progress: c.Progress}
	if _, err := d.host.Stat(ctx, to); err == nil {
		return d.host.WriteFile(ctx, to, file) // replaces it in one step
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := d.host.Mkdir(ctx, folder, conn.Attr{}); errors.Is(err, conn.ErrUnsafe) {
		return d.writeForOwner(ctx, to, file)
	} else if err != nil {
		return err
	}
	part := path.Join(folder, path.Base(name))
	err = d.host.WriteFile(ctx, part, file)
	if err == nil {
		err = d.host.Rename(ctx, part, to)
	}
	return errors.Join(err, d.remove(ctx, folder))
}

// writeForOwner writes a file into a folder of another user, such as that of a scheduled backup. Root
// makes no folder there, and that user has to be able to read the file.
func (d *directory) writeForOwner(ctx context.Context, to string, file conn.File) error {
	folder, err := conn.Follow(ctx, d.host, path.Dir(to))
	if err != nil {
		return err
	}
	file.Owner, file.Group = folder.Owner, folder.Group
	return d.host.WriteFile(ctx, to, file)
}

func (d *directory) Remove(ctx context.Context, name string) error {
	if err := checkName(name); err != nil {
		return d.explain(err)
	}
	return d.explain(errors.Join(d.remove(ctx, d.path(name)), d.remove(ctx, d.partFolder(name))))
}

func (d *directory) remove(ctx context.Context, p string) error {
	err := d.host.Remove(ctx, p, true)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// explain adds the place, and what to do.
func (d *directory) explain(err error) error {
	remedy := ""
	switch {
	case err == nil:
		return nil
	case errors.Is(err, syscall.ENOSPC) || strings.Contains(err.Error(), "No space left"):
		remedy = "; " + adviseOnSpace()
	case errors.Is(err, syscall.EROFS): // also what the service of a timer gets for a directory that is missing
		remedy = "; check that the directory exists, and that its disk is mounted read-write"
	case errors.Is(err, fs.ErrPermission):
		remedy = "; give the user that etcdplay runs as on that machine read and write permission on this directory"
	}
	return fmt.Errorf("%s: %w%s", describe(d.place), err, remedy)
}
