package heavy_test

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// TestDigestsAgreeWithAllKeys gives two genuine servers the same writes, but each its own compactions and defragmentations.
// Now and then, one of them gets another value at the same revision.
func TestDigestsAgreeWithAllKeys(t *testing.T) {
	for seed, pair := range []string{"3.4 3.4", "3.4 3.5", "3.5 3.5", "3.5 3.6", "3.6 3.6", "3.6 3.7", "3.7 3.7"} {
		t.Run(pair, func(t *testing.T) {
			tw := twins{t: t, random: rand.New(rand.NewPCG(uint64(seed), 1))}
			for i, version := range strings.Fields(pair) {
				tw.clients[i] = snaptest.RunEtcd(t, filepath.Join(snaptest.Genuine(t, version), "etcd"), filepath.Join(t.TempDir(), "data"))
			}
			verdicts := map[bool]int{}
			for round := range 12 {
				tw.write(30)
				if round%3 == 1 {
					tw.writeDifferently()
				}
				revision := tw.revision
				tw.tidyUp()
				tw.write(3) // clients go on while the members are read
				verdicts[tw.compare(revision)]++
			}
			if verdicts[true] == 0 || verdicts[false] == 0 {
				t.Errorf("only one verdict was tried: %v", verdicts)
			}
		})
	}
}

type twins struct {
	t         *testing.T
	random    *rand.Rand
	clients   [2]*clientv3.Client
	revision  int64
	compacted [2]int64
	oddAt     int64 // the revision of the last value that differs
}

func (tw *twins) must(err error) {
	tw.t.Helper()
	if err != nil {
		tw.t.Fatal(err)
	}
}

func (tw *twins) drawKey() string { return fmt.Sprintf("key/%02d", tw.random.IntN(60)) }

func (tw *twins) apply(side int, ops ...clientv3.Op) {
	answer, err := tw.clients[side].Txn(snaptest.Within(tw.t, time.Minute)).Then(ops...).Commit()
	tw.must(err)
	tw.revision = answer.Header.Revision
}

func (tw *twins) write(count int) {
	for range count {
		key, value := tw.drawKey(), strings.Repeat("v", tw.random.IntN([]int{2, 500, 300_000}[tw.random.IntN(3)]))
		ops := [][]clientv3.Op{
			{clientv3.OpPut(key, value)},
			{clientv3.OpPut(key, value), clientv3.OpPut(key+"/b", "")},
			{clientv3.OpDelete(key)},
			{clientv3.OpDelete(key[:5], clientv3.WithPrefix())},
		}[tw.random.IntN(4)]
		tw.apply(0, ops...)
		tw.apply(1, ops...)
	}
}

func (tw *twins) writeDifferently() {
	key := tw.drawKey()
	tw.apply(0, clientv3.OpPut(key, "right"))
	tw.apply(1, clientv3.OpPut(key, "wrong"))
	tw.oddAt = tw.revision
}

// tidyUp does not wait for a compaction, so a snapshot may meet it halfway.
func (tw *twins) tidyUp() {
	for side, c := range tw.clients {
		ctx := snaptest.Within(tw.t, time.Minute)
		if revision := tw.revision - tw.random.Int64N(10); tw.random.IntN(2) == 0 && revision > tw.compacted[side] {
			_, err := c.Compact(ctx, revision)
			tw.must(err)
			tw.compacted[side] = revision
		}
		if tw.random.IntN(4) == 0 {
			_, err := c.Defragment(ctx, c.Endpoints()[0])
			tw.must(err)
		}
	}
}

// compare reports whether all keys are equal at the revision, and checks that the digests say the same.
func (tw *twins) compare(revision int64) (isEqual bool) {
	var digests [2]*dbrows.Digest
	var keys [2]map[string]string
	for side, c := range tw.clients {
		ctx := snaptest.Within(tw.t, time.Minute)
		all, err := c.Get(ctx, "", clientv3.WithFromKey(), clientv3.WithRev(revision))
		tw.must(err)
		keys[side] = map[string]string{}
		for _, kv := range all.Kvs {
			keys[side][string(kv.Key)] = fmt.Sprintf("%s %d %d %d", kv.Value, kv.CreateRevision, kv.ModRevision, kv.Version)
		}
		digests[side], err = heavy.ReadDigest(ctx, c.ActiveConnection(), heavy.DigestRequest{Revision: revision, Quota: -1}, func(int64, int64) {})
		tw.must(err)
	}
	ranges := dbrows.ListDifferences(digests[0], digests[1])
	isEqual = true
	for key := range keys[0] { // both have the same names
		hasKey := func(r dbrows.KeyRange) bool { return string(r.From) <= key && (r.End == nil || key < string(r.End)) }
		if keys[0][key] != keys[1][key] {
			isEqual = false
			if !slices.ContainsFunc(ranges, hasKey) {
				tw.t.Errorf("at revision %d, %s differs, but is not in %q", revision, key, ranges)
			}
		}
	}
	compacted := max(digests[0].Report.Compacted, digests[1].Report.Compacted)
	haveSameSum, mayDifferInHistory := digests[0].Sum(compacted) == digests[1].Sum(compacted), tw.oddAt > compacted
	if isEqual != (len(ranges) == 0) || (haveSameSum != isEqual && (haveSameSum || !mayDifferInHistory)) {
		tw.t.Errorf("at revision %d, equal keys: %t; equal digests: %t, with the differences %q", revision, isEqual, haveSameSum, ranges)
	}
	return isEqual
}
