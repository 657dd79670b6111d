package keys

import (
	"context"
	"fmt"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// putOverhead is what etcd adds to the bytes of each write when it checks the quota.
const putOverhead = 256

// page is the size of a page in a database.
const page = 4096

// isLarge reports whether an entry needs several adjacent pages. etcd puts at least two entries into one.
func isLarge(e entry) bool { return 2*estimateSpace(e) > page*21/20 }

// estimateSpace returns the bytes that an entry takes in a database. etcd fills a page to 90 %, and with at least
// two entries, for which it takes as many whole pages as they need. A twentieth is added for the tree above them.
func estimateSpace(e entry) int64 {
	const overhead = 64
	bytes := int64(len(e.Name) + len(e.Value) + overhead)
	together := max(2, page*9/10/bytes)
	return (together*bytes/page + 1) * page / together * 21 / 20
}

func describeSpace(s restoreState) string {
	text := "about " + size.Format(s.Bytes) + " in each database"
	if len(s.Members) == 0 || slices.ContainsFunc(s.Members, func(m examine.MemberSpace) bool { return m.Quota == 0 }) {
		text += "; whether that fits is not known, since not all members report their size and a quota"
	}
	return text
}

func guardRestore(_ string, _ restoreArgs, s restoreState, _ *world.World) (v world.Verdict) {
	if len(s.Alarms) > 0 {
		return world.Verdict{Checks: []world.Check{{
			ID: "no-alarm", Text: "the cluster has the alarm " + s.Alarms[0] + ", and accepts no writes",
			Help: advice.Inline("repair") + " clears the alarm",
		}}}
	}
	var largest int64
	for _, m := range s.Members {
		largest = max(largest, m.Quota, m.Size+s.Bytes)
	}
	for _, m := range s.Members {
		if m.Quota == 0 {
			continue
		}
		// Free pages are used first, but a large value needs adjacent ones, which may not exist. etcd adds a request to the
		// size of the file before it compares with the quota.
		after := max(m.Size+s.Large, m.InUse+s.Bytes) + s.Request
		help := "Use a longer prefix, or raise the quota: " + adviseQuota(largest)
		if m.InUse+s.Bytes+s.Request < m.Quota {
			help = "The keys fit once the free pages of the database are released: " + advice.Run("defrag")
		}
		v.Checks = append(v.Checks, world.Check{
			ID: "fits-quota", Holds: after < m.Quota, Help: help,
			Text: fmt.Sprintf("with these keys, %s needs about %s, and its quota is %s", m.Name, size.Format(after), size.Format(m.Quota)),
		})
	}
	return v
}

// precheckRestore lets etcd itself judge rights and sizes. It does so before it looks at a transaction's condition.
func precheckRestore(ctx context.Context, l engine.Look, a restoreArgs, _ *world.World) error {
	if a.Comparison == "" {
		return nil
	}
	session, err := examine.OpenSession(ctx, l)
	if err != nil {
		return err
	}
	_, left := a.readLeft(l)
	var largest entry
	err = sendBatches(left, func(batch []entry) (err error) {
		for _, e := range batch {
			if measureRequest(e) > measureRequest(largest) {
				largest = e
			}
		}
		if hasIdentity(l.Cluster) {
			_, err = sendTxn(ctx, session, buildTrial(batch...))
		}
		return err
	})
	if err != nil || largest.Name == nil {
		return err
	}
	// The bytes are in a condition, where they cannot raise the alarm NOSPACE.
	q, filler := buildTrial(largest), make([]byte, max(len(largest.Value)-len(largest.Name), 0))
	q.Compare = append(q.Compare, &pb.Compare{Key: largest.Name, Target: pb.Compare_VALUE, TargetUnion: &pb.Compare_Value{Value: filler}})
	if _, err = sendTxn(ctx, session, q); !isTooLarge(err) {
		return err
	}
	return &world.Refusal{Failed: []world.Check{{
		ID: "fits-request", Text: fmt.Sprintf("etcd refuses a request of %s, which is needed for %s", size.Format(int64(measureRequest(largest))), keyset.Show(largest.Name)),
		Help: "Raise its limit: " + advice.Run("configure", fmt.Sprintf("set=max-request-bytes=%d", (measureRequest(largest)>>20+2)<<20)),
	}}}
}

// hasIdentity reports whether etcd knows who sends the requests, and so may deny them.
func hasIdentity(c engine.Cluster) bool { return c.Auth.Username != "" || c.TLS.HasCertificate() }

// buildTrial returns a transaction that needs the rights of the real one, and never writes: no key has a negative revision.
func buildTrial(batch ...entry) *pb.TxnRequest {
	return buildTxn(lists.Map(batch, func(e entry) entry { return entry{Name: e.Name, Seen: -1} }))
}
