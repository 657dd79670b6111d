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
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
)

// This file compares stored files with their checksums. Those are of the encrypted bytes, so it needs no private key.

// fileChecker reads the files of one place, and remembers its verdicts while their sizes and times stay the same.
type fileChecker struct {
	place  engine.BackupPlace
	atOnce int

	mu    sync.Mutex
	known map[fileVersion]FileVerdict
}

type fileVersion struct {
	name          string
	size, changed int64
	recorded      Sum // of a backup
}

// FileVerdict says that a file is intact if both errors are nil.
type FileVerdict struct {
	Damage error
	Unread error
	Intact *segment.Name // the parts of a segment before the first bad one; nil if there are none
	at     time.Time
}

// checkedFile is the object of a backup, or else a segment.
type checkedFile struct {
	store.File
	backup  *Backup
	segment segment.Name
	FileVerdict
}

// FileScope chooses the files to check.
type FileScope struct {
	backup     string // its name; "" for all
	HasSegment func(segment.Name) bool
}

// checkedPlace is what a place had at one time.
type checkedPlace struct {
	listed time.Time
	Files  []checkedFile // first the backups, newest first
	others []string      // beside the segments
	marks  []Mark
}

func NewFileChecker(p engine.BackupPlace, atOnce int) *fileChecker {
	return &fileChecker{place: p, atOnce: atOnce, known: map[fileVersion]FileVerdict{}}
}

// Forget drops old verdicts, because a disk can change a file without changing its time.
func (c *fileChecker) Forget(maxAge time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.known, func(_ fileVersion, v FileVerdict) bool { return time.Since(v.at) >= maxAge })
}

// Check returns an error only if the place cannot be listed. It lists again if a merge or retention removes a file meanwhile.
func (c *fileChecker) Check(ctx context.Context, l engine.Look, scope FileScope) (found checkedPlace, err error) {
	backups, err := store.Open(ctx, l, c.place)
	if err != nil {
		return found, err
	}
	defer backups.Close()
	segments, err := store.Open(ctx, l, LocateSegments(c.place, l.Cluster.Name))
	if err != nil {
		return found, err
	}
	defer segments.Close()
	for range mostListings {
		if found, err = c.list(ctx, l, backups, segments, scope); err != nil {
			return found, err
		}
		c.readAll(ctx, backups, segments, found.Files)
		hasVanished := slices.ContainsFunc(found.Files, func(f checkedFile) bool { return errors.Is(f.Unread, fs.ErrNotExist) })
		if !hasVanished {
			break
		}
	}
	return found, nil
}

// listingTimeout limits the listing of a place. Reading its files takes as long as they need.
const listingTimeout = 2 * time.Minute

func (c *fileChecker) list(ctx context.Context, l engine.Look, backups, segments store.Reader, scope FileScope) (found checkedPlace, err error) {
	ctx, cancel := context.WithTimeout(ctx, listingTimeout)
	defer cancel()
	found.listed = time.Now()
	prefix := l.Cluster.Name + "/" + scope.backup
	all, err := ListPlace(ctx, l, c.place, prefix)
	if err != nil {
		return found, err
	}
	slices.SortStableFunc(all, CompareAge)
	MarkSmall(all)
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
		found.Files = append(found.Files, checkedFile{Name: name, Size: b.Object.Size, Changed: changed[name], backup: &b})
	}
	files, err := segments.List(ctx, SegmentFolder+"/")
	for _, f := range files {
		switch n, isSegment := segment.ParseName(path.Base(f.Name)); {
		case !isSegment:
			found.others = append(found.others, f.Name)
		case scope.HasSegment(n):
			found.Files = append(found.Files, checkedFile{File: f, segment: n})
		}
	}
	if err == nil && scope.backup == "" {
		found.marks, err = ListMarks(ctx, backups, l.Cluster.Name) // last, since retention removes a mark before its segments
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
				f.FileVerdict = c.judgeBackup(ctx, backups, *f)
			} else {
				f.FileVerdict = c.read(ctx, segments, *f, Sum{})
			}
			if errors.Is(f.Unread, conn.ErrUnreachable) {
				giveUp(f.Unread)
			}
			return nil
		})
	}
	_ = group.Wait() // the verdicts have the errors
}

func (c *fileChecker) judgeBackup(ctx context.Context, from store.Reader, f checkedFile) FileVerdict {
	switch b := f.backup; {
	case b.State == Newer, b.isUnread:
		return FileVerdict{Unread: errors.New(b.Problem)}
	case b.State == Damaged:
		return FileVerdict{Damage: fmt.Errorf("backup %s is damaged: %s", b.Name, b.Problem)}
	case b.Checksum != "" && b.Checksum != b.ComputeChecksum():
		return FileVerdict{Damage: fmt.Errorf("backup %s is damaged: its metadata file does not match its own checksum", b.Name)}
	}
	return c.read(ctx, from, f, f.backup.Object)
}

// read downloads a file, unless its verdict is known. recorded is what the record of a backup says.
func (c *fileChecker) read(ctx context.Context, from store.Reader, f checkedFile, recorded Sum) FileVerdict {
	version := fileVersion{f.Name, f.Size, f.Changed.UnixNano(), recorded}
	c.mu.Lock()
	v, isKnown := c.known[version]
	c.mu.Unlock()
	if isKnown {
		return v
	}
	v = f.download(ctx, from)
	if v.Unread != nil {
		v.Unread = cmp.Or(context.Cause(ctx), v.Unread)
		return v
	}
	v.at = time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.known[version] = v
	return v
}

func (f checkedFile) download(ctx context.Context, from store.Reader) FileVerdict {
	if err := ctx.Err(); err != nil {
		return FileVerdict{Unread: err}
	}
	file, err := from.Read(ctx, f.Name)
	if err != nil {
		return FileVerdict{Unread: err}
	}
	defer file.Close()
	in := NewSource(ctx, file, func(int64) {})
	if f.backup != nil {
		return JudgeObject(*f.backup, in)
	}
	return JudgeSegment(f.segment, in)
}

func JudgeObject(b Backup, in *Source) FileVerdict {
	var mismatch error
	if b.Checksum == "" && !b.encrypted() { // nothing else vouches for the snapshot's checksum
		_, mismatch = UnpackTo(io.Discard, in, nil, b.Record)
	}
	if in.err != nil {
		return FileVerdict{Unread: in.err}
	}
	if _, err := io.Copy(io.Discard, in); err != nil {
		return FileVerdict{Unread: err}
	}
	if got := in.Sum(); got != b.Object {
		return FileVerdict{Damage: fmt.Errorf("backup %s is damaged: it has %s, but %s was stored", b.Name, got, b.Object)}
	}
	if mismatch != nil {
		return FileVerdict{Damage: fmt.Errorf("backup %s is damaged: %w", b.Name, mismatch)}
	}
	return FileVerdict{}
}

func JudgeSegment(n segment.Name, in *Source) (v FileVerdict) {
	for p, err := range segment.ReadParts(n, in) {
		switch {
		case err == nil:
			v.Intact = new(n.Extend(p.Name()))
		case in.err != nil: // a broken connection can look like the end of the file
			v.Unread = in.err
		case errors.Is(err, segment.ErrDamaged):
			v.Damage = err
		default:
			v.Unread = err
		}
	}
	return v
}

// VerifyFrom is the Verify of a recorder.Destination.
func (c *fileChecker) VerifyFrom(ctx context.Context, l engine.Look, chain segment.Chain, base segment.Base) (damage string, unread error) {
	isNeeded := func(n segment.Name) bool { return n.Chain == chain && n.Last > base.Revision }
	found, err := c.Check(ctx, l, FileScope{backup: base.Name, HasSegment: isNeeded})
	if err != nil {
		return "", err
	}
	if len(found.Files) == 0 || found.Files[0].backup == nil {
		return "", fmt.Errorf("backup %s was removed meanwhile", base.Name)
	}
	for _, f := range found.Files {
		if f.Damage != nil {
			return f.Damage.Error(), nil
		}
		unread = cmp.Or(unread, f.Unread)
	}
	return "", unread
}
