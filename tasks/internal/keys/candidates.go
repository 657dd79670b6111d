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

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/keyset"
	"github.com/etcdplay/etcdplay/tasks/internal/keysource"
)

// Without a named source, nothing but the missing keys says what the operator wants back. So the search goes on by itself
// only where there is one answer, and else lists the candidates. choose.go has that decision; this file gathers its facts.

// findings is what the cluster's history and the newest backup say about the missing keys.
type findings struct {
	past       *keyset.History
	deletions  []keyset.Deletion
	backups    []*keysource.Source // that were read
	unread     error               // why newer backups, or all, were not
	older      int                 // how many backups are older than those that were read
	notes      []string
	candidates []candidate

	explained map[string]bool // the names of the keys whose deletion is known
	returns   []int64         // revisions that have created a key again with its value from a backup
}

// candidate is a source that has missing keys.
type candidate struct {
	from    string // the argument that names it
	text    string
	missing int // that no other candidate explains better

	// Only one of these is set.
	deletion *keyset.Deletion
	backup   *keysource.Source
	kept     *keptPlan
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
	case only.kept != nil:
		return s.compareKept(ctx, *only.kept)
	case only.backup != nil:
		err = s.compareSource(ctx, only.backup)
		s.Source.Why = "only this backup has missing keys; no deletion in " + f.describeHistory() + " explains any"
	default:
		err = s.compareNamed(ctx, keysource.NameDeletion(only.deletion.Revision))
		s.Source.Why = fmt.Sprintf("%s. No other key is missing in %s", only.text, f.describeSources())
	}
	s.Source.Notes = append(s.Source.Notes, slices.DeleteFunc(f.listNotes(), func(note string) bool { return slices.Contains(s.Source.Notes, note) })...)
	return err
}

func (s *search) findCandidates(ctx context.Context) (f findings, err error) {
	if f.past, f.notes, err = s.opener.ReadPast(ctx); err != nil {
		return f, err
	}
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
	for i, d := range f.deletions {
		if d.Missing > 0 {
			f.candidates = append(f.candidates, describeDeletion(&f.deletions[i]))
		}
	}
	for _, kept := range s.listKept(f.past.Oldest, "") {
		if err := f.addKept(ctx, kept); err != nil {
			return f, err
		}
	}
	s.openBackups(ctx, &f)
	for _, b := range f.backups {
		if err := f.addBackup(ctx, b); err != nil {
			return f, err
		}
	}
	return f, ctx.Err()
}

func describeDeletion(d *keyset.Deletion) candidate {
	return candidate{from: keysource.NameDeletion(d.Revision).String(), text: d.String(), missing: d.Missing, deletion: d}
}

// openBackups opens the newest backup of this cluster that can be read. If that is much smaller than the one before
// it, it may have been taken after the accident, so the last full-size backup is opened too.
func (s *search) openBackups(ctx context.Context, f *findings) {
	all, unlisted := backup.List(ctx, s.look, s.look.Cluster.Backups, s.look.Cluster.Name)
	f.unread = unlisted
	own := backup.OfCluster(all, s.live.Cluster.ID)
	if len(own) == 0 && len(all) > 0 {
		f.notes = append(f.notes, "the backups have another cluster ID, as after a restore. To use one, set from to its name")
	}
	var seen []string
	wanted := "" // any
	for _, b := range own {
		if b.State != backup.Complete || slices.Contains(seen, b.Name) {
			continue
		}
		seen = append(seen, b.Name)
		if len(f.backups) > 0 && b.Name != wanted {
			f.older++
			continue
		}
		opened, err := s.opener.Open(ctx, keysource.Name{Kind: keysource.Backup, Text: b.Name})
		if err != nil {
			f.unread = cmp.Or(f.unread, err) // a missing key is the same error for each
			continue
		}
		f.backups = append(f.backups, opened)
		if b.SmallerThan != nil {
			wanted = b.SmallerThan.Name
		}
	}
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

func (f *findings) addKept(ctx context.Context, kept keptPlan) error {
	returns := f.returns
	l, err := f.findLoss(ctx, kept.readKeys())
	if l.unexplained > 0 {
		text := l.describe(fmt.Sprintf("%s, which the plan %s has kept", kept.Source, kept.look.RunID))
		f.candidates, f.returns = append(f.candidates, candidate{from: kept.Source.From, text: text, missing: l.unexplained, kept: &kept}), returns
	}
	return err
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
	pattern, sources := s.live.Pattern, f.describeSources()
	notes := strings.Join(append([]string{""}, f.listNotes()...), "\nNote: ")
	switch hasKeys, err := f.hasKeys(ctx); {
	case err != nil:
		return err
	case f.isIncomplete():
		return fmt.Errorf("no key without a lease was deleted below %s in %s, and a backup could not be read, so it is not known whether keys are missing: %w", pattern, sources, f.unread)
	case !hasKeys:
		return fmt.Errorf("no key matches %s in %s. Check the prefix: %s shows the prefixes that exist%s", pattern, sources, advice.Inline("keys", "top"), notes)
	case len(f.backups) == 0 && f.past.Oldest > 1:
		return fmt.Errorf("no key without a lease was deleted below %s in %s, unless it exists again, and there is no backup of this cluster to compare with. "+
			"Check the prefix, or set from to a snapshot%s", pattern, sources, notes)
	case s.args.Overwrite:
		return s.askForOverwrite(f)
	}
	onlyLeased := keyset.Deletion{First: f.past.Oldest, Last: f.past.Newest}
	from := source{Text: sources, Revision: f.past.Newest, Untouched: f.past.Newest, Notes: f.listNotes()}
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
		notes = append(notes, "not read: "+strings.Join(strings.Fields(f.unread.Error()), " "))
	}
	if f.older > 0 && f.past.Oldest > 1 {
		notes = append(notes, fmt.Sprintf("not read: %s. To see what one of them has that the cluster lacks: %s",
			prose.Count(f.older, "older backup"), advice.Inline("keys", "diff", f.past.Pattern.String(), "--from", "NAME")))
	}
	return notes
}

// mostCandidates is how many deletions are offered.
const mostCandidates = 10

// askForSource returns the error that lists the candidates. The deletions with the most missing keys are first.
func (s *search) askForSource(doubt string, f findings) error {
	var deletions, others []candidate
	for _, c := range slices.Backward(f.candidates) {
		if c.deletion != nil {
			deletions = append(deletions, c)
		} else {
			others = append(others, c)
		}
	}
	slices.SortStableFunc(deletions, func(a, b candidate) int { return b.missing - a.missing })
	notes := f.listNotes()
	if len(deletions) > 1 {
		all := candidate{from: keysource.NameAllDeletions().String()}
		for _, c := range deletions {
			all.missing += c.missing
		}
		all.text = fmt.Sprintf("all %s that were deleted in %s", prose.Count(all.missing, "missing key"), f.describeHistory())
		others = append(others, all)
	}
	if len(deletions) > mostCandidates {
		notes = append(notes, fmt.Sprintf("%s lists the other %d deletions", advice.Inline("keys", "deleted", s.args.Prefix), len(deletions)-mostCandidates))
		deletions = deletions[:mostCandidates]
	}
	return s.listChoices(doubt, append(deletions, others...), notes)
}

// askForOverwrite lists the states that the keys could be set back to.
func (s *search) askForOverwrite(f findings) error {
	var all []candidate
	for i := range slices.Backward(f.deletions) {
		if len(all) < mostCandidates {
			all = append(all, describeDeletion(&f.deletions[i]))
		}
	}
	for _, b := range f.backups {
		all = append(all, candidate{from: b.Name.String(), text: b.Title})
	}
	doubt := fmt.Sprintf("no key is missing in %s, so nothing says which values should replace the current ones", f.describeSources())
	if len(all) == 0 {
		return errors.New(doubt + ". Set from to a revision or a snapshot")
	}
	return s.listChoices(doubt, all, f.listNotes())
}

func (s *search) listChoices(doubt string, candidates []candidate, notes []string) error {
	choice := &engine.ChoiceError{Arg: "from", Text: doubt + ". Nothing was written. Choose what to restore:"}
	for _, c := range candidates {
		vars := []string{"prefix=" + s.args.Prefix, "from=" + c.from}
		if s.args.Overwrite {
			vars = append(vars, "overwrite=true")
		}
		choice.Choices = append(choice.Choices, engine.Choice{Value: c.from, Text: c.text, Command: advice.Run("restore-keys", vars...)})
	}
	choice.Notes = append(notes, "to see the keys of a choice: "+advice.Inline("keys", "ls", s.args.Prefix, "--from", candidates[0].from))
	return choice
}
