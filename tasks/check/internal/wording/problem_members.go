package wording

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

const (
	lastFailure = " If one more voter fails, the cluster accepts no writes."
	noMember    = "The inventory lists %s as a member, but the cluster has no member there."
)

// memberProblem returns nil for a problem of another subject.
func (w Writer) memberProblem(f *diagnose.Finding) *Text {
	switch p := f.Problem.(type) {
	case diagnose.MemberDown:
		return say(fmt.Sprintf("Member %s does not serve: %s.", f.About, w.describeDown(p.Down))+when(p.EndsTolerance, lastFailure), "")
	case diagnose.MemberNotStarted:
		cause := "Member " + f.About + " was added to the cluster, but has never served."
		if p.CannotJoin && f.Host != nil {
			cause += " It cannot join, because " + w.describeJoinFault(f.Host) + "."
		}
		return say(cause+when(p.EndsTolerance, lastFailure), "")
	case diagnose.MemberInOtherCluster:
		return say(fmt.Sprintf("Member %s runs on the data of another cluster, %s.", f.About, p.ClusterID), "")
	case diagnose.MemberHidden:
		if p.CopyOn != "" {
			return say(fmt.Sprintf("Member %s does not serve (%s), and etcd on %s runs on a copy of its data.", f.About, w.describeDown(p.Down), p.CopyOn),
				"The copy takes the leader's connection from the original, so repair "+p.CopyOn+" first.")
		}
		return say(fmt.Sprintf("Member %s does not serve requests from this machine (%s), but the cluster has a quorum, so it probably serves other clients.", f.About, w.describeDown(p.Down)),
			"Check the network between this machine and the member's host.")
	case diagnose.MemberWithoutRoute:
		return say(fmt.Sprintf("Cannot determine whether member %s serves: %s.", f.About, p.Member.Why),
			"Allow forwarding in that sshd (AllowTcpForwarding, DisableForwarding, PermitOpen), or let that host run the etcdplay binary, then check again.")
	case diagnose.MemberRefuses:
		return say(fmt.Sprintf("Cannot determine whether member %s serves: %s.", f.About, p.Member.Why),
			"Correct the certificates or the credentials, then check again.")
	case diagnose.MemberRefusesOnBadData:
		return say(fmt.Sprintf("Member %s refuses access to etcdplay, and %s.", f.About, describeDataFault(p.Down)), "")
	case diagnose.MemberBehind:
		return say(fmt.Sprintf("Member %s is %d entries behind the leader.", f.About, p.Lag),
			"Check again in a minute. If it does not catch up, check its disk and network, or replace it.")
	case diagnose.LearnerLeft:
		return say("Member "+f.About+" is a learner: it has no vote, and does not help if another member fails.",
			"Promote it, unless a run is adding it right now.")
	case diagnose.MemberWithoutHost:
		return w.describeWithoutHost(f, p)
	case diagnose.MembersOnSpares:
		return w.describeOnSpares(f, p)
	case diagnose.SettingsDiffer:
		return w.describeSettings(p)
	case diagnose.AddressesChanged:
		causes := lists.Map(p.Members, func(m world.Member) string {
			return fmt.Sprintf("The inventory has the peer URL %s for %s, but the member list has %s.", prose.List(w.Spec(m.Host).Member.PeerURLs), m.Host, prose.List(m.PeerURLs))
		})
		return say(strings.Join(causes, " "), "If the inventory is right, update the member list (member update) and the settings.")
	case diagnose.NameTaken:
		return say(fmt.Sprintf("The member on %s is listed with the name and the client URL of %s, which has run on a copy of its data.", f.About, p.Other),
			"Restart the member once etcd on "+p.Other+" is stopped.")
	case diagnose.ClientURLTaken:
		return say(fmt.Sprintf("Member %s advertises the client URL %s, which belongs to %s. Clients that ask for the member list never reach %[1]s.", f.About, p.URL, p.Other),
			"Set advertise-client-urls to the address of its own host, and restart the member.")
	case diagnose.HostWithoutMember:
		return say(fmt.Sprintf(noMember, f.About)+w.describeNonMember(f.Host, p), "")
	case diagnose.MembershipUnknown:
		why, cure := "its data was not read", "Check that the SSH user can read the data directory, and that the host's peer_urls in the inventory are correct."
		if f.Host.HasTimedOut(facts.MemberData) {
			why, cure = "reading its data timed out", w.adviseMoreTime()
		}
		return say(fmt.Sprintf("Cannot determine whether %s has a member, because %s. No member has its peer URL, but it may be the host of %s.",
			f.About, why, strings.Join(lists.Map(p.Candidates, w.LabelOf), " or ")), cure)
	case diagnose.HostsRetired:
		if p.Replaced {
			return say(fmt.Sprintf(noMember, f.About), "Remove it from members in the inventory: another host has replaced it.")
		}
		return say(fmt.Sprintf(noMember, f.About), "Remove it from members in the inventory, or add it to the cluster.")
	case diagnose.PeersDisconnected:
		return w.describeDisconnected(f, p)
	case diagnose.AdvertisesLocalhost:
		return say(fmt.Sprintf("Cannot determine whether %s can serve: the advertised client URL is %s, which other machines cannot use.", f.About, p.URL),
			"Run the check with the endpoints of all members. "+
				"For clients that ask for the member list, set advertise-client-urls to the address of each host, and restart the members one at a time.")
	}
	return nil
}

// describeJoinFault names the setting that keeps a new member from joining.
func (w Writer) describeJoinFault(h *facts.Host) string {
	if h.NewCluster != "" {
		return "its settings call the cluster new (" + h.NewCluster + ")"
	}
	set := h.Start.InitialCluster
	return "its initial-cluster differs from the member list (" + set.Value + when(set.At != "", " in "+set.At) + ")"
}

func (w Writer) describeNonMember(h *facts.Host, p diagnose.HostWithoutMember) string {
	switch {
	case p.Unread:
		return " Its host cannot be read: " + h.Why + "."
	case p.Blocked != nil:
		down := *p.Blocked
		down.Member.Why = "etcd does not serve"
		if slices.ContainsFunc(w.Strays, func(s facts.Stray) bool { return s.Host == h.Name && s.Serves }) {
			down.Member.Why = "etcd serves another cluster"
		}
		return " It cannot join: " + w.describeDown(down) + "."
	case p.OtherID != "":
		return fmt.Sprintf(" Its data belongs to cluster %s, and the members that answer belong to cluster %s.", p.OtherID, w.ID)
	case h.HasTimedOut(facts.MemberData):
		return " Reading the data on that host timed out."
	}
	return ""
}

func (w Writer) describeDisconnected(f *diagnose.Finding, p diagnose.PeersDisconnected) *Text {
	pairs := lists.Map(p.Cuts, func(c diagnose.Cut) string { return c.From + " has no connection to " + prose.List(c.To) })
	cause := "Members are running, but cannot reach each other: " + strings.Join(pairs, "; ") + "." +
		when(w.HasQuorum() && f.Level == diagnose.Critical, " The failure of one more member can stop all writes.")
	switch {
	case p.HostsCut:
		return say(cause, fmt.Sprintf("Check firewalls and routes for %s, in both directions. The members then reconnect automatically.", prose.List(p.URLs)))
	case p.HostsReach:
		return say(cause, fmt.Sprintf("Their hosts do reach %s. Check the unit, the environment and the log of etcd.", prose.List(p.URLs)))
	}
	return say(cause, fmt.Sprintf("Test whether their hosts reach %s, in both directions. If they do, the members' logs show the cause.", prose.List(p.URLs)))
}
