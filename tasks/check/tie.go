package check

import (
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcd"
)

// breakTie sets e.Data.Different if the voters that serve have different data and no majority, and the whole database
// of a voter that cannot start makes one. sumKeys is etcd.SumKeys.
func breakTie(e etcd.Examination, hosts []HostFacts, sumKeys func(m world.Member, revision int64) (uint32, error)) {
	for _, h := range hosts {
		d, voter := h.observation().Data, e.Cluster.OnHost(h.Host)
		if e.Data == nil || e.Data.Equal || e.Data.Different != nil || voter == nil || voter.Learner || d == nil || d.KeysSum == 0 || d.Problem == "" {
			continue
		}
		var different []string
		agreeing := 1
		for _, m := range e.Cluster.Complete() {
			switch sum, err := sumKeys(m, d.Revision); {
			case err != nil: // which proves nothing
				return
			case sum == d.KeysSum:
				agreeing++
			default:
				different = append(different, m.ID)
			}
		}
		if agreeing >= e.Cluster.Budget().Quorum {
			e.Data.Different = different
		}
	}
}
