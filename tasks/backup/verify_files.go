package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/backup/store"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// This file compares stored files with their checksums. Those are of the encrypted bytes, so it needs no private key.

// fileChecker reads the files of one place, and remembers its verdicts while their sizes and times stay the same.
type fileChecker struct {
	place  engine.BackupPlace
	atOnce int

	mu    sync.Mutex
	known map[fileVersion]fileVerdict
}

type fileVersion struct {
	name          string
	size, changed int64
	recorded      Sum // of a backup
}

// fileVerdict says that a file is intact if both errors are nil.
type fileVerdict struct {
	damage error
	unread error
	intact *segment.Name // the parts of a segment before the first bad one; nil if there are none
	at     time.Time
}

// checkedFile is the object of a backup, or else a segment.
type checkedFile struct {
	store.File
	backup  *Backup
	segment segment.Name
	fileVerdict
}

// fileScope chooses the files to check.
type fileScope struct {
	backup     string // its name; "" for all
	hasSegment func(segment.Name) bool
}

// checkedPlace is what a place had at one time.
type checkedPlace struct {
	listed time.Time
	files  []checkedFile // first the backups, newest first
	others []string      // beside the segments
	marks  []mark
}

func newFileChecker(p engine.BackupPlace, atOnce int) *fileChecker {
	return &fileChecker{place: p, atOnce: atOnce, known: map[fileVersion]fileVerdict{}}
}

// forget drops old verdicts, because a disk can change a file without changing its time.
func (c *fileChecker) forget(maxAge time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.known, func(_ fileVersion, v fileVerdict) bool { return time.Since(v.at) >= maxAge })
}

// check returns an error only if the place cannot be listed. It lists again if a merge or retention removes a file meanwhile.
func (c *fileChecker) check(ctx context.Context, l engine.Look, scope fileScope) (found checkedPlace, err error) {
	backups, err := store.Open(ctx, l, c.place)
	if err != nil {
		return found, err
	}
	defer backups.Close()
	segments, err := store.Open(ctx, l, locateSegments(c.place, l.Cluster.Name))
	if err != nil {
		return found, err
	}
	defer segments.Close()
	for range mostListings {
		if found, err = c.list(ctx, l, backups, segments, scope); err != nil {
			return found, err
		}
		c.readAll(ctx, backups, segments, found.files)
		hasVanished := slices.ContainsFunc(found.files, func(f checkedFile) bool { return errors.Is(f.unread, fs.ErrNotExist) })
		if !hasVanished {
			break
		}
	}
	return found, nil
}

// listingTimeout limits the listing of a place. Reading its files takes as long as they need.
const listingTimeout = 2 * time.Minute

func (c *fileChecker) list(ctx context.Context, l engine.Look, backups, segments store.Reader, scope fileScope) (found checkedPlace, err error) {
	ctx, cancel := context.WithTimeout(ctx, listingTimeout)
	defer cancel()
	found.listed = time.Now()
	prefix := l.Cluster.Name + "/" + scope.backup
	all, err := listPlace(ctx, l, c.place, prefix)
	if err != nil {
		return found, err
	}
	slices.SortStableFunc(all, compareAge)
	markSmall(all)
	objects, err := backups.List(ctx, prefix)
	if err != nil {
		return found, err
	}
	changed := map[string]time.Time{}
	for _, f := range objects {
		changed[f.Name] = f.Changed
	}
	for _, b := range all {
		name := b.Cluster + "/" + b.File
		found.files = append(found.files, checkedFile{Name: name, Size: b.Object.Size, Changed: changed[name], backup: &b})
	}
	files, err := segments.List(ctx, segmentFolder+"/")
	for _, f := range files {
		switch n, isSegment := segment.ParseName(path.Base(f.Name)); {
		case !isSegment:
			found.others = append(found.others, f.Name)
		case scope.hasSegment(n):
			found.files = append(found.files, checkedFile{File: f, segment: n})
		}
	}
	if err == nil && scope.backup == "" {
		found.marks, err = listMarks(ctx, backups, l.Cluster.Name) // last, since retention removes a mark before its segments
	}
	return found, err
}

// readAll gives each file its verdict. Once the place is unreachable, the other files are not tried.
func (c *fileChecker) readAll(ctx context.Context, backups, segments store.Reader, files []checkedFile) {
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	var group errgroup.Group
	group.SetLimit(c.atOnce)
	for i := range files {
		f := &files[i]
		group.Go(func() error {
			if f.backup != nil {
				f.fileVerdict = c.judgeBackup(ctx, backups, *f)
			} else {
				f.fileVerdict = c.read(ctx, segments, *f, Sum{})
			}
			if errors.Is(f.unread, conn.ErrUnreachable) {
				giveUp(f.unread)
			}
			return nil
		})
	}
	_ = group.Wait() // the verdicts have the errors
}

func (c *fileChecker) judgeBackup(ctx context.Context, from store.Reader, f checkedFile) fileVerdict {
	switch b := f.backup; {
	case b.State == Newer, b.isUnread:
		return fileVerdict{unread: errors.New(b.Problem)}
	case b.State == Damaged:
		return fileVerdict{damage: fmt.Errorf("backup %s is damaged: %s", b.Name, b.Problem)}
	case b.Checksum != "" && b.Checksum != b.computeChecksum():
		return fileVerdict{damage: fmt.Errorf("backup %s is damaged: its metadata file does not match its own checksum", b.Name)}
	}
	return c.read(ctx, from, f, f.backup.Object)
}

// read downloads a file, unless its verdict is known. recorded is what the record of a backup says.
func (c *fileChecker) read(ctx context.Context, from store.Reader, f checkedFile, recorded Sum) fileVerdict {
	version := fileVersion{f.Name, f.Size, f.Changed.UnixNano(), recorded}
	c.mu.Lock()
	v, isKnown := c.known[version]
	c.mu.Unlock()
	if isKnown {
		return v
	}
	v = f.download(ctx, from)
	if v.unread != nil {
		v.unread = cmp.Or(context.Cause(ctx), v.unread)
		return v
	}
	v.at = time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.known[version] = v
	return v
}

func (f checkedFile) download(ctx context.Context, from store.Reader) fileVerdict {
	if err := ctx.Err(); err != nil {
		return fileVerdict{unread: err}
	}
	file, err := from.Read(ctx, f.Name)
	if err != nil {
		return fileVerdict{unread: err}
	}
	defer file.Close()
	in := newSource(ctx, file, func(int64) {})
	if f.backup != nil {
		return judgeObject(*f.backup, in)
	}
	return judgeSegment(f.segment, in)
}

func judgeObject(b Backup, in *source) fileVerdict {
	var mismatch error
	if b.Checksum == "" && !b.encrypted() { // nothing else vouches for the snapshot's checksum
		_, mismatch = unpackTo(io.Discard, in, nil, b.Record)
	}
	if in.err != nil {
		return fileVerdict{unread: in.err}
	}
	if _, err := io.Copy(io.Discard, in); err != nil {
		return fileVerdict{unread: err}
	}
	if got := in.sum(); got != b.Object {
		return fileVerdict{damage: fmt.Errorf("backup %s is damaged: it has %s, but %s was stored", b.Name, got, b.Object)}
	}
	if mismatch != nil {
		return fileVerdict{damage: fmt.Errorf("backup %s is damaged: %w", b.Name, mismatch)}
	}
	return fileVerdict{}
}

func judgeSegment(n segment.Name, in *source) (v fileVerdict) {
	for p, err := range segment.ReadParts(n, in) {
		switch {
		case err == nil:
			v.intact = new(n.Extend(p.Name()))
		case in.err != nil: // a broken connection can look like the end of the file
			v.unread = in.err
		case errors.Is(err, segment.ErrDamaged):
			v.damage = err
		default:
			v.unread = err
		}
	}
	return v
}

// verifyFrom is the Verify of a recorder.Destination.
func (c *fileChecker) verifyFrom(ctx context.Context, l engine.Look, chain segment.Chain, base segment.Base) (damage string, unread error) {
	isNeeded := func(n segment.Name) bool { return n.Chain == chain && n.Last > base.Revision }
	found, err := c.check(ctx, l, fileScope{backup: base.Name, hasSegment: isNeeded})
	if err != nil {
		return "", err
	}
	if len(found.files) == 0 || found.files[0].backup == nil {
		return "", fmt.Errorf("backup %s was removed meanwhile", base.Name)
	}
	for _, f := range found.files {
		if f.damage != nil {
			return f.damage.Error(), nil
		}
		unread = cmp.Or(unread, f.unread)
	}
	return "", unread
}
