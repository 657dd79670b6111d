package keyspace

import (
	"bytes"
	"context"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/keyset"
	"github.com/etcdplay/etcdplay/tasks/internal/keysource"
)

// History is the revisions that a source has not compacted yet.
type History struct {
	Oldest, Newest int64    // the first and the last revision whose state can be read
	Notes          []string // what it lacks; each is a sentence without a full stop

	source keysource.Name
	rows   *keyset.History
}

// ReadHistory returns the revisions up to that of the state. For the live cluster as it is now, it may have later ones.
func (s *State) ReadHistory(ctx context.Context) (*History, error) {
	rows, notes, err := s.opened.History(ctx)
	if err != nil {
		return nil, err
	}
	return &History{Oldest: rows.Oldest, Newest: rows.Newest, Notes: notes, source: s.opened.Name, rows: rows}, nil
}

// Usage is what one key, or all keys of a prefix, take in a database. Sizes are bytes of names and values.
type Usage struct {
	Name      []byte
	Keys      int64 // that exist
	Size      int64 // of the keys that exist
	TotalSize int64 // with old revisions and deleted keys, which stay until a compaction
	Writes    int64 // that the history has
	Deletions int64 // that the history has
	Version   int64 // of one key: how often it was written since it was created, also before a compaction
}

// Top is what fills a database. Each list has the greatest first.
type Top struct {
	All       Usage
	Prefixes  []Usage // by TotalSize; none whose keys all have a longer prefix in common
	Largest   []Usage // keys by TotalSize
	Rewritten []Usage // keys by Writes, and then by Version
}

// Measure returns what fills the database, with at most limit entries in each list; with all if limit is zero.
func (h *History) Measure(ctx context.Context, limit int) (Top, error) {
	top, err := h.rows.Measure(ctx, limit)
	convert := func(u keyset.Usage) Usage { return Usage(u) }
	return Top{
		All:       convert(top.All),
		Prefixes:  lists.Map(top.Prefixes, convert),
		Largest:   lists.Map(top.Largest, convert),
		Rewritten: lists.Map(top.Rewritten, convert),
	}, err
}

// Deletion is one request that has deleted keys without a lease, or a series of requests for one key each.
type Deletion struct {
	Text        string // describes it, without a full stop
	First, Last int64  // revisions
	Keys        int
	Missing     int    // of Keys, how many do not exist at the end of the history
	Size        int64  // bytes of names and values
	Prefix      []byte // what the names have in common, up to a slash
	Example     []byte // one of the names

	// Pattern selects the deleted keys in Source. In the live cluster's history, that is all that Source has. In a
	// file, Source is the state before the deletion, and After is the state after it.
	Pattern       string
	Source, After Source
}

// ListDeletions returns the deletions, oldest first.
func (h *History) ListDeletions(ctx context.Context) ([]Deletion, error) {
	all, err := h.rows.ListDeletions(ctx)
	return lists.Map(all, h.convertDeletion), err
}

func (h *History) convertDeletion(d keyset.Deletion) Deletion {
	before, after := h.source, h.source
	before.Revision, after.Revision = d.First-1, d.Last
	if h.source.IsInCluster() {
		before = keysource.NameDeletion(d.Revision)
	}
	return Deletion{
		Text: d.String(), First: d.First, Last: d.Last, Keys: d.Keys, Missing: d.Missing + d.Again, Size: d.Bytes,
		Prefix: d.Prefix, Example: d.Example, Pattern: h.choosePattern(d), Source: Source{before}, After: Source{after},
	}
}

// choosePattern returns the narrowest pattern that is known to select all keys of a deletion.
func (h *History) choosePattern(d keyset.Deletion) string {
	given := h.rows.Pattern
	isPrefix := given.String() == keyset.Show(given.Prefix())
	canNarrow := isPrefix && bytes.HasPrefix(d.Prefix, given.Prefix())
	// Which requests form a series depends on the pattern, and deletion@REVISION has to mean the same keys again.
	isOneRequest := d.First == d.Last && d.Keys > 1
	if h.source.IsInCluster() && !isOneRequest {
		canNarrow = false
	}
	root := keyset.Show(d.Prefix)
	switch {
	case canNarrow && d.Namespace != "" && d.Keys > 1 && strings.HasSuffix(root, "/"):
		return root + "*/" + d.Namespace + "/"
	case canNarrow && len(d.Prefix) > 0:
		return root
	case isPrefix && len(given.Prefix()) == 0:
		return "*"
	}
	return given.String()
}
