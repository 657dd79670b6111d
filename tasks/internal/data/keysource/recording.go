package keysource

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// Account is what the backup destinations have.
type Account struct {
	*backup.Account
	Unlisted error // of the destinations that did not answer
}

// listingTimeout keeps a backup destination from blocking a command that can do without it.
const listingTimeout = time.Minute

// ReadAccount lists the destinations at its first call. If the live cluster was reached, and is behind one of its own
// sources, the account has that break, although no recorder may have seen it.
func (o *Opener) ReadAccount(ctx context.Context) (*Account, error) {
	if o.account != nil {
		return o.account, nil
	}
	listing, cancel := context.WithTimeout(ctx, listingTimeout)
	defer cancel()
	places := backup.ReadPlaces(listing, o.Look)
	a := &Account{Account: backup.NewAccount(places, time.Now())}
	for _, c := range places {
		a.Unlisted = errors.Join(a.Unlisted, c.Err)
	}
	if o.live != nil && len(a.Sources) > 0 {
		id := o.live.Cluster.ID
		revision, err := o.live.ReadRevision(ctx) // after the listing, so that no intact source is ahead
		if err != nil {
			return nil, err
		}
		isAhead := func(s sources.Source) bool { return s.Revision > revision }
		if slices.ContainsFunc(a.Within(a.PresentHistory(id)).Sources, isAhead) {
			a.List = a.EndHistory(id, revision, time.Now())
		}
	}
	o.account = a
	return a, ctx.Err()
}

// Recording is what a continuous backup has of one history.
type Recording struct {
	IsLive bool // the live cluster continues that history

	opener   *Opener
	ranges   []segment.Range  // by their first revision
	others   []sources.Source // the recordings of other histories
	notes    []string
	unlisted error
}

// FindRecording returns the recording of the source's history. A file counts as being of the live cluster's.
func (s *Source) FindRecording(ctx context.Context) (*Recording, error) {
	o := s.opener
	a, err := o.ReadAccount(ctx)
	if err != nil {
		return nil, err
	}
	var live sources.History
	if o.live != nil {
		live = a.PresentHistory(o.live.Cluster.ID)
	}
	history := live
	if s.Backup != nil {
		history = a.HistoryOf(sources.Source{ClusterID: s.Backup.ClusterID, Begin: s.Backup.Taken})
	}
	r := &Recording{IsLive: o.live != nil && history == live, opener: o, ranges: a.RangesOf(history), unlisted: a.Unlisted}
	r.others = lists.Filter(a.Sources, func(other sources.Source) bool {
		return other.Kind == sources.Recording && a.HistoryOf(other) != history
	})
	if len(r.others) > 0 {
		end := r.others[len(r.others)-1].End.UTC().Format(time.RFC3339Nano)
		r.notes = []string{"the continuous backup also has another history, as after a restore, which is not part of this one. To see its changes: " +
			advice.Inline(o.Pattern.Words("log", "--at", end)...)}
	}
	return r, nil
}

func (r *Recording) findEnd() (revision int64) {
	for _, stretch := range r.ranges {
		revision = max(revision, stretch.Last)
	}
	return revision
}

// MayContinue reports whether later revisions are recorded, or may be in a destination that did not answer.
func (r *Recording) MayContinue(revision int64) bool {
	return r.findEnd() > revision || r.unlisted != nil
}

// Scan gives the recorded changes after a revision to visit, in their order. The name and the value are valid only
// during the call. end is the last recorded revision, and unread says why some changes were left out.
func (r *Recording) Scan(ctx context.Context, after int64, visit func(r keyset.Row, value []byte)) (end int64, unread error) {
	p := replay{Recording: r, until: r.findEnd()}
	p.visit = func(r keyset.Row, value []byte) error {
		visit(r, value)
		return nil
	}
	if first := p.until - mostSearched; after < first {
		after = first
		unread = fmt.Errorf("the continuous backup before revision %d, because that would take too long", first)
	}
	err := p.readAll(ctx, after)
	return p.until, cmp.Or(err, p.unread, r.unlisted, unread)
}

// NameMoment returns the source for a recorded revision. ok is false if it cannot be restored. next is when the following
// revision was recorded, or zero. If a newer history may have the same revision, only that time can name it.
func (r *Recording) NameMoment(revision int64, next time.Time) (n Name, ok bool) {
	own := lists.Find(r.ranges, func(stretch segment.Range) bool {
		return len(stretch.Bases) > 0 && stretch.Bases[0].Revision <= revision && revision <= stretch.Last
	})
	if own == nil {
		return n, false
	}
	at := fmt.Sprint(revision)
	isShadowed := slices.ContainsFunc(r.others, func(s sources.Source) bool { return s.End.After(own.Until) && s.Revision >= revision })
	switch {
	case r.IsLive, !isShadowed:
	case revision == own.Last:
		at = own.Until.UTC().Format(time.RFC3339Nano)
	case next.IsZero():
		return n, false
	default:
		at = next.Add(-time.Nanosecond).UTC().Format(time.RFC3339Nano)
	}
	return Name{Kind: Recorded, Text: SpellMoment(at)}, true
}
