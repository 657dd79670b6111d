package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Hashes is HashKV of the voters at one revision.
type Hashes struct {
	Revision int64
	By       map[string]memberHash // by member ID
	Missing  []string              // IDs of voters that gave no hash
}

type memberHash struct {
	Hash    uint32
	Compact int64 // the compacted revision; only hashes with the same one are comparable
	Behind  bool  // the member lacks the revision although it served a linearizable read
}

func (h *Hashes) AllEqual() bool {
	return len(h.Missing) == 0 && len(slices.Compact(slices.Collect(maps.Values(h.By)))) == 1
}

// ListAnswered returns the IDs of the voters that gave a hash, sorted.
func (h *Hashes) ListAnswered() []string { return slices.Sorted(maps.Keys(h.By)) }

// IsComparable reports whether all hashes begin at the same compacted revision.
func (h *Hashes) IsComparable() bool {
	compacted := map[int64]bool{}
	for _, got := range h.By {
		if !got.Behind {
			compacted[got.Compact] = true
		}
	}
	return len(compacted) <= 1
}

// Outliers is the IDs of the voters with wrong data: those that have lost writes, however many
// they are, else those that differ from the majority. It is nil if no majority has the same data.
func (h *Hashes) Outliers() []string {
	if behind := slices.DeleteFunc(h.ListAnswered(), func(id string) bool { return !h.By[id].Behind }); len(behind) > 0 {
		return behind
	}
	with := map[memberHash][]string{}
	for id, got := range h.By {
		with[got] = append(with[got], id)
	}
	for same, ids := range with {
		if 2*len(ids) > len(h.By)+len(h.Missing) {
			return lists.Filter(h.ListAnswered(), func(id string) bool { return h.By[id] != same })
		}
	}
	return nil
}

// Agreeing is the IDs of the voters with the hash that most have; nil if there is no such hash. Unlike for
// outliers, voters that gave none or have lost writes do not count.
func (h *Hashes) Agreeing() []string {
	whole := lists.Filter(h.ListAnswered(), func(id string) bool { return !h.By[id].Behind })
	for _, id := range whole {
		if same := lists.Filter(whole, func(other string) bool { return h.By[other] == h.By[id] }); 2*len(same) > len(whole) {
			return same
		}
	}
	return nil
}

// Describe is the result of the comparison in words.
func (h *Hashes) Describe(c world.Cluster) string {
	switch {
	case len(h.Missing) > 0:
		return "no HashKV from " + strings.Join(MemberLabels(c, h.Missing), ", ")
	case h.AllEqual():
		return fmt.Sprintf("HashKV equal at revision %d", h.Revision)
	}
	return fmt.Sprintf("HashKV differs at revision %d", h.Revision)
}

// MemberLabels is the names of the members with these IDs, for texts.
func MemberLabels(c world.Cluster, ids []string) []string {
	var names []string
	for _, id := range ids {
		if m := c.Member(id); m != nil {
			names = append(names, c.UniqueLabel(*m))
		}
	}
	return names
}

// CompareHashes reads HashKV of every voter at the highest revision of the survey. It
// tries again while a compaction is under way, up to three times. At the revision of the last
// compaction, members give the hash that they computed then, if they ran then; the others, such
// as a new member, give another one, and etcd 3.4 gives none. So further tries ask for the hash
// of the present data.
func (a *Cluster) CompareHashes(ctx context.Context, c world.Cluster) (*Hashes, error) {
	const lastTry = 3
	h := &Hashes{}
	for _, m := range c.Members {
		if !m.Learner && m.Health == world.Healthy {
			h.Revision = max(h.Revision, m.Revision)
		}
	}
	for try := 1; ; try++ {
		h.By, h.Missing = map[string]memberHash{}, nil
		type answer struct {
			id string
			memberHash
			latest int64 // revision of the member
			err    error
		}
		voters := lists.Filter(c.Members, func(m world.Member) bool { return !m.Learner })
		begun := time.Now()
		limited, cancel := a.limitHash(ctx, c)
		turn := findTurn(limited, c)
		if try == lastTry { // compactions come faster than the turns
			turn = 0
		}
		if a.HashesOneByOne {
			turn = endlessTurn
		}
		answers := askInTurns(voters, turn, func(m world.Member) answer {
			got, latest, err := a.hashMember(limited, m, h.Revision, try > 1)
			return answer{m.ID, got, latest, err}
		})
		ended := limited.Err()
		cancel()
		compacted, latest := false, h.Revision
		var denied error
		for _, got := range answers {
			latest = max(latest, got.latest)
			if got.err != nil {
				compacted = compacted || errors.Is(got.err, rpctypes.ErrCompacted)
				if errors.Is(got.err, conn.ErrNotPermitted) {
					denied = got.err
				}
				h.Missing = append(h.Missing, got.id)
				continue
			}
			h.By[got.id] = got.memberHash
		}
		slices.Sort(h.Missing)
		isSettled := h.IsComparable() && !compacted
		if denied != nil || ended != nil || isSettled || try == lastTry {
			return h, cmp.Or(denied, h.explainEnd(ended, c, time.Since(begun)))
		}
		h.Revision = latest
	}
}

// hashMember reads HashKV of a member at a revision that another member has. The
// linearizable read before it returns once the member has applied everything agreed on
// so far. If the member still lacks the revision, its data differs. present asks for the hash
// of the present data, if that is still of this revision. latest is the revision of that read.
func (a *Cluster) hashMember(ctx context.Context, m world.Member, revision int64, present bool) (got memberHash, latest int64, err error) {
	if m.Health != world.Healthy {
		return got, 0, errors.New(m.Why)
	}
	if m.Lacks > 0 { // while clients write, it may have reached the revision by now
		return memberHash{Behind: true}, m.Revision, nil
	}
	err = errors.New("has no client URL")
	for _, u := range URLsOf(m) {
		err = a.ReadFrom(ctx, u, func(c *Client) error {
			hash := sync.OnceValues(func() (*clientv3.HashKVResponse, error) { return c.Maintain().HashKV(c.RequestCtx, u, revision) })
			if !present && m.Revision >= revision { // it has the revision, so the hash need not wait for the read
				go hash()
			}
			r, err := c.Get(c.RequestCtx, "health", clientv3.WithKeysOnly())
			if err != nil && !errors.Is(err, rpctypes.ErrPermissionDenied) {
				return err
			}
			if err == nil {
				latest = r.Header.Revision
			}
			if err == nil && latest < revision {
				got = memberHash{Behind: true}
				return nil
			}
			var h *clientv3.HashKVResponse
			if present {
				h, err = c.Maintain().HashKV(c.RequestCtx, u, 0)
			}
			if !present || (err == nil && h.Header.Revision != revision) {
				h, err = hash()
			}
			if err == nil {
				got = memberHash{Hash: h.Hash, Compact: h.CompactRevision}
			}
			return err
		})
		if err == nil {
			break
		}
	}
	return got, latest, err
}
