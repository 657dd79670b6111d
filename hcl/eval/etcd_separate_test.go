package eval

import (
	"testing"
)

func TestLossOfSeparateClusters(t *testing.T) {
	ids := []string{"8e9e05c52164694d"}
	at := func(revision int64) oldData {
		return oldData{Revision: revision, Whole: true, MemberIDs: ids, LogReadable: true}
	}
	for other, want := range map[int64]string{1: "lose 0 revisions", 5: "lose 0 revisions or more"} {
		l := countLoss(map[string]oldData{"a": at(9), "b": at(other)}, oldCluster{}, []string{"a", "b"}, snapshot{Revision: 9, MemberIDs: ids})
		if l.Answer != want {
			t.Errorf("beside a cluster at revision %d: got %q, want %q", other, l.Answer, want)
		}
	}
}
