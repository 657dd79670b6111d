package configure

import (
	"fmt"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/capacity"
)

// checkQuota refuses a new quota that the member's database has reached already: the next write would
// raise the alarm NOSPACE, for the whole cluster. If the member does not answer, the largest database counts.
func checkQuota(host string, quota int64, c *world.Cluster) []world.Check {
	database := capacity.LargestDatabase(c.Members)
	if m := c.OnHost(host); m != nil && m.Size > 0 {
		database = m.Size
	}
	if quota == 0 || quota > database {
		return nil
	}
	return []world.Check{{
		ID:   "quota-above-database",
		Text: fmt.Sprintf("the quota on %s would be %s, but the database has %s, so etcd would refuse all writes", host, size.Format(quota), size.Format(database)),
		Help: "set a higher quota-backend-bytes (a number without a unit means bytes), or make the database smaller first: " + advice.Run("free-space"),
	}}
}
