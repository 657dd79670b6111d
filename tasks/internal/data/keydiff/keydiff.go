// Package keydiff finds the writes that only one of two serving members has. It keeps the names of keys, and only
// checksums of their values. It must not know findings or task types.
//
// Members that have different data still apply the same raft log. But a conditional write can succeed on one and fail on
// the other, and the same write gets different revisions. So revisions prove nothing. A member only lacks writes of a
// key if the other member has gone through the same values of that key, in the same order.
//
// Begin reading at Compare.
package keydiff

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"iter"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// Member reads the data of one member. Revisions that are compacted give rpctypes.ErrCompacted.
type Member interface {
	// ReadRevision returns a revision that includes all raft entries which were committed before the call.
	ReadRevision(ctx context.Context) (int64, error)
	// ReadOldest returns the oldest revision that can be read, which is 1 without a compaction.
	ReadOldest(ctx context.Context) (int64, error)
	// ReadKeys yields all keys at a revision, sorted by name.
	ReadKeys(ctx context.Context, revision int64) iter.Seq2[*mvccpb.KeyValue, error]
	// ReadChanges yields the changes from the revision first to last, in order.
	ReadChanges(ctx context.Context, first, last int64) iter.Seq2[*mvccpb.Event, error]
}

// These limits bound the memory of a comparison. What exceeds them stays undecided.
const (
	mostKeys    = 200_000
	mostChanges = 2_000_000 // of those keys, on each member
	longestName = 120
)

// Compare compares a suspect member with the member whose data would replace the suspect's. Clients may write meanwhile.
func Compare(ctx context.Context, suspect, kept Member) Difference {
	members := [2]Member{suspect, kept}
	return compareParts(ctx, members, func(context.Context, bool) ([2]Member, error) { return members, nil })
}

// compareParts is Compare. narrow returns the members without keys that are known to be equal, at their revisions.
func compareParts(ctx context.Context, members [2]Member, narrow func(ctx context.Context, isFirstTry bool) ([2]Member, error)) Difference {
	const lastTry = 3
	for try := 1; ; try++ {
		c := comparison{members: members, byName: map[[sha256.Size]byte]*key{}}
		var err error
		if c.narrowed, err = narrow(ctx, try == 1); err == nil {
			err = c.run(ctx)
		}
		switch {
		case err == nil:
			return c.found
		case ctx.Err() != nil, !errors.Is(err, rpctypes.ErrCompacted), try == lastTry:
			return explainUnread(ctx, err)
		}
	}
}

func explainUnread(ctx context.Context, err error) Difference {
	if ctx.Err() != nil {
		return Difference{Unread: "the time for the comparison ran out", TimedOut: true}
	}
	return Difference{Unread: prose.OneLine(err.Error())}
}

// The indexes of the two members in arrays.
const (
	suspectSide = 0
	keptSide    = 1
)

// comparison is the state of one attempt.
type comparison struct {
	members   [2]Member
	narrowed  [2]Member // see compareParts
	revisions [2]int64  // at which the keys are compared
	oldest    int64     // the revision at which the history of both members begins
	starts    [2]start
	keys      []*key // that differ, sorted by name
	byName    map[[sha256.Size]byte]*key
	found     Difference
}

func (c *comparison) run(ctx context.Context) (err error) {
	for side, m := range c.members {
		c.revisions[side], err = c.narrowed[side].ReadRevision(ctx)
		if err != nil {
			return err
		}
		oldest, err := m.ReadOldest(ctx)
		if err != nil {
			return err
		}
		c.oldest = max(c.oldest, oldest)
	}
	err = c.findDifferentKeys(ctx)
	if err != nil || len(c.keys) == 0 {
		return err
	}
	for side := range c.members {
		if err := c.readHistory(ctx, side); err != nil {
			return err
		}
	}
	for _, k := range c.keys {
		c.judge(k)
	}
	return nil
}

func (c *comparison) findDifferentKeys(ctx context.Context) error {
	for pair, err := range keyset.Join(c.readSums(ctx, suspectSide), c.readSums(ctx, keptSide)) {
		if err != nil {
			return err
		}
		left, right := pair.Left, pair.Right
		name := left.Name
		if name == nil {
			name = right.Name
		}
		isSameWrite := left.Created == right.Created && left.Modified == right.Modified && left.Version == right.Version
		switch {
		case string(left.Value) == string(right.Value):
		case isSameWrite:
			addKey(&c.found.Altered, shorten(name))
		case len(c.keys) == mostKeys:
			addKey(&c.found.Undecided, shorten(name))
		default:
			k := &key{name: shorten(name)}
			c.keys = append(c.keys, k)
			c.byName[sha256.Sum256(name)] = k
		}
	}
	return nil
}

// readSums yields the keys of a member, each with the checksum of its content in place of its value.
func (c *comparison) readSums(ctx context.Context, side int) iter.Seq2[keyset.Key, error] {
	return keyset.Stream(func(yield func(keyset.Key) bool) error {
		for kv, err := range c.narrowed[side].ReadKeys(ctx, c.revisions[side]) {
			if err != nil {
				return err
			}
			sum := binary.BigEndian.AppendUint64(nil, sumContent(kv))
			if !yield(keyset.Key{Name: kv.Key, Value: sum, Created: kv.CreateRevision, Modified: kv.ModRevision, Version: kv.Version}) {
				break
			}
		}
		return nil
	})
}

// sumContent returns a checksum of the name, the value and the lease, which is never absent.
func sumContent(kv *mvccpb.KeyValue) uint64 {
	h := sha256.New()
	h.Write(binary.AppendVarint(nil, kv.Lease))
	h.Write(kv.Key)
	h.Write(kv.Value)
	return binary.BigEndian.Uint64(h.Sum(nil)) | 1
}

func shorten(name []byte) string { return prose.Shorten(string(name), longestName) }
