package keys

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/data/keysource"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// Without a named source, nothing but the missing keys says what the operator wants back. So the search goes on by itself
// only where there is one answer, and else lists the candidates. choose.go has that decision; this file gathers its facts.

// findings is what the cluster's history, its recording and the newest backup say about the missing keys.
type findings struct {
	past       *keysource.Timeline
	deletions  []keyset.Deletion
	backups    []*keysource.Source // that were read
	unread     error               // why newer backups or the recording were not
	older      int                 // how many backups are older than those that were read
	notes      []string
	candidates []candidate

	isLostUnread bool // the cluster has lost writes, and their recording could not be read
	overwritten  overwrites
	explained    map[string]bool // the names of the keys whose deletion is known
	returns      []int64         // revisions that have created a key again with its value from a backup
}

// candidate is a source that has missing keys.
type candidate struct {
	from    string // the argument that names it
	text    string
	missing int // that no other candidate explains better

	// Only one of these is set.
	deletion *keyset.Deletion
	backup   *keysource.Source
	gap      *keyset.Span // in which the keys went missing
	lost     *sources.Source
}

// compareUnnamed finds the source.
func (s *search) compareUnnamed(ctx context.Context) error {
	f, err := s.findCandidates(ctx)
	if err != nil {
		return err
	}
	if len(f.candidates) == 0 {
		return s.compareWithoutCandidate(ctx, f)
	}
	only, isOneAct := f.candidates[0], true
	if only.deletion != nil && len(f.candidates) == 1 {
		if isOneAct, err = f.past.IsOneAct(ctx, *only.deletion); err != nil {
			return err
		}
	}
	if doubt := f.findDoubt(isOneAct); doubt != "" {
		return s.askForSource(doubt, f)
	}
	switch {
	case only.backup != nil:
		err = s.compareSource(ctx, only.backup)
		if err == nil && s.later.text != "" {
			return s.askForLater(f)
		}
		s.Source.Why = "only this backup has missing keys; no deletion in " + f.describeHistory() + " explains any"
	default:
		err = s.compareNamed(ctx, keysource.NameDeletion(only.deletion.Revision))
		s.Source.Why = fmt.Sprintf("%s. No other key is missing in %s", only.text, f.describeSources())
		f.notes = append(f.notes, f.overwritten.describe(s.args.pattern())...)
	}
	s.Source.Notes = append(s.Source.Notes, slices.DeleteFunc(f.listNotes(), func(note string) bool { return slices.Contains(s.Source.Notes, note) })...)
	return err
}

func (s *search) findCandidates(ctx context.Context) (f findings, err error) {
	if f.past, err = s.opener.ReadPast(ctx); err != nil {
		return f, err
	}
	f.notes, f.unread = f.past.ListNotes(), f.past.Unread
	if f.deletions, err = f.past.ListDeletions(ctx); err != nil {
		return f, err
	}
	f.explained = map[string]bool{}
	for k, err := range f.past.DeletedKeys(ctx, f.deletions...) {
		if err != nil {
			return f, err
		}
		f.explained[string(k.Name)] = !k.Leased
	}
	if err := f.readLastRows(ctx); err != nil {
		return f, err
	}
	for i, d := range f.deletions {
		if d.Missing > 0 {
			f.candidates = append(f.candidates, describeDeletion(&f.deletions[i]))
		}
	}
	account, err := s.opener.ReadAccount(ctx)
	if err != nil {
		return f, err
	}
	s.openBackups(ctx, &f, account)
	if err := s.addLost(ctx, &f, account.FindLost(s.live.Cluster.ID)); err != nil {
		return f, err
	}
	err = f.addStates(ctx)
	return f, cmp.Or(err, ctx.Err())
}

// readLastRows finds the keys that were overwritten, and those that an earlier deletion does not explain because
// they came back and vanished in a gap.
func (f *findings) readLastRows(ctx context.Context) error {
	for r, err := range f.past.LastRows(ctx) {
		switch {
		case err != nil:
			return err
		case r.Deleted && !f.past.Knows(r.Revision):
			delete(f.explained, string(r.Name))
		case r.Version > 1 && !r.Leased:
			f.overwritten.add(r)
		}
	}
	return nil
}

// addStates adds the backups and the last moment before each gap. The newest that has a missing key explains it.
func (f *findings) addStates(ctx context.Context) error {
	backups := f.backups
	for _, gap := range slices.Backward(f.past.Gaps) {
		for ; len(backups) > 0 && backups[0].Revision > gap.After; backups = backups[1:] {
			if err := f.addBackup(ctx, backups[0]); err != nil {
				return err
			}
		}
		if err := f.addGap(ctx, gap); err != nil {
			return err
		}
	}
	for _, b := range backups {
		if err := f.addBackup(ctx, b); err != nil {
			return err
		}
	}
	return nil
}

func (f *findings) addGap(ctx context.Context, gap keyset.Span) error {
	name, ok := f.past.NameState(gap.After, time.Time{})
	if !ok {
		f.unread = cmp.Or(f.unread, errors.New(keysource.DescribeGap(gap)))
		return nil
	}
	l, err := f.findLoss(ctx, f.past.Until(gap.After).Keys(ctx))
	if l.unexplained > 0 {
		text := l.describe(fmt.Sprintf("revision %d of the continuous backup, the last before a gap", gap.After))
		f.candidates = append(f.candidates, candidate{from: name.String(), text: text, missing: l.unexplained, gap: &gap})
	}
	return err
}

func describeDeletion(d *keyset.Deletion) candidate {
	return candidate{from: keysource.NameDeletion(d.Revision).String(), text: d.String(), missing: d.Missing, deletion: d}
}

// openBackups opens the newest backup of this cluster that can be read. If that is much smaller than the one before
// it, it may have been taken after the accident, so the last full-size backup is opened too.
func (s *search) openBackups(ctx context.Context, f *findings, account *keysource.Account) {
	id := s.live.Cluster.ID
	all := lists.Filter(account.Sources, func(b sources.Source) bool { return b.Kind == sources.Backup })
	own := lists.Filter(all, func(b sources.Source) bool { return b.MayBeOf(id) })
	if len(own) == 0 && len(all) > 0 {
		f.notes = append(f.notes, "the backups have another cluster ID, as after a restore. To use one, set from to its name")
	}
	wanted := "" // any
	for _, b := range own {
		if len(f.backups) > 0 && b.Name != wanted {
			f.older++
			continue
		}
		opened, err := s.opener.OpenBackup(ctx, b.Name)
		if err != nil {
			f.unread = cmp.Or(f.unread, err) // a missing key is the same error for each
			continue
		}
		f.backups = append(f.backups, opened)
		if larger := opened.Backup.SmallerThan; larger != nil {
			wanted = larger.Name
		}
		if b.ClusterID == id && account.HistoryOf(b) != account.PresentHistory(id) {
			f.notes = append(f.notes, "backup "+b.Name+" is from before the cluster was started on old or empty data")
		}
	}
}

// addLost offers the end of a recording that the cluster has not continued. It is not part of the cluster's history,
// but has later values than its backups. lost may be nil.
func (s *search) addLost(ctx context.Context, f *findings, lost *sources.Source) error {
	if lost == nil || lost.Kind != sources.Recording {
		return nil
	}
	name := keysource.Name{Kind: keysource.Recorded, Text: keysource.SpellMoment(lost.End.UTC().Format(time.RFC3339Nano))}
	opened, err := s.opener.Open(ctx, name)
	if err != nil {
		f.unread, f.isLostUnread = cmp.Or(f.unread, err), true
		return nil
	}
	l, err := f.findLoss(ctx, opened.Keys(ctx))
	if l.unexplained > 0 {
		f.candidates = append(f.candidates, candidate{from: name.String(), text: l.describe(opened.Title), missing: l.unexplained, lost: lost})
	}
	return err
}

// loss is what a state of the keys has that the cluster lacks.
type loss struct {
	missing     int    // keys without a lease
	unexplained int    // those of them whose deletion is not known
	example     []byte // of the unexplained ones
}

// findLoss compares a state with the end of the cluster's history. Its missing keys count as explained afterwards.
func (f *findings) findLoss(ctx context.Context, then iter.Seq2[keyset.Key, error]) (l loss, err error) {
	for pair, err := range keyset.Join(then, f.past.Keys(ctx)) {
		then, now := pair.Left, pair.Right
		isExplained := f.explained[string(then.Name)]
		switch {
		case err != nil:
			return l, err
		case then.Name == nil, then.Leased:
		case now.Name == nil && isExplained:
			l.missing++
		case now.Name == nil:
			l.missing, l.unexplained = l.missing+1, l.unexplained+1
			if l.example == nil {
				l.example = then.Name
			}
			f.explained[string(then.Name)] = true
		case !bytes.Equal(then.Value, now.Value):
		case now.Created > then.Modified && !isExplained:
			f.returns = append(f.returns, now.Created)
		}
	}
	return l, nil
}

func (l loss) describe(where string) string {
	text := fmt.Sprintf("%s, such as %s, in %s", prose.Count(l.unexplained, "missing key"), keyset.Show(l.example), where)
	if l.missing > l.unexplained {
		text += fmt.Sprintf("; it also has %d of the other missing keys, whose values may be older there", l.missing-l.unexplained)
	}
	return text
}

func (f *findings) addBackup(ctx context.Context, b *keysource.Source) error {
	l, err := f.findLoss(ctx, b.Keys(ctx))
	if l.unexplained > 0 {
		f.candidates = append(f.candidates, candidate{from: b.Name.String(), text: l.describe(b.Title), missing: l.unexplained, backup: b})
	}
	return err
}

// compareWithoutCandidate makes a comparison that writes nothing, or says why that would not be true.
func (s *search) compareWithoutCandidate(ctx context.Context, f findings) error {
	pattern, searched := s.live.Pattern, f.describeSources()
	notes := strings.Join(append([]string{""}, f.listNotes()...), "\nNote: ")
	switch hasKeys, err := f.hasKeys(ctx); {
	case err != nil:
		return err
	case f.isIncomplete():
		return fmt.Errorf("no key without a lease was deleted %s in %s, and a backup could not be read, so it is not known whether keys are missing: %w", pattern.Where(), searched, f.unread)
	case !hasKeys:
		return fmt.Errorf("no key matches %s in %s. Check the prefix: %s shows the prefixes that exist%s", pattern, searched, advice.Inline("keys", "top"), notes)
	case len(f.backups) == 0 && !f.past.IsComplete():
		return fmt.Errorf("no key without a lease was deleted %s in %s, unless it exists again, and there is no backup of this cluster to compare with. "+
			"Check the prefix, or set from to a snapshot%s", pattern.Where(), searched, notes)
	case s.args.Overwrite:
		return s.askForOverwrite(f)
	}
	f.notes = append(f.notes, f.overwritten.describe(s.args.pattern())...)
	onlyLeased := keyset.Deletion{First: f.past.Oldest, Last: f.past.Newest}
	from := source{Text: searched, Revision: f.past.Newest, Untouched: f.past.Newest, Notes: f.listNotes()}
	return s.compare(ctx, from, f.past.DeletedKeys(ctx, onlyLeased))
}

// hasKeys reports whether the pattern matches a key in any of the sources.
func (f findings) hasKeys(ctx context.Context) (bool, error) {
	for _, err := range f.past.Rows(ctx) {
		return true, err
	}
	for _, b := range f.backups {
		for _, err := range b.Keys(ctx) {
			return true, err
		}
	}
	return false, nil
}

func (f findings) describeHistory() string {
	return fmt.Sprintf("revisions %d to %d of the cluster's history", f.past.Oldest, f.past.Newest)
}

// describeSources names what was read.
func (f findings) describeSources() string {
	names := []string{f.describeHistory()}
	for _, b := range f.backups {
		names = append(names, "backup "+b.Name.Text)
	}
	return strings.Join(names, " or in ")
}

// listNotes says what was not read.
func (f findings) listNotes() []string {
	notes := slices.Clone(f.notes)
	if f.unread != nil {
		notes = lists.AppendNew(notes, keysource.NoteUnread(f.unread))
	}
	if f.older > 0 && !f.past.IsComplete() {
		notes = append(notes, fmt.Sprintf("not read: %s. To see what one of them has that the cluster lacks: %s",
			prose.Count(f.older, "older backup"), advice.Inline(f.past.Pattern.Words("diff", "--from", "NAME")...)))
	}
	return notes
}
