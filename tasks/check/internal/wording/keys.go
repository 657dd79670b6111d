package wording

import (
	"strings"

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
	var what []string
	if w.LeftOut.Hashes {
		what = append(what, "the members' data")
	}
	if w.LeftOut.Database {
		what = append(what, "the revisions in the leader's database")
	}
	if len(what) == 0 || w.Pace.IsWanted { // a report with Pace is only about speed
		return ""
	}
	return "Not compared: " + strings.Join(what, ", and ") + "." + when(!w.LeftOut.WereWanted, " Add --hash.")
}
