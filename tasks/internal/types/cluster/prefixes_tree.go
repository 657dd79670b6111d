package cluster

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

// keyTree groups keys by the parts of their paths. It keeps little of each key, so that it
// holds millions of them.
type keyTree struct {
	root   keyGroup
	groups map[string]*keyGroup // by prefix, without root
	hot    []hotKey             // the keys with the most writes
}

// keyGroup is the keys with one prefix, or a single key that is written to very often.
type keyGroup struct {
	prefix   string
	children []*keyGroup
	direct   *keyGroup // the keys that are in none of the children
	samples  []string  // some of the keys, chosen at random
	added    int       // how often a key was added

	keys, writes float64 // without hot keys
	size         float64 // average of a key with its value, in bytes

	// These are known exactly, from hot keys.
	hotKeys, hotBytes, hotWritten float64

	bytes, written float64 // the estimate for all, from size or from the parts
}

// estimate computes the estimate from the average size.
func (g *keyGroup) estimate() {
	g.bytes, g.written = g.keys*g.size+g.hotBytes, g.writes*g.size+g.hotWritten
}

// hotKey is a key with many writes. It is measured by itself, because an average of its
// group would say nothing about it.
type hotKey struct {
	key            string
	writes, weight float64
}

const (
	maxGroups       = 50_000
	maxHotKeys      = 32
	manyWrites      = 10
	samplesPerGroup = 8
)

// add counts a key. writes is how often it was written to; weight is how many keys it stands
// for, if not all are read.
func (t *keyTree) add(key string, writes, weight float64) {
	groups := t.groupsOf(key, true)
	last := groups[len(groups)-1]
	if last.direct == nil {
		last.direct = &keyGroup{prefix: last.prefix}
	}
	for _, g := range append(groups, last.direct) {
		g.added++
		g.keys += weight
		g.writes += weight * writes
		if len(g.samples) < samplesPerGroup {
			g.samples = append(g.samples, key)
		} else if i := rand.IntN(g.added); i < samplesPerGroup {
			g.samples[i] = key
		}
	}
	if writes >= manyWrites && (len(t.hot) < maxHotKeys || writes > t.hot[len(t.hot)-1].writes) {
		at, _ := slices.BinarySearchFunc(t.hot, writes, func(h hotKey, writes float64) int { return cmp.Compare(writes, h.writes) })
		t.hot = slices.Insert(t.hot, at, hotKey{key, writes, weight})
		t.hot = t.hot[:min(len(t.hot), maxHotKeys)]
	}
}

// groupsOf returns the groups that a key belongs to, from root on. With create, it adds
// those that are missing, unless there are very many.
func (t *keyTree) groupsOf(key string, create bool) []*keyGroup {
	all := []*keyGroup{&t.root}
	for _, end := range partsOf(key) {
		g := t.groups[key[:end]]
		if g == nil {
			if !create || len(t.groups) >= maxGroups {
				break
			}
			g = &keyGroup{prefix: strings.Clone(key[:end])}
			if t.groups == nil {
				t.groups = map[string]*keyGroup{}
			}
			t.groups[g.prefix] = g
			parent := all[len(all)-1]
			parent.children = append(parent.children, g)
		}
		all = append(all, g)
	}
	return all
}

// partsOf returns where the parts of a key end: after each separator of paths or, in a key
// without any, after each one of words or, without any, before the number at its end.
func partsOf(key string) []int {
	for _, separators := range []string{"/:|", "._-"} {
		var ends []int
		for i := range len(key) - 1 {
			if strings.IndexByte(separators, key[i]) >= 0 {
				ends = append(ends, i+1)
			}
		}
		if len(ends) > 0 {
			return ends
		}
	}
	if name := strings.TrimRight(key, "0123456789"); name != "" && name != key {
		return []int{len(name)}
	}
	return nil
}

// separate takes a hot key, whose size was measured, out of the averages of its groups. Other
// keys that it stood for count as written once.
func (t *keyTree) separate(h hotKey, size float64) {
	alone := &keyGroup{prefix: h.key, hotKeys: 1, hotBytes: size, hotWritten: size * h.writes}
	groups := t.groupsOf(h.key, false)
	for _, g := range groups {
		g.hotKeys++
		g.hotBytes += alone.hotBytes
		g.hotWritten += alone.hotWritten
	}
	last := groups[len(groups)-1]
	for _, g := range append(groups, last.direct) {
		g.keys--
		g.writes -= h.weight*h.writes - (h.weight - 1)
	}
	last.children = append(last.children, alone)
}

const (
	maxPrefixes = 10
	maxChildren = 1000 // groups with more have nothing among them that stands out
)

// findLargest returns the groups that take the most space. It begins with all keys, and
// splits a group as long as that says more: if one part has most of it, or if the group
// is most of the database. measure sets the sizes of groups.
func (t *keyTree) findLargest(measure func(groups []*keyGroup)) []PrefixSpace {
	measure([]*keyGroup{&t.root})
	t.root.estimate()
	open, closed := []*keyGroup{&t.root}, []*keyGroup(nil)
	byWritten := func(a, b *keyGroup) int {
		return cmp.Or(cmp.Compare(b.written, a.written), strings.Compare(a.prefix, b.prefix))
	}
	for len(open) > 0 && len(closed) < maxPrefixes {
		g := open[0]
		open = open[1:]
		parts := g.split(measure)
		slices.SortFunc(parts, byWritten)
		total := sumWritten(open) + sumWritten(closed) + g.written
		if len(parts) == 0 || parts[0].written < g.written/2 && (parts[0].written < g.written/10 || g.written < total/2) {
			closed = append(closed, g)
			continue
		}
		open = append(open, parts...)
		slices.SortFunc(open, byWritten)
	}
	slices.SortFunc(closed, byWritten)
	total := sumWritten(open) + sumWritten(closed)
	var all []PrefixSpace
	for _, g := range closed {
		if g.written >= total/100 && g.written > 0 {
			all = append(all, PrefixSpace{Prefix: quoteKey(g.name()), Keys: int64(g.keys + g.hotKeys + 0.5), Bytes: int64(g.bytes), Written: int64(g.written)})
		}
	}
	return all
}

func sumWritten(groups []*keyGroup) (sum float64) {
	for _, g := range groups {
		sum += g.written
	}
	return sum
}

// split returns the parts of a group; none if it has no groups within, or too many.
// The estimate of the group becomes the sum of theirs, which were measured one by one.
func (g *keyGroup) split(measure func(groups []*keyGroup)) []*keyGroup {
	if len(g.children) == 0 || len(g.children) > maxChildren {
		return nil
	}
	parts := slices.Clone(g.children)
	if g.direct != nil && g.direct.keys >= 0.5 {
		parts = append(parts, g.direct)
	}
	for _, part := range parts {
		part.size = g.size // unless it can be measured
	}
	measure(parts)
	g.bytes, g.written = 0, 0
	for _, part := range parts {
		part.estimate()
		g.bytes += part.bytes
		g.written += part.written
	}
	return parts
}

// name is the prefix, or the whole key if there is only one.
func (g *keyGroup) name() string {
	if g.added == 1 && g.keys == 1 && g.hotKeys == 0 {
		return g.samples[0]
	}
	return g.prefix
}

// quoteKey returns a key as it is if it is plain text, else quoted.
func quoteKey(key string) string {
	if !utf8.ValidString(key) || strings.ContainsFunc(key, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return strconv.Quote(key)
	}
	return key
}

// countWrites is how many revisions of a key there are, if those before since are removed.
// It assumes that the writes to the key were spread evenly.
func countWrites(kv *mvccpb.KeyValue, since int64) float64 {
	switch {
	case kv.ModRevision <= since || kv.Version <= 1:
		return 1
	case kv.CreateRevision >= since:
		return float64(kv.Version)
	}
	return 1 + float64(kv.Version-1)*float64(kv.ModRevision-since)/float64(kv.ModRevision-kv.CreateRevision)
}
