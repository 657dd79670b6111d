package eval

import (
	"fmt"

	"github.com/etcdplay/etcdplay/engine/advice"
)

// hostQuota is of the results of etcd_settings.
type hostQuota struct {
	Quota  int64 `cty:"quota"`
	Member bool  `cty:"member"`
}

type lowestQuota struct {
	Quota    int64    `cty:"quota"`
	NotKnown []string `cty:"not_known"`
	Message  string   `cty:"message"`
}

// compareQuota finds out whether a restored database would be read-only from its first write on.
func compareQuota(size int64, hosts []string, settings map[string]hostQuota, inventory map[string]map[string]string) (r lowestQuota) {
	for i, host := range hosts {
		s := settings[host]
		// A new host does not show the quota that it will get from the inventory.
		if _, gets := inventory[host]["quota-backend-bytes"]; s.Quota == 0 || gets && !s.Member {
			r.NotKnown, s.Quota = append(r.NotKnown, host), size+1
		}
		if i == 0 || s.Quota < r.Quota {
			r.Quota = s.Quota
		}
	}
	if len(hosts) > 0 && size >= r.Quota {
		r.Message = fmt.Sprintf("The snapshot has %d bytes, but etcd refuses writes from %d bytes on (--quota-backend-bytes). "+
			"Raise this quota, or free up space once the cluster runs: %s.", size, r.Quota, advice.Run("free-space"))
	}
	return r
}
