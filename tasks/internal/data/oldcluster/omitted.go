package oldcluster

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Membership is the member list in the data of one host, and the answer of the verb data-dir-members. What is missing
// or damaged is zero.
type Membership struct {
	Cluster string         `json:"cluster"`
	Own     string         `json:"own"`   // the ID of the host's member
	Index   uint64         `json:"index"` // up to which the list has all changes
	Members []world.Member `json:"members"`
}

// NoteMembership keeps what a task has read on its host, so that FindOmitted need not read it again.
func NoteMembership(l engine.Look, m Membership) { memo.Put(l.Kept, l.Host.Name(), m) }

// Omitted has the members of a cluster that are on none of the hosts in the inventory's members.
type Omitted struct {
	Members []world.Member

	voters    int            // of the whole cluster
	answering []world.Member // of Members
	unread    string         // the errors of the hosts, if no member list could be read
	clones    []string       // the hosts whose data names omitted members, but has its own member at another address
}

// FindOmitted takes the members from the data on the hosts, and so also works while the cluster is down. It uses the
// live cluster if no data has a member list. It never uses a backup, whose members may have left long ago.
func FindOmitted(ctx context.Context, l engine.Look, hosts []string, live world.Cluster) Omitted {
	failures := make([]string, len(hosts))
	stored := lists.MapParallel(hosts, func(host string) Membership {
		if noted, ok := memo.Get[Membership](l.Kept, host); ok {
			return noted
		}
		m, err := askHost[Membership](ctx, l, host, "data-dir-members", func(dirs rawformat.Dirs) any { return dirs })
		if err != nil {
			failures[slices.Index(hosts, host)] = host + ": " + prose.OneLine(err.Error())
		}
		return m
	})
	o := compare(l.Cluster, stored, live)
	for i, host := range hosts {
		if o.mayBeCloned(stored[i], l.Cluster.PeerURLs[host]) {
			o.clones = append(o.clones, host)
		}
	}
	if o.voters == 0 {
		o.unread = strings.Join(lists.Without(failures, ""), "; ")
	}
	for i, isUp := range lists.MapParallel(o.Members, func(m world.Member) bool { return answers(ctx, l, hosts, m) }) {
		if isUp {
			o.answering = append(o.answering, o.Members[i])
		}
	}
	return o
}

// mayBeCloned reports whether a host with these peer URLs may have only a copy of the omitted members' data. A host
// that has got a new address looks the same, so only the operator can tell.
func (o Omitted) mayBeCloned(data Membership, peerURLs []string) bool {
	namesHost := slices.ContainsFunc(data.Members, func(m world.Member) bool { return world.SharesAddress(peerURLs, m.PeerURLs) })
	ids := lists.Map(data.Members, func(m world.Member) string { return m.ID })
	namesOmitted := slices.ContainsFunc(o.Members, func(m world.Member) bool { return slices.Contains(ids, m.ID) })
	return namesOmitted && !namesHost
}

// compare finds the members that the inventory omits.
func compare(inventory engine.Cluster, stored []Membership, live world.Cluster) Omitted {
	isListed := func(m world.Member) bool {
		hasData := slices.ContainsFunc(stored, func(s Membership) bool { return s.Own == m.ID })
		// A host with a new address and without data shows its member only by the name, unless that member runs elsewhere.
		seen := live.Member(m.ID)
		hasName := slices.Contains(inventory.Members, m.Name) && (seen == nil || seen.Version == "")
		return hasData || hasAddressIn(inventory, m) || hasName
	}
	members := chooseList(inventory, stored, isListed)
	if len(members) == 0 && live.Known {
		members = live.Members
	}
	if len(members) == 1 { // the list is that member's own, whatever its peer URLs are
		return Omitted{voters: 1}
	}
	return Omitted{Members: slices.DeleteFunc(slices.Clone(members), isListed), voters: lists.Count(members, isVoter)}
}

func hasAddressIn(inventory engine.Cluster, m world.Member) bool {
	return slices.ContainsFunc(inventory.Members, func(host string) bool { return world.SharesAddress(inventory.PeerURLs[host], m.PeerURLs) })
}

// chooseList returns the newest member list of the cluster that is replaced. A host may have the data of another one.
func chooseList(inventory engine.Cluster, stored []Membership, isListed func(world.Member) bool) []world.Member {
	isBetter := func(a, b Membership) bool {
		switch {
		case len(b.Members) == 0:
			return true
		case !world.IsOtherCluster(a.Cluster, b.Cluster):
			return a.Index > b.Index
		case a.Cluster == inventory.ID, b.Cluster == inventory.ID:
			return a.Cluster == inventory.ID
		}
		return lists.Count(a.Members, isListed) > lists.Count(b.Members, isListed)
	}
	var best Membership
	for _, s := range stored {
		// In both cases, the inventory's id may be out of date.
		isOnMostHosts := 2*lists.Count(s.Members, isListed) > len(inventory.Members)
		sharesAddress := slices.ContainsFunc(s.Members, func(m world.Member) bool { return hasAddressIn(inventory, m) })
		isForeign := world.IsOtherCluster(s.Cluster, inventory.ID) && !isOnMostHosts && !sharesAddress
		if len(s.Members) > 0 && !isForeign && isBetter(s, best) {
			best = s
		}
	}
	return best.Members
}

func isVoter(m world.Member) bool { return !m.Learner }

type dialer = func(ctx context.Context, address string) (net.Conn, error)

// answers reports whether something listens at a peer URL of the member. It also connects from the hosts, because a
// firewall often admits only members there.
func answers(ctx context.Context, l engine.Look, hosts []string, m world.Member) bool {
	route.Admit(l, m.PeerURLs...)
	dialers := lists.Map(hosts, func(host string) dialer {
		return func(ctx context.Context, address string) (net.Conn, error) { return l.DialFrom(ctx, host, address) }
	})
	if l.Dial != nil && !world.AreDefaultURLs(m.PeerURLs) {
		dialers = append(dialers, l.Dial)
	}
	reached := lists.MapParallel(dialers, func(dial dialer) bool {
		at, _, _ := inspect.FindListener(ctx, dial, m.PeerURLs, inspect.PeerPortTimeout) // no plan has changed these hosts
		return at != ""
	})
	return slices.Contains(reached, true)
}

// IsNamed reports whether the list has the member's name or ID.
func IsNamed(m world.Member, names []string) bool {
	return slices.Contains(names, m.Label()) || slices.Contains(names, m.ID)
}

// Judge is Q12 for the omitted members, which a run cannot stop. lost has those that the operator has declared lost.
func (o Omitted) Judge(lost []string) world.Verdict {
	add := "add the hosts to the inventory's members with " + advice.Inline("init", "--update")
	if len(o.clones) > 0 {
		add = fmt.Sprintf("if the data on %[1]s is only a copy from another cluster, as on a cloned disk, do not touch those members: "+
			"stop etcd on %[1]s, move its data directory and WAL aside, and run this command again. Otherwise, %s", prose.List(o.clones), add)
	}
	declare := "`--var lost_members=" + strings.Join(lists.Map(o.Members, world.Member.Label), ",") + "`"
	mayReturn := lists.Filter(o.Members, func(m world.Member) bool { return isVoter(m) && !IsNamed(m, lost) })
	var v world.Verdict
	switch {
	case len(o.answering) > 0:
		help := add + "; or stop and mask etcd there, and declare the members lost with " + declare
		v.Checks = append(v.Checks, plans.Check("Q12", false, help,
			"the inventory omits %s; etcd still answers for %s, and would keep serving the old data",
			describeMembers(o.Members), prose.List(lists.Map(o.answering, world.Member.Label))))
	case len(mayReturn) > 0 && len(mayReturn) >= world.Quorum(o.voters):
		help := add + "; or, if the machines are gone or etcd is stopped and masked there, declare the members lost with " + declare
		v.Checks = append(v.Checks, plans.Check("Q12", false, help,
			"the inventory omits %s, which could form a quorum of the old cluster (%d of %d voters)", describeMembers(o.Members), len(mayReturn), o.voters))
	}
	return v
}

// Precheck is Judge for a plan, which names the omitted members even if it is not refused.
func (o Omitted) Precheck(l engine.Look, lost []string) error {
	if err := o.Judge(lost).Err(); err != nil || l.Warn == nil {
		return err
	}
	if o.unread != "" {
		l.Warn("Cannot tell whether the inventory has all members", fmt.Sprintf("The member list cannot be read (%s).", o.unread))
	}
	if len(o.Members) > 0 {
		l.Warn("The new cluster leaves out "+prose.List(lists.Map(o.Members, world.Member.Label)),
			"The inventory omits "+describeMembers(o.Members)+". No etcd answers there, and none may ever start there with the old data. "+
				"Writes that exist only there are lost, and are not counted.")
	}
	return nil
}

func describeMembers(members []world.Member) string {
	return prose.List(lists.Map(members, func(m world.Member) string {
		return fmt.Sprintf("member %s (%s)", m.Label(), strings.Join(m.PeerURLs, ", "))
	}))
}
