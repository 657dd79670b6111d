package rehearsecmd

import (
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/reenact"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
)

// readClusterAtStart sets the options of a sandbox like the cluster was when the run began, and which of
// its members were down. like has the run's copy of the inventory.
func readClusterAtStart(ui *console.Console, r *recording, pb *hcl.Playbook, like *rehearsing) error {
	if err := readSite(ui, r.Playbook.File, like); err != nil {
		return err
	}
	inv := like.inv.Complete(r.Cluster, r.Invocation.Installations)
	cluster, err := inv.Choose(r.Cluster)
	if err != nil {
		return engine.Tag(err, runs.ErrInput)
	}
	if note, ok := describeStandIn(cluster.Unit, false); ok {
		ui.Notice("reproduce", "", note.Text+" "+note.Help)
	}
	o := &like.options
	o.Token, o.Debian, o.TLS = cluster.Token, cluster.Layout == "debian", cluster.Scheme == "https"

	members := reenact.Members(r.journal)
	plan, err := planfile.OfRun(r.Record)
	if err != nil {
		return err
	}
	if plan != nil && len(plan.Plan.Cluster.Members) > 0 {
		members = reenact.MembersOf(&plan.Plan)
	}
	var down []string
	versions := map[string]string{}
	switch {
	case len(members) > 0:
		var spares []string
		o.Names, o.Members = nil, 0
		for _, h := range inv.Hosts(cluster) {
			i := slices.IndexFunc(members, func(m reenact.Member) bool { return isMemberOf(m, h) })
			if i < 0 {
				spares = append(spares, h.Name)
				continue
			}
			o.Names, o.Members = append(o.Names, h.Name), o.Members+1
			versions[h.Name] = members[i].Version
			if members[i].Down {
				down = append(down, h.Name)
			}
		}
		if n := len(members) - o.Members; n > 0 {
			ui.Notice("reproduce", "", fmt.Sprintf("The inventory does not name the hosts of %d members of the cluster, so the sandbox does not have these members.", n))
		}
		o.Names, o.Spares = append(o.Names, spares...), len(spares)
	case pb.Serves(engine.FormsCluster):
		o.Members, o.Spares = 0, len(o.Names)
	default: // the cluster had no quorum, or was not asked
		down = lists.Filter(cluster.Members, func(name string) bool { return !r.answered(name) && len(r.History) > 0 })
	}
	for _, host := range down {
		if r.answered(host) {
			like.wreck = append(like.wreck, host)
		} else {
			like.stop = append(like.stop, host)
		}
	}
	if err := chooseRecordedEtcd(ui, o, like.etcds, versions); err != nil {
		return err
	}
	return checkUpgradable(pb, *o)
}

// isMemberOf reports whether a member is the one on a host.
func isMemberOf(m reenact.Member, h engine.HostSpec) bool {
	if len(m.PeerURLs) == 0 {
		return m.Name == h.Member.Name
	}
	return slices.ContainsFunc(m.PeerURLs, func(u string) bool { return slices.Contains(h.Member.PeerURLs, u) })
}

// answered reports whether a host could be reached when the run began.
func (r *recording) answered(host string) bool {
	_, read := r.Invocation.Installations[host]
	return read || slices.ContainsFunc(r.Contacts, func(c runs.Contact) bool { return c.Host == host }) ||
		slices.ContainsFunc(r.History, func(t runs.RecordedTask) bool { return t.Host == host && t.Status == runs.OK })
}
