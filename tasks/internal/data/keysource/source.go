// Package keysource reads keys from wherever they are: the live cluster, its history, a backup, a snapshot or a data
// directory. It changes nothing, and leaves no data behind. It must not know what is done with the keys.
// Begin reading at Opener.Open.
package keysource

import (
	"context"
	"fmt"
	"iter"
	"os"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// historyTitle is the title of the revisions that the live cluster has not compacted yet, or that are recorded.
const historyTitle = "the cluster's history"

// Opener opens sources for the keys that a pattern selects. It is for one goroutine, and must be closed.
type Opener struct {
	Look    engine.Look // a File needs only Say and Progress
	Pattern keyset.Pattern

	live      *Cluster
	past      *keyset.History // of live
	pastNotes []string
	timeline  *Timeline          // of live
	backups   map[string]*Source // by their names
	account   *Account
	closers   []func()
}

// Source is one state of the keys. It can be read until its Opener is closed.
type Source struct {
	Name     Name   // a backup has its own name here, and a moment its revision, however it was chosen
	Title    string // for a sentence, such as: revision 7 of backup NAME, taken 2026-12-24T02:15:00Z
	Revision int64  // of the state; for deletions, the one before the first
	Notes    []string
	Mismatch string // the note that a moment does not have the recorded hash; "" if there is none

	Backup  *backup.Backup // for a moment, the one that it was built from; nil for another Kind
	Members []Member       // of the cluster that has written a file
	Sum     string         // the checksum at the end of a snapshot, hex; "" for the database of a data directory

	IsExport bool // the file is the output of keys ls, and Sum is that of its text

	opener    *Opener
	history   *keyset.History // nil if the keys are read from the live cluster
	deletions []keyset.Deletion
}

// Close frees the temporary files of all sources.
func (o *Opener) Close() {
	for _, release := range o.closers {
		release()
	}
	o.closers = nil
}

func (o *Opener) keep(f *os.File) {
	o.closers = append(o.closers, func() { _ = f.Close() }) // nothing that was written is kept
}

// Cluster returns the live cluster.
func (o *Opener) Cluster(ctx context.Context) (*Cluster, error) {
	if o.live == nil {
		session, err := examine.OpenSession(ctx, o.Look)
		if err != nil {
			return nil, err
		}
		o.live = &Cluster{Session: session, Pattern: o.Pattern}
	}
	return o.live, nil
}

// Open opens a source. An error wraps ErrNotInHistory if the live cluster does not have the revision or the deletion.
func (o *Opener) Open(ctx context.Context, n Name) (s *Source, err error) {
	s = &Source{Name: n, opener: o}
	switch n.Kind {
	case Live:
		err = s.openLive(ctx)
	case OneDeletion, AllDeletions:
		err = s.openDeletions(ctx)
	case Backup, Recorded:
		err = s.openBackup(ctx)
	case File:
		err = s.openFile(ctx)
	case HostFile:
		err = s.openHostFile(ctx)
	}
	return s, err
}

// OpenBackup opens the backup with this name, and fetches it only once.
func (o *Opener) OpenBackup(ctx context.Context, name string) (*Source, error) {
	if s := o.backups[name]; s != nil {
		return s, nil
	}
	s, err := o.Open(ctx, Name{Kind: Backup, Text: name})
	if err != nil {
		return nil, err
	}
	if o.backups == nil {
		o.backups = map[string]*Source{}
	}
	o.backups[name] = s
	return s, nil
}

func (s *Source) openLive(ctx context.Context) error {
	live, err := s.opener.Cluster(ctx)
	if err != nil {
		return err
	}
	if s.Name.Revision == 0 {
		s.Revision, err = live.ReadRevision(ctx)
		s.Title = fmt.Sprintf("revision %d of the live cluster", s.Revision)
		return err
	}
	s.Revision, s.Title = s.Name.Revision, fmt.Sprintf("revision %d of %s", s.Name.Revision, historyTitle)
	oldest, newest, err := live.FindRevisions(ctx)
	if err == nil && (s.Revision < oldest || s.Revision > newest) {
		err = fmt.Errorf("%s has revisions %d to %d, but not %d. For a compacted revision, use a backup; %s lists them. With a continuous backup, use %s",
			historyTitle, oldest, newest, s.Revision, advice.Inline("backups"), SpellMoment(fmt.Sprint(s.Revision)))
		return engine.Tag(err, ErrNotInHistory)
	}
	return err
}

func (s *Source) openDeletions(ctx context.Context) error {
	past, err := s.opener.ReadPast(ctx)
	if err != nil {
		return err
	}
	s.history, s.Notes = past.History, past.ListNotes()
	if s.deletions, err = s.history.ListDeletions(ctx); err != nil {
		return err
	}
	wanted := "no deletion"
	if s.Name.Kind == OneDeletion {
		wanted = fmt.Sprintf("no deletion at revision %d", s.Name.Revision)
		s.deletions = slices.DeleteFunc(s.deletions, func(d keyset.Deletion) bool { return !d.Has(s.Name.Revision) })
	}
	if len(s.deletions) == 0 {
		err := fmt.Errorf("%s has revisions %d to %d, and %s %s. %s lists the deletions. After a compaction, use a backup",
			historyTitle, s.history.Oldest, s.history.Newest, wanted, s.opener.Pattern.Where(), advice.Inline(s.opener.Pattern.Words("deleted")...))
		for _, note := range s.Notes {
			err = fmt.Errorf("%w\nNote: %s", err, note)
		}
		return engine.Tag(err, ErrNotInHistory)
	}
	span := s.deletions[0]
	for _, d := range s.deletions {
		span.First, span.Last = min(span.First, d.First), max(span.Last, d.Last)
	}
	s.Revision, s.Title = span.First-1, fmt.Sprintf("the %s %s of %s", s.Name.Text, span.When(), historyTitle)
	return nil
}

// Keys yields the keys, sorted by name.
func (s *Source) Keys(ctx context.Context) iter.Seq2[keyset.Key, error] {
	switch {
	case s.deletions != nil:
		return s.history.DeletedKeys(ctx, s.deletions...)
	case s.history != nil:
		return s.history.Keys(ctx)
	}
	return s.opener.live.ReadKeys(ctx, s.Revision)
}

// History returns all revisions that the source has, up to its own. notes say what it lacks.
func (s *Source) History(ctx context.Context) (h *keyset.History, notes []string, err error) {
	switch {
	case s.deletions != nil, s.IsExport:
		return nil, nil, fmt.Errorf("%s has only keys, and no history. Use a revision, a backup or a snapshot", s.Name)
	case s.history != nil:
		return s.history, nil, nil
	}
	if h, notes, err = s.opener.readLiveHistory(ctx); err != nil || s.Name.Revision == 0 {
		return h, notes, err
	}
	if s.Revision < h.Oldest {
		return nil, nil, fmt.Errorf("the history can be read only from revision %d on, so not up to %d", h.Oldest, s.Revision)
	}
	return h.Until(s.Revision), notes, nil
}
