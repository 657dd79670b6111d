package keys

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/data/keysource"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// overwrites are the keys without a lease that exist, and were written more than once. A search for missing keys
// leaves them alone, but one of them may be what the operator is looking for.
type overwrites struct {
	keys   int
	newest []keyset.Row // one for each of the last revisions, newest first
}

// mostOverwrites is how many revisions are offered.
const mostOverwrites = 3

func (o *overwrites) add(r keyset.Row) {
	o.keys++
	i, isListed := slices.BinarySearchFunc(o.newest, r, func(a, b keyset.Row) int { return cmp.Compare(b.Revision, a.Revision) })
	if !isListed {
		o.newest = slices.Insert(o.newest, i, r)
		o.newest = o.newest[:min(len(o.newest), mostOverwrites)]
	}
}

// describe returns the note for a source that has only deleted keys; none if no key was overwritten.
func (o overwrites) describe(p keyset.Pattern) []string {
	if o.keys == 0 {
		return nil
	}
	return []string{fmt.Sprintf("a key that was not deleted counts as same, but %s had an earlier value. Most recently, %s. To undo a change: %s",
		prose.Count(o.keys, "key"), describeOverwrite(o.newest[0]), advice.Inline(p.Words("log")...))}
}

func describeOverwrite(r keyset.Row) string {
	text := fmt.Sprintf("%s was overwritten at revision %d", keyset.Show(r.Name), r.Revision)
	if r.Arrived != 0 {
		text += ", recorded " + r.Time().Format(time.RFC3339)
	}
	return text
}

func (o overwrites) listCandidates(past *keysource.Timeline) (all []candidate) {
	for _, r := range o.newest {
		if name, ok := past.NameState(r.Revision-1, r.Time()); ok {
			all = append(all, candidate{from: name.String(), text: "the state before " + describeOverwrite(r)})
		}
	}
	return all
}
