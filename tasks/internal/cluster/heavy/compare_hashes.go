package heavy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
)

// No further member is asked after a hash that has taken longer than this.
const (
	unexpectedPause               = 2 * shortPause // the estimate was wrong; round trips count too
	anyPause        time.Duration = math.MaxInt64
)

// hashAnswer is the result of asking one member.
type hashAnswer struct {
	Sum
	latest int64 // the member's revision
	err    error
}

// compareHashes reads HashKV of every readable voter at the highest revision of the survey. It tries again while a
// compaction is under way, up to three times. At the revision of the last compaction, members give the hash that they
// computed then, if they ran then; the others, such as a new member, give another one, and etcd 3.4 gives none. So
// further tries ask for the hash of the present data.
func (k *comparer) compareHashes(ctx context.Context, longest time.Duration) (*Comparison, error) {
	const lastTry = 3
	revision := k.newComparison().Revision
	for try := 1; ; try++ {
		h := k.newComparison()
		h.Revision = revision
		answers, stopped := k.askAll(ctx, longest, func(m world.Member) hashAnswer { return k.hashMember(ctx, m, h.Revision, try > 1) })
		isCompacted := false
		var denied error
		for i, got := range answers {
			revision = max(revision, got.latest)
			switch {
			case got.err == nil:
				h.add(k.readable[i].ID, got.Sum)
			case errors.Is(got.err, rpctypes.ErrCompacted):
				isCompacted = true
			case errors.Is(got.err, conn.ErrNotPermitted):
				denied = got.err
			case errors.Is(got.err, context.DeadlineExceeded), status.Code(got.err) == codes.DeadlineExceeded:
				stopped = fmt.Errorf("%w; %s shows whether a disk is slow", context.DeadlineExceeded, advice.Inline("check", "--slow"))
			}
		}
		if cause := cmp.Or(denied, ctx.Err(), stopped); cause != nil {
			return h, k.explainUnfinished(h, cause)
		}
		if (h.IsComparable() && !isCompacted) || try == lastTry {
			return h, nil
		}
	}
}

// askAll returns the answers of the readable members in their order, as far as they were asked. Tiny members are asked
// at once. Otherwise each is asked when the one before it has answered, so that no two pause together. A member that
// has not answered may still be hashing, so stopped then says why the rest were not asked.
func (k *comparer) askAll(ctx context.Context, longest time.Duration, ask func(world.Member) hashAnswer) (answers []hashAnswer, stopped error) {
	if LargestInUse(k.readable) <= Tiny {
		return lists.MapParallel(k.readable, ask), nil
	}
	for _, m := range k.readable {
		label := k.cluster.UniqueLabel(m)
		if m.InUse >= progress.Large {
			k.say("comparing the data of the members: %s hashes %s", label, size.Format(m.InUse))
		}
		k.extend(progress.AtSlowRate(m.InUse))
		begun := time.Now()
		got := ask(m)
		answers = append(answers, got)
		took := time.Since(begun)
		switch {
		case errors.Is(got.err, rpctypes.ErrCompacted): // so the hashes of the others are of no use
			return answers, nil
		case got.err != nil:
			return answers, fmt.Errorf("%s: %w", label, got.err)
		case took > longest:
			return answers, fmt.Errorf("the hash of %s has taken %s", label, took.Round(time.Second))
		case ctx.Err() != nil:
			return answers, ctx.Err()
		}
	}
	return answers, nil
}

// hashMember reads HashKV of a member at a revision that another member has. The linearizable read before it returns
// once the member has applied everything agreed on so far. If the member still lacks the revision, its data differs.
// ofPresent asks for the hash of the present data, if that is still of this revision.
func (k *comparer) hashMember(ctx context.Context, m world.Member, revision int64, ofPresent bool) (got hashAnswer) {
	hashAtRevision := sync.OnceValues(func() (*pb.HashKVResponse, error) { return k.sendHash(ctx, m, revision) })
	if m.InUse <= Tiny && !ofPresent && m.Revision >= revision { // it has the revision, so this saves a round trip
		go hashAtRevision()
	}
	read, err := k.askMember(m)(ctx, &pb.RangeRequest{Key: []byte("health"), CountOnly: true})
	switch {
	case errors.Is(err, rpctypes.ErrPermissionDenied): // etcd checks that after it has asked the quorum
	case err != nil:
		return hashAnswer{err: err}
	case read.Header.Revision < revision:
		return hashAnswer{Behind: true, latest: read.Header.Revision}
	}
	got.latest = read.GetHeader().GetRevision()

	var answer *pb.HashKVResponse
	mayBePresent := ofPresent && got.latest <= revision
	if mayBePresent {
		answer, got.err = k.sendHash(ctx, m, 0)
	}
	if !mayBePresent || (got.err == nil && answer.Header.Revision != revision) {
		answer, got.err = hashAtRevision()
	}
	got.Sum = Sum{Hash: answer.GetHash(), Compact: answer.GetCompactRevision()}
	return got
}
