package etcd2

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/v2client"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// forceSetting is whether the next start of etcd on a host would force a new cluster.
// The journal keeps it.
type forceSetting struct {
	By  string // the setting that does it; "" if there is none
	Why string // why that is not known; "" if it is
}

// readForceSetting reads the unit's settings as systemd would start it.
func readForceSetting(ctx context.Context, r conn.Reader, unit string) (forceSetting, conn.Unit) {
	u, err := r.Unit(ctx, unit)
	switch {
	case errors.Is(err, conn.ErrNoUnit):
		return forceSetting{}, u
	case err != nil:
		return forceSetting{Why: err.Error()}, u
	case u.NeedDaemonReload && !etcdunit.IsMasked(u):
		return forceSetting{Why: "systemd has not read the changed files of " + unit + " (NeedDaemonReload)"}, u
	}
	var start etcdunit.Start
	if u.NeedDaemonReload { // a masked unit starts with its files as they are now
		start, err = etcdunit.ReadUnmasked(ctx, r, u, unit)
	} else {
		start, err = etcdunit.Read(ctx, r, u)
	}
	if err != nil {
		return forceSetting{Why: err.Error()}, u
	}
	by, why := start.ForcesNewCluster()
	return forceSetting{By: by, Why: why}, u
}

// forceSettingsTimeout is for reading the settings on all hosts, so that one that does not
// answer cannot delay the task.
const forceSettingsTimeout = 10 * time.Second

// readForceSettings reads the settings on the hosts of the listed members, and on the host
// with these peer URLs. It is nil if no hosts can be read.
func readForceSettings(ctx context.Context, l engine.Look, list v2client.Listing, urls []string) map[string]forceSetting {
	if l.At == nil {
		return nil
	}
	c := list.Cluster(l.Cluster)
	hosts := listHosts(&c, urls)
	ctx, cancel := context.WithTimeout(ctx, forceSettingsTimeout)
	defer cancel()
	settings := lists.MapParallel(hosts, func(host string) forceSetting {
		r, err := l.At(ctx, host)
		if err != nil {
			return forceSetting{Why: err.Error()}
		}
		f, _ := readForceSetting(ctx, r, l.Cluster.On(host).Unit)
		return f
	})
	found := map[string]forceSetting{}
	for i, host := range hosts {
		found[host] = settings[i]
	}
	return found
}

// listHosts returns the hosts of the members, and the one with these peer URLs, sorted.
func listHosts(c *world.Cluster, urls []string) []string {
	hosts := lists.Map(c.Members, func(m world.Member) string { return m.Host })
	return lists.Without(lists.Union(hosts, []string{c.HostOf(urls)}), "")
}

// checkUnforced is Q11 for an addition: the next start must not force a new cluster on any
// member's host, including that of the new member. Hosts whose settings were not read
// do not count.
func checkUnforced(found map[string]forceSetting, c *world.Cluster, urls []string) world.Check {
	q := world.Check{ID: "Q11", Holds: true, Text: "force-new-cluster is not set on any host of the cluster"}
	for _, host := range listHosts(c, urls) {
		f := found[host]
		if f == (forceSetting{}) {
			continue
		}
		q.Holds = false
		if f.By != "" {
			q.Text = fmt.Sprintf("%s on %s would force a new cluster at its next start (%s) and remove every other member", c.UnitOn(host), host, f.By)
			q.Help = "remove that setting first, with systemd_dropin and state = \"absent\" if etcdplay wrote the drop-in"
			return q
		}
		q.Text = fmt.Sprintf("cannot determine whether %s on %s would force a new cluster: %s", c.UnitOn(host), host, f.Why)
		q.Help = "fix the cause; if systemd has not read changed files, run systemctl daemon-reload"
	}
	return q
}
