package cluster

import (
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/world"
)

// advisePromotion is the command that gives a learner its vote.
func advisePromotion(c world.Cluster, m world.Member) string {
	if m.Host == "" {
		return "promote it: " + c.Etcdctl("member promote "+m.ID)
	}
	return "promote it: " + advice.Run("promote-member", "member="+m.Host)
}
