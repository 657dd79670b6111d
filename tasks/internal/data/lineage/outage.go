package lineage

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// Without a quorum, no member's history is the cluster's. This file reads what sources.Compare needs to compare the members.

// Location is where a member's data is. With zero Dirs, the inventory and the unit on the host say that.
type Location struct {
	Host string
	Dirs rawformat.Dirs
}

// Reading is what was read at a Location.
type Reading struct {
	Location
	Excerpt
	Err error // why some or all entries are missing
}

// ReadEnds reads the end of each WAL. Where a member lags far behind, it also reads the other members' entries at the end
// of that member's WAL, so the entries of a result may have gaps. The results have the order of the locations.
func ReadEnds(ctx context.Context, l engine.Look, all []Location) []Reading {
	ends := lists.MapParallel(all, func(at Location) Reading { return readRange(ctx, l, at, 0, 0) })
	return lists.MapParallel(ends, func(r Reading) Reading {
		own := r.Entries
		for _, other := range ends {
			if len(own) == 0 || len(other.Entries) == 0 {
				continue
			}
			first, last := other.Entries[0].Index, other.Entries[len(other.Entries)-1].Index
			if last < own[0].Index {
				more := readRange(ctx, l, r.Location, first, last)
				r.Entries = slices.Concat(more.Entries, r.Entries)
				r.Err = cmp.Or(r.Err, more.Err)
			}
		}
		byIndex := func(a, b Entry) int { return cmp.Compare(a.Index, b.Index) }
		r.Entries = slices.Compact(slices.SortedFunc(slices.Values(r.Entries), byIndex))
		return r
	})
}

// ReadWALs is ReadEnds for the members on these hosts. It reads nothing of a single host, which has nothing to differ from.
func ReadWALs(ctx context.Context, l engine.Look, hosts []string) (byHost map[string]*sources.WAL, unread []Reading) {
	if len(hosts) < 2 {
		return nil, nil
	}
	byHost = map[string]*sources.WAL{}
	for _, r := range ReadEnds(ctx, l, lists.Map(hosts, func(host string) Location { return Location{Host: host} })) {
		byHost[r.Host] = r.WAL()
		if r.Err != nil {
			unread = append(unread, r)
		}
	}
	return byHost, unread
}

func readRange(ctx context.Context, l engine.Look, at Location, first, last uint64) Reading {
	host, err := openHost(ctx, l, at.Host)
	if err == nil && at.Dirs == (rawformat.Dirs{}) {
		spec := l.Cluster.On(at.Host)
		at.Dirs, err = inspect.ReadDirs(ctx, host, spec.Unit, spec.DataDir)
	}
	if err != nil {
		return Reading{Location: at, Err: err}
	}
	excerpt, err := readExcerpt(ctx, host, Request{at.Dirs, first, last})
	return Reading{Location: at, Excerpt: excerpt, Err: err}
}

func openHost(ctx context.Context, l engine.Look, host string) (conn.Reader, error) {
	open := l.AtNow
	if open == nil {
		open = l.At
	}
	if open == nil || host == "" {
		return nil, errors.New("the inventory has no host for the member")
	}
	return open(ctx, host)
}

// WAL returns the excerpt as evidence for sources.Compare; nil if it has no entries.
func (x Excerpt) WAL() *sources.WAL {
	if len(x.Entries) == 0 {
		return nil
	}
	last := x.Entries[len(x.Entries)-1]
	w := &sources.WAL{Term: last.Term, Index: last.Index, Commit: max(x.Commit, x.Applied), Entries: x.Entries}
	var previous uint64
	for _, e := range x.Entries {
		switch {
		case e.IsWrite:
			w.WriteTerm, w.LastWrite = e.Term, e.Index
		case e.Index != previous+1: // an entry that was not read may be a write
			w.WriteTerm, w.LastWrite = 0, e.Index-1
		}
		previous = e.Index
	}
	return w
}
