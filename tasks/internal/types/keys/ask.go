package keys

import (
	"errors"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/data/keysource"
)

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
		notes = append(notes, fmt.Sprintf("%s lists the other %d deletions", advice.Inline(s.args.pattern().Words("deleted")...), len(deletions)-mostCandidates))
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
	all = append(all, f.overwritten.listCandidates(f.past)...)
	f.notes = append(f.notes, advice.Inline(s.args.pattern().Words("log")...)+" lists all changes")
	doubt := fmt.Sprintf("no key is missing in %s, so nothing says which values should replace the current ones", f.describeSources())
	if len(all) == 0 {
		return errors.New(doubt + ". Set from to a revision or a snapshot")
	}
	return s.listChoices(doubt, all, f.listNotes())
}

// askForLater keeps the only candidate, a backup, from being chosen although its values may be outdated.
func (s *search) askForLater(f findings) error {
	all := f.candidates
	if s.later.from != "" {
		all = slices.Insert(all, 0, candidate{from: s.later.from, text: "the later values in the continuous backup"})
	}
	return s.listChoices("only a backup has the missing keys, but "+s.later.text, all, lists.AppendNew(f.listNotes(), s.later.notes...))
}

func (s *search) listChoices(doubt string, candidates []candidate, notes []string) error {
	choice := &engine.ChoiceError{Arg: "from", Text: doubt + ". Nothing was written. Choose what to restore:"}
	for _, c := range candidates {
		choice.Choices = append(choice.Choices, engine.Choice{Value: c.from, Text: c.text, Command: s.args.adviseRun(c.from)})
	}
	choice.Notes = append(notes, "to see the keys of a choice: "+advice.Inline(s.args.pattern().Words("ls", "--from", candidates[0].from)...))
	return choice
}

// adviseRun returns the command with these arguments and another source.
func (a compareArgs) adviseRun(from string) string {
	vars := a.pattern().Vars("from=" + from)
	if a.Overwrite {
		vars = append(vars, "overwrite=true")
	}
	return advice.Run("restore-keys", vars...)
}
