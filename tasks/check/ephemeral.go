package check

import (
	"context"
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
)

const cureEphemeral = "Do not stop etcd there yet. Take a backup, and give etcd a persistent data directory, such as a bind mount for its container. " +
	"Then stop and replace one member at a time. A cluster of one or two members has to be restored from the backup instead."

// judgeEphemeralData is for members whose data would not survive a stop.
func (j *judge) judgeEphemeralData() {
	for _, h := range j.Hosts {
		if why := h.seen().Ephemeral; why != "" {
			cause := fmt.Sprintf("On %s, %s. A stop or a reboot would delete the data.", h.Host, why)
			j.add(Critical, "data-ephemeral", h.Host, cause, cureEphemeral).require(NeedDisk, h.Host)
		}
	}
}

// FindEphemeralData returns only the findings with the code data-ephemeral, without asking any member. Hosts that
// cannot be read are left out.
func FindEphemeralData(ctx context.Context, l engine.Look, hosts []string) []Finding {
	ctx, cancel := context.WithTimeout(ctx, 2*hostTimeout)
	defer cancel()
	j := &judge{}
	j.Hosts = lists.MapParallel(hosts, func(host string) HostFacts {
		_, seen, _ := inspectHost(ctx, l, host, l.Cluster.On(host)) // seen is nil after an error
		return HostFacts{Host: host, more: &hostDetails{seen: seen}}
	})
	j.judgeEphemeralData()
	return j.findings
}
