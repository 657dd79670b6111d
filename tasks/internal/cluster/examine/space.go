package examine

import (
	"context"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
)

// MemberSpace is the database of one member in the results of etcd_space.
type MemberSpace struct {
	ID      string `play:"id"`
	Name    string `play:"name"`
	Host    string `play:"host"`
	Leader  bool   `play:"leader"`
	Learner bool   `play:"learner"`
	Size    int64  `play:"size"`
	InUse   int64  `play:"in_use"`
	Free    int64  `play:"free"`
	Quota   int64  `play:"quota"`
}

// ReadSpace returns the space of the members that answered the survey. It asks for the quota
// where the survey does not have it.
func ReadSpace(ctx context.Context, a *etcdclient.Cluster, c world.Cluster) []MemberSpace {
	answered := lists.Filter(c.Members, func(m world.Member) bool { return m.Size > 0 })
	return lists.MapParallel(answered, func(m world.Member) MemberSpace {
		if m.Quota == 0 {
			m.Quota = readQuota(ctx, a, m)
		}
		return MemberSpace{
			ID: m.ID, Name: m.Label(), Host: m.Host, Leader: m.ID == c.Leader, Learner: m.Learner,
			Size: m.Size, InUse: m.InUse, Free: max(m.Size-m.InUse, 0), Quota: m.Quota,
		}
	})
}

// readQuota reads the quota from the metrics or the settings of a member; 0 if it is not known, or
// if there is none.
func readQuota(ctx context.Context, a *etcdclient.Cluster, m world.Member) int64 {
	endpoint := a.EndpointOf(ctx, m)
	if endpoint == "" {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, a.ReadTimeout)
	defer cancel()
	got, _ := findMetrics(ctx, a, endpoint, m.Host) // without metrics, its settings may have the quota
	return max(got.quota(), 0)
}

// IsFull reports whether the next write would raise the alarm NOSPACE. etcd adds the size of
// the write, which can be 1.5 MiB, to that of the database.
func (m MemberSpace) IsFull() bool {
	return m.Quota > 0 && m.Size >= m.Quota-min(m.Quota/100, 3<<19)
}

// Describe is the database in words: "2.1 GiB of 2.0 GiB, 1.9 GiB of it unused".
func (m MemberSpace) Describe() string {
	text := size.Format(m.Size)
	if m.Quota > 0 {
		text += " of " + size.Format(m.Quota)
	}
	return text + ", " + size.Format(m.Free) + " of it unused"
}
