package heavy

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// This file has what a command remembers of its comparisons. Both values are kept under the ID of their cluster.

// equalMembers is the last comparison in which all readable voters had the same data. They keep having it, because they
// apply the same raft log. Only a restart lets a member load other data.
type equalMembers struct {
	method  Method
	started map[string]float64        // Load.Started, by member ID
	digests map[string]*dbrows.Digest // likewise; nil after a comparison by HashKV
}

// keptForCommand returns what all steps of the command share.
func (c Cluster) keptForCommand() *engine.Kept {
	if c.Look.Kept == nil {
		return nil
	}
	return cmp.Or(c.Look.Kept.Command, c.Look.Kept)
}

func (k *comparer) rememberEqual(h *Comparison) {
	equal := equalMembers{method: h.Method}
	if len(k.listUnread(h)) == 0 && h.AreAnswersEqual() {
		equal.started, equal.digests = map[string]float64{}, h.Digests
		for id, load := range k.loads() {
			equal.started[id] = load.Started
		}
	}
	memo.Put(k.keptForCommand(), k.cluster.ID, equal)
}

// recallEqual returns an equal comparison if an earlier one has included the running process of each readable voter.
func (k *comparer) recallEqual() (h *Comparison, isKnown bool) {
	equal, _ := memo.Get[equalMembers](k.keptForCommand(), k.cluster.ID)
	isNew := func(m world.Member) bool { return equal.started[m.ID] == 0 }
	isRestarted := func(m world.Member) bool { return equal.started[m.ID] != k.loads()[m.ID].Started }
	if len(k.readable) == 0 || slices.ContainsFunc(k.readable, isNew) || slices.ContainsFunc(k.readable, isRestarted) {
		return nil, false
	}
	h = k.newComparison()
	h.Method, h.Digests = equal.method, equal.digests
	for _, m := range k.readable {
		h.add(m.ID, Sum{})
	}
	return h, true
}

// recallDigests returns the members that were found equal, with their digests, which are nil after a comparison by HashKV.
// It returns none after a restart, which may have lost later writes.
func (k *comparer) recallDigests() map[string]*dbrows.Digest {
	equal, _ := memo.Get[equalMembers](k.keptForCommand(), k.cluster.ID)
	known := map[string]*dbrows.Digest{}
	for _, m := range k.readable {
		started, wasCompared := equal.started[m.ID]
		if !wasCompared {
			continue
		}
		if started == 0 || started != k.loads()[m.ID].Started {
			return nil
		}
		known[m.ID] = equal.digests[m.ID]
	}
	return known
}

// lastComparison is shared by a check and the plans that follow it, whatever its result. So a plan cannot see a
// difference that the check has missed.
type lastComparison struct {
	*Comparison
	err error
}

func (k *comparer) share(h *Comparison, err error) (*Comparison, error) {
	if !errors.Is(err, context.Canceled) {
		memo.Put(k.Look.Kept, k.cluster.ID, lastComparison{h, err})
		for _, m := range k.cluster.Members {
			memo.Put(k.Look.Kept, m.ID, h.Digests[m.ID])
		}
	}
	return h, err
}

// recallDigest returns the digest of a member from the last comparison by snapshots; nil if there is none, or if the
// member has lost writes, perhaps since then.
func (c Cluster) recallDigest(m world.Member) *dbrows.Digest {
	if m.Lacks > 0 {
		return nil
	}
	d, _ := memo.Get[*dbrows.Digest](c.Look.Kept, m.ID)
	return d
}

// Recall is Compare for a plan. It returns the last comparison, even an unfinished one, if that was of all these voters.
func (c Cluster) Recall(ctx context.Context, cluster world.Cluster) (*Comparison, error) {
	if last, isRecalled := c.newComparer(ctx, cluster).recallLast(); isRecalled {
		return last.Comparison, last.err
	}
	return c.Compare(ctx, cluster)
}

// recallLast returns the last comparison with only the present voters; false if it has not included them all.
func (k *comparer) recallLast() (_ lastComparison, isRecalled bool) {
	last, isKnown := memo.Get[lastComparison](k.Look.Kept, k.cluster.ID)
	if !isKnown {
		return last, false
	}
	own := lastComparison{Comparison: &Comparison{Revision: last.Revision, Method: last.Method, By: map[string]Sum{}, Digests: last.Digests}}
	for _, m := range k.cluster.Members {
		got, hasAnswered := last.By[m.ID]
		switch {
		case m.Learner:
		case hasAnswered:
			own.By[m.ID] = got
		case slices.Contains(last.Missing, m.ID):
			own.Missing, own.err = append(own.Missing, m.ID), last.err
		default:
			return last, false
		}
	}
	return own, true
}
