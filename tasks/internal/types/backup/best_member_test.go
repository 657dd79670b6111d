package backup

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

func TestChooseMember(t *testing.T) {
	// stopped has a database at a revision, and a WAL with further writes that ends at a term and an index.
	stopped := func(host string, revision, ahead int64, term, index uint64) sources.Copy {
		return sources.Copy{Host: host, IsIntact: term > 0, IsUsable: host != "c", Revision: revision, Pending: ahead, End: world.WALEnd{Term: term, Index: index}}
	}
	running := func(host string, revision int64, term, index uint64) sources.Copy {
		d := stopped(host, revision, -1, term, index)
		d.IsLocked = true
		return d
	}
	outdated := stopped("a", 4, 10, 2, 20) // its WAL begins after the end of its database
	outdated.IsIntact = false
	for name, c := range map[string]struct {
		left     []sources.Copy
		answered int64
		want     bestMember
	}{
		"nothing is left":          {nil, 0, bestMember{}},
		"an overruled leader":      {[]sources.Copy{stopped("a", 4, 10, 2, 20), stopped("b", 7, 0, 3, 14)}, 0, bestMember{"b", 7, true, false}},
		"one that may be":          {[]sources.Copy{stopped("a", 4, 10, 2, 20)}, 0, bestMember{"a", 4, true, false}},
		"a quorum after a crash":   {[]sources.Copy{stopped("a", 4, 10, 2, 20), stopped("b", 4, 9, 2, 19)}, 0, bestMember{"a", 14, true, false}},
		"restarted without quorum": {[]sources.Copy{running("a", 7, 2, 15), stopped("b", 2, 0, 2, 10)}, 0, bestMember{"a", 7, false, false}},
		"one that answers":         {[]sources.Copy{stopped("a", 7, 0, 2, 15), running("b", 7, 2, 15)}, 7, bestMember{"b", 7, false, true}},
		"but has not applied all":  {[]sources.Copy{running("a", 7, 2, 15), stopped("b", 7, 1, 2, 15)}, 7, bestMember{"b", 8, true, false}},
		"a database without a WAL": {[]sources.Copy{stopped("a", 4, 0, 2, 10), stopped("b", 9, -1, 0, 0)}, 0, bestMember{"b", 9, true, false}},
		"a WAL after a gap":        {[]sources.Copy{outdated, stopped("b", 7, 2, 2, 15)}, 0, bestMember{"b", 7, true, false}},
		"a damaged later WAL":      {[]sources.Copy{stopped("a", 4, 10, 2, 20), stopped("c", 7, 0, 3, 14)}, 0, bestMember{"a", 4, true, false}},
	} {
		if got := (bestSourceArgs{Revision: c.answered}).chooseMember(c.left, 3); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
