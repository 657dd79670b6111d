package keyset

import (
	"cmp"
	"slices"
)

// Deletion is one request that has deleted keys, or a series of requests for one key each, which is how
// Kubernetes empties a namespace. The revision before First has the last values of all its keys.
// Keys with a lease do not count.
type Deletion struct {
	First, Last int64 // revisions
	Keys        int
	Back        int   // how many of them were created again
	BackAt      int64 // the revision of the last of those
	Again       int   // how many of those a later deletion has, with newer values
}

// seriesGap is how many revisions two requests of a series may be apart.
const seriesGap = 100

// History finds deletions. It gets the keys that exist at its beginning, and then each change in order.
// The zero History is empty.
type History struct {
	keys      map[string]*trace
	deletions []*Deletion
	series    []*Deletion // those that may still grow, oldest first
	pending   []*trace    // the keys that revision deletes
	revision  int64
}

// trace is what is known of one key.
type trace struct {
	modified int64
	deletion *Deletion // nil while it exists
	earlier  *Deletion // after which it was created again
}

// Put notes a key that exists or is written.
func (h *History) Put(k Key) {
	if k.Modified != h.revision {
		h.endRevision()
	}
	if h.keys == nil {
		h.keys = map[string]*trace{}
	}
	t := cmp.Or(h.keys[string(k.Name)], &trace{})
	if t.deletion != nil {
		t.deletion.Back++
		t.deletion.BackAt = k.Modified
	}
	if k.Leased {
		delete(h.keys, string(k.Name))
	} else {
		h.keys[string(k.Name)] = &trace{modified: k.Modified, earlier: cmp.Or(t.deletion, t.earlier)}
	}
}

// Delete notes that a revision deletes a key.
func (h *History) Delete(name []byte, revision int64) {
	if revision != h.revision {
		h.endRevision()
	}
	if t := h.keys[string(name)]; t != nil {
		h.pending, h.revision = append(h.pending, t), revision
	}
}

// endRevision adds the pending keys to a series, or makes a new deletion of them.
func (h *History) endRevision() {
	if len(h.pending) == 0 {
		return
	}
	h.series = slices.DeleteFunc(h.series, func(d *Deletion) bool { return h.revision-d.Last > seriesGap || d.Back == d.Keys })
	d := &Deletion{First: h.revision}
	switch i := slices.IndexFunc(h.series, func(d *Deletion) bool { return h.pending[0].modified < d.First }); {
	case len(h.pending) > 1:
		h.deletions = append(h.deletions, d)
	case i < 0:
		h.deletions, h.series = append(h.deletions, d), append(h.series, d)
	default:
		d = h.series[i]
	}
	d.Last, d.Keys = h.revision, d.Keys+len(h.pending)
	for _, t := range h.pending {
		t.deletion = d
		if t.earlier != nil {
			t.earlier.Again++
		}
	}
	h.pending = nil
}

// ListDeletions returns the deletions that begin after a revision, oldest first.
func (h *History) ListDeletions(after int64) (found []Deletion) {
	h.endRevision()
	for _, d := range h.deletions {
		if d.First > after {
			found = append(found, *d)
		}
	}
	return found
}

// ChooseDeletion returns the largest deletion, and of equal ones the newest; zero if there is none. One whose
// keys are all back gives way only to a deletion after their return. So a second run does not go on to
// undo older ones, which were probably intended. A key counts only for its last deletion.
func ChooseDeletion(oldestFirst []Deletion) (chosen Deletion) {
	for chosen.Back == chosen.Keys {
		var largest Deletion
		for _, d := range oldestFirst {
			if d.First > chosen.BackAt && d.Keys-d.Again >= largest.Keys-largest.Again {
				largest = d
			}
		}
		if largest.Keys == 0 {
			break
		}
		chosen = largest
	}
	return chosen
}
