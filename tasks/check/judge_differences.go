package check

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/inspect"
)

// Three things are compared for a member that serves: what runs, what would start, and what the member list and
// the inventory say. What may be intended is a note, so that nobody's monitoring alarms about a good cluster.

// difference is one such difference on a host.
type difference struct {
	text string // both values, and their places
	kind differenceKind
}

// differenceKind is what the differences in one finding have in common.
type differenceKind struct {
	level      Level
	code, cure string
	need       Need
}

// judgeDifferences has one finding for all hosts with the same kind of difference.
func (j *judge) judgeDifferences() {
	var kinds []differenceKind
	hosts, causes := map[differenceKind][]string{}, map[differenceKind][]string{}
	for i := range j.Hosts {
		h := &j.Hosts[i]
		m := j.Cluster.OnHost(h.Host)
		if m == nil || m.Health != world.Healthy || h.Why != "" {
			continue
		}
		for _, d := range slices.Concat(compareWithUnit(h), compareNextStart(h, *m), j.compareURLs(h, *m), findRefusal(h)) {
			kinds, hosts[d.kind] = lists.AppendNew(kinds, d.kind), lists.AppendNew(hosts[d.kind], h.Host)
			causes[d.kind] = append(causes[d.kind], fmt.Sprintf("On %s, %s.", h.Host, d.text))
		}
	}
	for _, k := range kinds {
		if f := j.add(k.level, k.code, j.names(hosts[k]), strings.Join(causes[k], " "), k.cure); k.need != "" {
			f.require(k.need, hosts[k]...)
		}
	}
}

// compareWithUnit finds an etcd that its unit has not started. That may be intended if another unit or a container
// runs it, and the unit would not start as well.
func compareWithUnit(h *HostFacts) []difference {
	seen := h.seen()
	if !seen.Unowned || h.Manager != "" {
		return nil
	}
	text := seen.DescribeUnowned()
	switch isKept := seen.Process.Contained || strings.HasSuffix(seen.Process.Unit, ".service"); {
	case seen.NoUnit && seen.Process.Unit == h.Unit:
		return []difference{{
			fmt.Sprintf("etcd runs as %s of %s, but that unit has no file, so nothing would start it again", seen.Process, h.Unit),
			differenceKind{Warning, "next-start-fails", "Put the unit file back before the host reboots.", NeedSettings},
		}}
	case seen.NoUnit || isKept && !h.AtBoot && !h.Loops:
		return []difference{{text, differenceKind{Note, "member-differs", "Playbooks cannot stop or start this process. If a systemd unit runs it, set unit in the inventory to that unit.", ""}}}
	}
	return []difference{{text, differenceKind{
		Warning, "member-differs",
		"Stopping the unit does not stop this process, and starting the unit fails. " +
			"Stop the process and start the unit, on one host at a time, or correct the unit in the inventory.", NeedSettings,
	}}}
}

// compareNextStart finds what the member has now, and would lack after a restart.
func compareNextStart(h *HostFacts, m world.Member) (found []difference) {
	seen, kind := h.seen(), differenceKind{Warning, "next-start-fails", "Correct that before the host reboots.", NeedSettings}
	if seen.Process == nil || seen.Unowned || h.Next != nil && len(h.Next.Problems) > 0 || len(h.pod().Rivals) > 0 { // these have a finding
		return nil
	}
	if seen.Abandoned != "" && seen.Lost == "" {
		found = append(found, difference{seen.Abandoned, differenceKind{Warning, kind.code, cureAbandoned, NeedSettings}})
	} else if seen.Denied != "" && seen.Lost == "" {
		found = append(found, difference{seen.Denied, kind})
	}
	set, unclear := seen.Next.Setting("listen-peer-urls")
	next := inspect.ParseListeners(cmp.Or(set.Value, "http://localhost:2380"))
	if unclear == "" && seen.Next.ShowsAll() && (!seen.Next.InContainer() || h.pod().File != "") && coversOne(seen.Process.Listeners, m.PeerURLs) && !coversOne(next, m.PeerURLs) {
		found = append(found, difference{fmt.Sprintf("the member list has the peer URL %s, but after a restart listen-peer-urls would be %s", prose.List(m.PeerURLs), describeSetting(set)), kind})
	}
	return found
}

// findRefusal finds what would keep a playbook from replacing the member, as far as that needs no plan.
func findRefusal(h *HostFacts) []difference {
	seen := h.seen()
	why := cmp.Or(seen.WhyUncontrolled(), seen.Next.Unclear())
	if why == "" && !h.leftData {
		why = h.otherDataDir
	}
	if why == "" || seen.Unowned || h.Manager != "" || h.Next != nil && len(h.Next.Problems) > 0 { // these have a finding
		return nil
	}
	return []difference{{why, differenceKind{Note, "repair-refused", "A replacement or a restore would be refused. Correct that while the cluster is healthy.", ""}}}
}

func coversOne(listeners []netip.AddrPort, urls []string) bool {
	return slices.ContainsFunc(urls, func(u string) bool { return inspect.Covers(listeners, u) })
}

// isDeaf reports whether etcd is seen not to listen at a URL, and no other machine is seen to reach it there, as
// through a proxy.
func (h *HostFacts) isDeaf(url string) bool {
	p := h.seen().Process
	return p != nil && len(p.Listeners) > 0 && isRemote(url) && !inspect.Covers(p.Listeners, url) && !slices.Contains(h.details().reached, url) &&
		(!p.Contained || slices.Contains(h.details().unreached, url)) // a container's port may be published as another
}

// compareURLs finds the URLs in the member list at which other machines do not reach the member.
func (j *judge) compareURLs(h *HostFacts, m world.Member) (found []difference) {
	d, seen := h.details(), h.seen()
	// Some sites let all clients connect on the members' own hosts.
	isRule := !slices.ContainsFunc(j.Cluster.Members, func(other world.Member) bool {
		o := j.observedHost(other.Host)
		return o.seen().Process != nil && !slices.ContainsFunc(other.ClientURLs, o.isDeaf)
	})
	for _, url := range slices.Concat(m.ClientURLs, m.PeerURLs) {
		role, level := "client", Note
		isPeer := slices.Contains(m.PeerURLs, url)
		if isPeer {
			role = "peer"
		}
		isShown := slices.Contains(d.unreached, url)
		if isShown && (isPeer && len(m.PeerURLs) == 1 && len(j.Cluster.Members) > 1 || !isPeer && len(m.ClientURLs) == 1 && h.isDeaf(url) && !isRule) || d.detour && !isPeer {
			level = Warning
		}
		need := map[Level]Need{Warning: NeedSettings}[level]
		switch set, _ := seen.Now.Setting("listen-" + role + "-urls"); {
		case h.isDeaf(url):
			found = append(found, difference{
				fmt.Sprintf("the member list has the %s URL %s, but etcd does not listen there: listen-%[1]s-urls is %[3]s", role, url, describeSetting(set)),
				differenceKind{level, "member-differs", "If other machines need to connect, add that address to the setting, and restart the member.", need},
			})
		case isShown && len(j.apartFrom(m)) == 0: // else that finding says it
			found = append(found, difference{
				fmt.Sprintf("the member serves, but %s cannot connect to its %s URL %s", d.from, role, url),
				differenceKind{level, "member-differs", "If other machines need to connect, check firewalls and routes.", map[Level]Need{Warning: NeedNetwork}[level]},
			})
		}
	}
	spec := j.hostSpec(h.Host)
	switch {
	case spec == nil || len(m.ClientURLs) == 0 || seen.Process == nil:
	case !slices.ContainsFunc(m.ClientURLs, isRemote) && slices.ContainsFunc(m.PeerURLs, isRemote):
		found = append(found, difference{
			fmt.Sprintf("the member list has the client URL %s, which other machines cannot use, and the host has the address %s", prose.List(m.ClientURLs), spec.Address),
			differenceKind{Note, "member-differs", "For clients that ask for the member list, set advertise-client-urls to the address of the host.", ""},
		})
	case len(spec.Member.ClientURLs) > 0 && !world.SharesAddress(spec.Member.ClientURLs, m.ClientURLs) && len(seen.Process.Listeners) > 0 &&
		!seen.Process.Contained && !coversOne(seen.Process.Listeners, spec.Member.ClientURLs) && !j.hasMoved(m):
		found = append(found, difference{
			fmt.Sprintf("etcd does not listen at the inventory's client URL %s; the member list has %s", prose.List(spec.Member.ClientURLs), prose.List(m.ClientURLs)),
			differenceKind{Note, "member-differs", "Correct the inventory, or the settings.", ""},
		})
	}
	return found
}

// describeSetting returns the value of a setting with its place.
func describeSetting(set etcdunit.Setting) string {
	switch {
	case set.Name == "":
		return "not set"
	case secret.IsName(set.Flag):
		set.Value = secret.Masked
	}
	return strings.TrimSuffix(fmt.Sprintf("%s (%s)", secret.Mask(set.Value), set.At), " ()")
}

// describeChanges returns each flag with the value that it has, and the one that it would get.
func (h *HostFacts) describeChanges(flags []string) string {
	return strings.Join(lists.Map(flags, func(flag string) string {
		now, _ := h.seen().Now.Setting(flag)
		next, _ := h.seen().Next.Setting(flag)
		return fmt.Sprintf("%s is %s, and would be %s", flag, describeSetting(now), describeSetting(next))
	}), "; ")
}
