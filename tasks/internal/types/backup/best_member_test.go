package backup

import (
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
)

func TestChooseMember(t *testing.T) {
	// stopped has a database at a revision, and a WAL with further writes that ends at a term and an index.
	stopped := func(host string, revision, ahead int64, term, index uint64) leftData {
		data := memberdata.Observation{Outline: &memberdata.Outline{Revision: revision}, Ahead: ahead, LogReadable: term > 0, Term: term, Index: index}
		return leftData{Observation: data, host: host}
	}
	running := func(host string, revision int64, term, index uint64) leftData {
		d := stopped(host, revision, -1, term, index)
		d.Locked = true
		return d
	}
	for name, c := range map[string]struct {
		left     []leftData
		answered int64
		want     bestMember
	}{
		"nothing is left":          {nil, 0, bestMember{}},
		"an overruled leader":      {[]leftData{stopped("a", 4, 10, 2, 20), stopped("b", 7, 0, 3, 14)}, 0, bestMember{"b", 7, true, false}},
		"one that may be":          {[]leftData{stopped("a", 4, 10, 2, 20)}, 0, bestMember{"a", 4, true, false}},
		"a quorum after a crash":   {[]leftData{stopped("a", 4, 10, 2, 20), stopped("b", 4, 9, 2, 19)}, 0, bestMember{"a", 14, true, false}},
		"restarted without quorum": {[]leftData{running("a", 7, 2, 15), stopped("b", 2, 0, 2, 10)}, 0, bestMember{"a", 7, false, false}},
		"one that answers":         {[]leftData{stopped("a", 7, 0, 2, 15), running("b", 7, 2, 15)}, 7, bestMember{"b", 7, false, true}},
		"but has not applied all":  {[]leftData{running("a", 7, 2, 15), stopped("b", 7, 1, 2, 15)}, 7, bestMember{"b", 8, true, false}},
		"a database without a WAL": {[]leftData{stopped("a", 4, 0, 2, 10), stopped("b", 9, -1, 0, 0)}, 0, bestMember{"b", 9, true, false}},
		"a damaged later WAL":      {[]leftData{stopped("a", 4, 10, 2, 20), stopped("c", 7, 0, 3, 14)}, 0, bestMember{"a", 4, true, false}},
	} {
		if got := (bestSourceArgs{Usable: []string{"a", "b"}, Revision: c.answered}).chooseMember(c.left, 3); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
