package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// RangesOf returns what is recorded of one history, by the first revision. A range may have no backup.
func (a *Account) RangesOf(h sources.History) []segment.Range {
	ranges := lists.Filter(a.ranges, func(r segment.Range) bool {
		return a.HistoryOf(sources.Source{ClusterID: r.ClusterID, Begin: r.From, End: r.Until}) == h
	})
	slices.SortStableFunc(ranges, func(a, b segment.Range) int { return cmp.Compare(a.After, b.After) })
	return ranges
}

// ReadChain gives the decrypted parts of a chain to take, from the one with the revision after, until take wants no more.
// problem says why the parts have ended before that. err is an error of take or ctx.
func (a *Account) ReadChain(ctx context.Context, l engine.Look, chain segment.Chain, after int64,
	take func(h segment.Header, compressed []byte) (wantsMore bool, err error),
) (problem, err error) {
	r := partReader{look: l, places: a.places, copies: a.copies, chain: chain, take: take, reached: after}
	defer r.close()
	switch err := r.read(ctx); {
	case err != nil, r.isDone:
		return nil, err
	case len(r.problems) > 0:
		return r.problems[len(r.problems)-1], nil
	}
	return fmt.Errorf("the next segment of chain %s is missing", chain.ID), nil
}
