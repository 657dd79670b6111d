package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"

	"filippo.io/age"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/format/agekeys"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
)

// This file reads the parts of a chain, each from the first destination that has it intact.

// SegmentCopy is a segment in one place.
type SegmentCopy struct {
	segment.Name
	place   string
	waitsAt string // its path on this machine, if a recorder has yet to store it in the place
}

// listCopies returns the segments of all places, sorted. The error joins those of the places that did not answer.
func listCopies(ctx context.Context, l engine.Look, places []engine.BackupPlace) (all []SegmentCopy, err error) {
	listings := lists.MapParallel(places, func(p engine.BackupPlace) Contents {
		c := Contents{Place: p}
		c.Err = c.readSegments(ctx, l)
		return c
	})
	for _, found := range listings {
		err = errors.Join(err, found.Err)
		all = append(all, found.Copies...)
	}
	return sortCopies(dropForeign(all)), err
}

// sortCopies sorts segments by their first part, and of two with the same the longer first.
func sortCopies(all []SegmentCopy) []SegmentCopy {
	slices.SortStableFunc(all, func(a, b SegmentCopy) int {
		return cmp.Or(cmp.Compare(a.FirstPart, b.FirstPart), cmp.Compare(b.LastPart, a.LastPart))
	})
	return all
}

// partReader reads a chain once. It must be closed.
type partReader struct {
	look   engine.Look
	places []engine.BackupPlace
	copies []SegmentCopy // as listCopies returns them
	chain  segment.Chain
	// take gets the decrypted payload of each part, and reports whether it wants more. Its error ends the reading.
	take func(h segment.Header, compressed []byte) (wantsMore bool, err error)

	reached  int64 // the revision up to which nothing is missing; at first that of the backup
	lastPart int64
	isDone   bool
	problems []error // of copies that could not be read to their end

	opened map[string]*placeReader
	failed map[SegmentCopy]bool
}

// placeReader is a place whose segments are being read.
type placeReader struct {
	store.Reader
	keys []age.Identity
	err  error // why it cannot be read any more
}

// mostListings is how often the places are listed again because a file has vanished. The recorder removes files only
// after it has merged them, at most a few times an hour.
const mostListings = 5

// read goes on until take has enough, or no copy continues the chain. Only an error of take or ctx is returned.
func (r *partReader) read(ctx context.Context) error {
	r.opened, r.failed = map[string]*placeReader{}, map[SegmentCopy]bool{}
	for listings, i := 0, 0; i < len(r.copies) && !r.isDone; i++ {
		c := r.copies[i]
		if !r.canContinue(c) {
			continue
		}
		problem, err := r.readCopy(ctx, c)
		switch {
		case err != nil || ctx.Err() != nil:
			return cmp.Or(ctx.Err(), err)
		case errors.Is(problem, fs.ErrNotExist) && listings < mostListings:
			listings++
			r.copies, _ = listCopies(ctx, r.look, r.places) // what a place does not list is reported as missing
			i = -1
		case problem != nil:
			r.failed[c] = true
			r.problems = append(r.problems, fmt.Errorf("in %s, %w", c.place, problem))
		}
	}
	return nil
}

// canContinue reports whether a copy has parts that follow without a missing revision. The part with the backup's own
// revision is among them, since it proves that both are of one history.
func (r *partReader) canContinue(c SegmentCopy) bool {
	isAway := c.waitsAt == "" && r.opened[c.place] != nil && r.opened[c.place].err != nil
	isLost := r.failed[c] || isAway
	isNext := c.LastPart > r.lastPart && c.After <= r.reached && r.reached <= c.Last
	return c.Chain == r.chain && isNext && !isLost
}

// readCopy returns the problem of the copy apart from the error of take.
func (r *partReader) readCopy(ctx context.Context, c SegmentCopy) (problem, err error) {
	place := r.open(ctx, c.place)
	file, problem := place.openCopy(ctx, c)
	if problem != nil {
		return problem, nil
	}
	defer file.Close()
	for p, problem := range segment.ReadParts(c.Name, file) {
		if problem != nil {
			return problem, nil
		}
		if p.Number <= r.lastPart || p.Last < r.reached {
			continue
		}
		compressed, problem := p.Decrypt(place.keys)
		if problem != nil {
			return explainDecryption(problem, c, place.keys), nil
		}
		wantsMore, err := r.take(p.Header, compressed)
		r.reached, r.lastPart, r.isDone = p.Last, p.Number, !wantsMore
		if err != nil || r.isDone {
			return nil, err
		}
	}
	return nil, nil
}

func (p *placeReader) openCopy(ctx context.Context, c SegmentCopy) (io.ReadCloser, error) {
	switch {
	case c.waitsAt != "":
		return os.Open(c.waitsAt)
	case p.err != nil:
		return nil, p.err
	}
	file, err := p.Read(ctx, SegmentFile(c.Name))
	if errors.Is(err, conn.ErrUnreachable) {
		p.err = err
	}
	return file, err
}

func explainDecryption(err error, c SegmentCopy, keys []age.Identity) error {
	if len(keys) == 0 || errors.As(err, new(*age.NoIdentityMatchError)) {
		return fmt.Errorf("segment %s is encrypted for other keys than those in identity_files; add a file with its private key to the backup block %q", c.Name, c.place)
	}
	return fmt.Errorf("segment %s %w: it cannot be decrypted: %v", c.Name, segment.ErrDamaged, err)
}

func (r *partReader) open(ctx context.Context, name string) *placeReader {
	if r.opened[name] == nil {
		p := *lists.Find(r.places, func(p engine.BackupPlace) bool { return p.Name == name })
		place := &placeReader{}
		place.keys, _ = agekeys.Read(p.IdentityFiles) // a key that is needed and not read is reported with its segment
		if reader, err := store.Open(ctx, r.look, LocateSegments(p, r.look.Cluster.Name)); err != nil {
			place.err = err
		} else {
			place.Reader = reader
		}
		r.opened[name] = place
	}
	return r.opened[name]
}

func (r *partReader) close() {
	for _, place := range r.opened {
		if place.Reader != nil {
			_ = place.Close() // nothing was written
		}
	}
}
