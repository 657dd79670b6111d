package wording

import (
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
)

// describeKeys says how the keys differ between the members that a finding is about.
func (w Writer) describeKeys(f *diagnose.Finding) (sentences []string) {
	if f.Code != "data-differs" {
		return nil
	}
	for _, c := range w.KeyComparisons {
		suspect := w.Label(c.Suspect)
		if f.About == suspect || f.Need == diagnose.NeedData {
			sentences = append(sentences, c.Describe(suspect, w.Label(c.Kept))...)
		}
	}
	return sentences
}

// DescribeLeftOut says in one line which comparisons the check has not made; "" if it has made all.
func (w Writer) DescribeLeftOut() string {
	switch left := w.LeftOut; {
	case w.Pace.IsWanted: // such a report is only about speed
	case left.Hashes && left.Database:
		return "Not compared: the members' data, and the revisions in the leader's database. Add --hash."
	case left.Hashes:
		return "Not compared: the members' data. Add --hash."
	case left.Database:
		return "Not compared: the revisions in the leader's database. Add --hash."
	}
	return ""
}
