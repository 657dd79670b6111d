package keysource

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/data/fetchdir"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
	"github.com/etcdplay/etcdplay/tasks/internal/format/packing"
)

// openBackup fetches the backup, or builds the moment, in a directory of its own, so that no decrypted copy stays.
func (s *Source) openBackup(ctx context.Context) error {
	l := s.opener.Look
	if s.opener.live != nil {
		l.Cluster.ID = s.opener.live.Cluster.ID
	}
	dir, err := fetchdir.NewScratch(l.StateDir)
	if err != nil {
		return err
	}
	defer dir.Close() // the open file stays readable
	fetched, err := backup.FetchSource(ctx, l, s.Name.Text, dir.Path)
	if err != nil {
		return err
	}
	b := fetched.Backup
	s.Name.Text, s.Backup = b.Name, &b
	s.Notes, s.Mismatch = fetched.Notes, fetched.Mismatch
	title := fmt.Sprintf("backup %s, taken %s", b.Name, b.Taken.UTC().Format(time.RFC3339))
	if s.Name.Kind == Recorded {
		s.Name.Text = SpellMoment(cmp.Or(fetched.At, fmt.Sprint(b.Revision)))
		title = "the continuous backup, recorded " + b.Taken.UTC().Format(time.RFC3339)
	}
	f, err := os.Open(fetched.Path)
	if err != nil {
		return err
	}
	s.opener.keep(f)
	return s.read(ctx, f, title)
}

func (s *Source) openFile(ctx context.Context) error {
	here, err := local.Dial("this machine")
	if err != nil {
		return err
	}
	file, isSnapshot, err := findDatabase(ctx, here, s.Name.Text, s.Name.Text)
	if err != nil {
		return err
	}
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	s.opener.keep(f)
	if isLocked(f) { // its etcd may overwrite the values before they are read
		return s.copyAndRead(ctx, here, file, s.Name.Text, isSnapshot)
	}
	return s.unpackAndRead(ctx, f, s.Name.Text, isSnapshot)
}

// isLocked reports whether an etcd has the database open. The lock is not kept, so that it does not delay a start.
func isLocked(f *os.File) bool {
	err := syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB)
	_ = syscall.Flock(int(f.Fd()), syscall.LOCK_UN) // closing the file ends the lock too
	return errors.Is(err, syscall.EWOULDBLOCK)
}

func (s *Source) openHostFile(ctx context.Context) error {
	host, err := s.opener.Look.At(ctx, s.Name.Host)
	if err != nil {
		return err
	}
	name := s.Name.Host + ":" + s.Name.Text
	file, isSnapshot, err := findDatabase(ctx, host, s.Name.Text, name)
	if err != nil {
		return err
	}
	return s.copyAndRead(ctx, host, file, name, isSnapshot)
}

// findDatabase returns the database of a data directory, or of its directory member. A file is returned as it is.
func findDatabase(ctx context.Context, host conn.Reader, given, name string) (file string, isSnapshot bool, err error) {
	file, isInDataDir, err := dbrows.Find(given, name, func(path string) (fs.FileMode, error) {
		info, err := conn.Follow(ctx, host, path)
		return info.Mode, err
	})
	return file, !isInDataDir, err
}

// copyAndRead reads a copy of a file. etcd may be running on it, as a member without a quorum does. The copy is
// intact if no commit came between its first page and its last.
func (s *Source) copyAndRead(ctx context.Context, host conn.Reader, file, name string, isSnapshot bool) error {
	info, err := conn.Follow(ctx, host, file)
	if err != nil {
		return err
	}
	f, err := keyset.CreateScratch()
	if err != nil {
		return err
	}
	s.opener.keep(f)
	s.opener.Look.Say("copying %s", name)
	from := conn.Stream(ctx, host, file)
	defer from.Close()
	for done := int64(0); err == nil; {
		var n int64
		n, err = io.CopyN(f, from, 4<<20)
		done += n
		s.opener.Look.Progress(done, info.Size)
	}
	if err != io.EOF {
		return fmt.Errorf("cannot copy %s to this machine: %w", name, err)
	}
	again := conn.Stream(ctx, host, file)
	defer again.Close()
	const metaPages = 2 << 16 // with the largest size of a page
	head, err := io.ReadAll(io.LimitReader(again, metaPages))
	if err != nil {
		return fmt.Errorf("cannot copy %s to this machine: %w", name, err)
	}
	if dbrows.HasChanged(f, bytes.NewReader(head)) {
		return fmt.Errorf("%s changed while it was read, because its etcd is running. Use the live cluster as the source, or stop that member", name)
	}
	return s.unpackAndRead(ctx, f, name, isSnapshot)
}

func (s *Source) unpackAndRead(ctx context.Context, f *os.File, name string, isSnapshot bool) error {
	head, _ := bufio.NewReader(io.NewSectionReader(f, 0, dbrows.Sector)).Peek(dbrows.Sector) // a shorter file has fewer bytes
	if packing.Find(head) != "" {
		var err error
		if f, err = s.opener.unpack(ctx, f, name); err != nil {
			return err
		}
	}
	if isExport(f) {
		return s.readExport(ctx, f, name)
	}
	title := "data directory " + name
	if isSnapshot {
		title = "snapshot " + name
	}
	if err := s.read(ctx, f, title); err != nil || s.Sum != "" {
		return err
	}
	s.Notes = append(s.Notes, name+" has no checksum, so not all damage can be detected. "+
		"If its etcd was killed, the writes of the last moment may be only in the WAL, which is not read")
	return nil
}

// unpack returns the snapshot in a file that is compressed or an archive.
func (o *Opener) unpack(ctx context.Context, packed *os.File, name string) (*os.File, error) {
	f, err := keyset.CreateScratch()
	if err != nil {
		return nil, err
	}
	o.keep(f)
	o.Look.Say("unpacking %s", name)
	_, err = packing.Unpack(ctx, f, packed, name)
	return f, err
}

// read reads the database in a file, whose title is for sentences.
func (s *Source) read(ctx context.Context, f *os.File, title string) error {
	s.opener.Look.Say("reading the keys of %s", title)
	db, err := s.opener.readDatabase(ctx, f, title)
	if err != nil {
		return err
	}
	h := db.history
	if s.Name.Revision != 0 {
		if s.Name.Revision < h.Oldest || s.Name.Revision > h.Newest {
			return fmt.Errorf("%s has revisions %d to %d, but not %d", title, h.Oldest, h.Newest, s.Name.Revision)
		}
		h = h.Until(s.Name.Revision)
	}
	s.history, s.Members, s.Sum = h, db.members, db.sum
	s.Notes = append(s.Notes, db.warnings...)
	s.Revision, s.Title = h.Newest, fmt.Sprintf("revision %d of %s", h.Newest, title)
	return nil
}
