package world

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/releases"
)

// The functions May… say whether one change to a cluster is safe, by the rules
// that Rules lists. They are pure: the same cluster and change always have the
// same verdict. What is not known counts against the change: an unknown cluster
// fails every rule, and a member of unknown health does not serve.

// MaxLag is how many raft entries a member may be behind the leader and still
// count as healthy.
const MaxLag = 1000

// checkPreconditions checks what every change of membership requires: Q0, Q1 and
// Q2. own is the member to be changed, nil for a new one. final is true where the
// cluster is unknown or has lost its quorum: then no other rule can be evaluated,
// and further advice would only mislead.
func (c *Cluster) checkPreconditions(own *Member) (v Verdict, final bool) {
	v = c.checkIdentityAndQuorum()
	if !v.OK() {
		return v, true
	}
	v.Checks = append(v.Checks, c.checkUnfinishedChanges(own))
	return v, false
}

func (c *Cluster) checkIdentityAndQuorum() Verdict {
	v := Verdict{Checks: []Check{c.checkIdentity()}}
	if v.OK() {
		v.Checks = append(v.Checks, c.checkQuorum())
	}
	return v
}

// checkIdentity is Q0: the state of the cluster is known, and it is the cluster of
// the inventory.
func (c *Cluster) checkIdentity() Check {
	q := Check{ID: "Q0"}
	if !c.Known {
		q.Text = "the state of the cluster is not known: " + c.Why
		if c.Why == "" {
			q.Text = "the state of the cluster is not known"
		}
		q.Help = "make sure that at least one member answers at the endpoints; if no member is left, restore the cluster from a snapshot (disaster recovery)"
		if c.Refused {
			q.Help = "fix this access problem first: the members may still be serving other clients"
		}
		if c.ID != "" { // members answer, but not all of them belong to one cluster
			q.Help = "stop etcd on the hosts that run a cluster other than the intended one"
		}
		return q
	}
	var foreign []string
	voters := 0
	for _, m := range c.Members {
		if m.Learner {
			continue
		}
		voters++
		if m.Host == "" {
			foreign = append(foreign, m.Label())
		}
	}
	q.Text = "all members that answer belong to one cluster"
	if c.ID != "" {
		q.Text = "the cluster is " + c.ID
	}
	switch {
	case voters == 0:
		q.Text += ", and it has no voters"
		q.Help = "check the member list: etcdctl member list"
		return q
	case len(c.Inventory) > 0 && len(foreign) == voters:
		q.Text += ", and none of its voters is in the inventory (" + strings.Join(foreign, ", ") + ")"
		q.Help = "check that the endpoints are those of the right cluster; if they are, correct the peer URLs of the hosts in the inventory"
		return q
	case len(c.Inventory) > 0 && len(foreign) > 0:
		q.Text += "; not in the inventory: " + strings.Join(foreign, ", ")
	}
	q.Holds = true
	return q
}

// checkQuorum is Q1: etcd changes its membership only with a quorum.
func (c *Cluster) checkQuorum() Check {
	b := c.Budget()
	q := Check{ID: "Q1", Holds: b.Healthy >= b.Quorum, Text: b.String()}
	if !q.Holds {
		q.Text += "; not serving: " + strings.Join(c.labelsNotServing(), ", ")
		q.Help = c.quorumHelp(b)
	}
	return q
}

// quorumHelp is the remedy where too few voters serve. A voter that gave no answer in
// time may only be slow or paused, and one that runs may get a leader, so recovery is
// named only where too many are down.
func (c *Cluster) quorumHelp(b Budget) string {
	var silent, hidden, down []string
	for _, m := range c.Members {
		switch {
		case m.Learner || m.Health == Healthy:
		case m.Hidden:
			hidden = append(hidden, m.Label())
		case m.Silent:
			silent = append(silent, m.Label())
		case m.Standing != Leaderless && m.Version == "" && !m.Refused:
			down = append(down, m.Label())
		}
	}
	slices.Sort(silent)
	slices.Sort(down)
	switch {
	case b.Voters-len(down) < b.Quorum:
		return "the quorum is lost: start etcd again on " + strings.Join(down, ", ") +
			"; only if that is impossible, restore the cluster from a snapshot (disaster recovery)"
	case len(hidden) > 0:
		return "etcdplay cannot see " + prose.List(hidden) + ": allow forwarding in the sshd there, and try again"
	case len(silent) > 0:
		return strings.Join(silent, ", ") + " did not answer in time, which may be temporary: wait a moment and try again; " +
			"if nothing changes, check whether the host is overloaded, paused or off, and start etcd there again"
	}
	return "enough members run, but they have no leader or are too slow, which may be temporary: wait a moment and try again; " +
		"if nothing changes, read etcd's log with journalctl on their hosts"
}

// checkUnfinishedChanges is Q2: no earlier change is half done. etcd itself also
// refuses a change until its peers have been connected for 5 s; that is not checked
// here.
func (c *Cluster) checkUnfinishedChanges(own *Member) Check {
	q := Check{ID: "Q2", Holds: true, Text: "no other change of membership is in progress"}
	for i := range c.Members {
		m := &c.Members[i]
		if m == own {
			continue
		}
		what := ""
		switch {
		case m.Learner:
			what = "is still a learner"
		case m.Name == "":
			what = "was added but has not started"
		default:
			continue
		}
		q.Holds = false
		q.Text = fmt.Sprintf("one change at a time: %s %s", m.labelWithID(), what)
		q.Help = fmt.Sprintf("finish that change first, or undo it: remove member %s with etcd_member_remove", m.labelWithID())
		return q
	}
	return q
}

// MayUpdate is the verdict on changing the peer URLs of a member: Q0 to Q2, Q8 and
// Q16. etcd accepts any URLs. If they are wrong, the other members can no longer
// connect to this one, so they have to be a quorum without it. A single voter has
// no peers.
func (c *Cluster) MayUpdate(id string, urls []string) Verdict {
	m := c.Find(id)
	v, final := c.checkPreconditions(m)
	if final {
		return v
	}
	if m == nil {
		return Verdict{Checks: append(v.Checks[:1], missingMember("Q16", id))}
	}
	b := c.Budget()
	q8 := Check{ID: "Q8", Holds: true, Text: "the quorum does not depend on the peer URLs of " + m.Label()}
	if !m.Learner && b.Voters > 1 {
		rest := b.Healthy
		if m.Health == Healthy {
			rest--
		}
		q8.Holds = rest >= b.Quorum
		q8.Text = fmt.Sprintf("if the new peer URLs of %s are wrong, %d of %s still serve, quorum %d", m.Label(), rest, prose.Count(b.Voters, "voter"), b.Quorum)
		if !q8.Holds {
			q8.Help = "start the voters that are down first"
		}
	}
	if version := c.findLearnerPromoter(); m.Learner && version != "" && !sameURLs(m.PeerURLs, urls) {
		q8.Holds = false
		q8.Text = fmt.Sprintf("after an update, etcd %s would list the learner %s as a voter, although it has no vote", version, m.Label())
		q8.Help = "promote the learner first, or remove it and let its host join again"
	}
	q16 := Check{ID: "Q16", Holds: true, Text: "no other member has these peer URLs"}
	for i := range c.Members {
		other := &c.Members[i]
		if other != m && slices.ContainsFunc(urls, func(u string) bool { return slices.Contains(other.PeerURLs, u) }) {
			q16.Holds = false
			q16.Text = fmt.Sprintf("member %s already has this peer URL", other.labelWithID())
			q16.Help = "correct the URL: two members cannot share one"
		}
	}
	v.Checks = append(v.Checks, q8, q16)
	return v
}

// findLearnerPromoter returns a version that a member runs, and that clears the mark of a learner in the member list when
// its peer URLs change (etcd#21736); "" if no member is known to run one. Each member applies the update itself.
func (c *Cluster) findLearnerPromoter() string {
	fixes := map[string]string{"3.4": "3.5.0", "3.5": "3.5.31", "3.6": "3.6.12"}
	for _, m := range c.Members {
		if fixed := fixes[releases.Minor(m.Version)]; fixed != "" && releases.IsBefore(m.Version, fixed) {
			return m.Version
		}
	}
	return ""
}

// MayPromote is the verdict on promoting a learner to a voter: Q0, Q1, Q2 and Q5.
// It counts the learner as serving. Whether it does is checked by CaughtUp right
// before the promotion.
func (c *Cluster) MayPromote(id string) Verdict {
	m := c.Find(id)
	v, final := c.checkPreconditions(m)
	if final {
		return v
	}
	b := c.Budget()
	q := Check{ID: "Q5"}
	switch {
	case m == nil:
		q.Text = "there is no member " + id
		q.Help = "check the member list: the learner may have been removed"
	case !m.Learner:
		q.Holds = true
		q.Text = m.Label() + " is already a voter"
	default:
		next := Quorum(b.Voters + 1)
		q.Holds = b.Healthy+1 >= next
		q.Text = fmt.Sprintf("promoting %s makes %s, quorum %d, %d serving", m.Label(), prose.Count(b.Voters+1, "voter"), next, b.Healthy+1)
		if !q.Holds {
			q.Help = "start the voters that are down first, or remove them"
		}
	}
	v.Checks = append(v.Checks, q)
	return v
}

// missingMember is the check that a member exists, which it does not.
func missingMember(rule, id string) Check {
	return Check{ID: rule, Text: "there is no member " + id, Help: "check the member list: the member may have been removed"}
}

// CaughtUp is the part of Q5 that a promotion waits for: the learner serves and is
// at most MaxLag entries behind the leader.
func (m Member) CaughtUp() Check {
	q := Check{ID: "Q5", Help: "check that etcd runs on its host and can connect to its peers"}
	switch {
	case m.Health != Healthy && m.Why != "":
		q.Text = fmt.Sprintf("the learner %s does not serve: %s", m.Label(), m.Why)
	case m.Health != Healthy:
		q.Text = fmt.Sprintf("the learner %s does not answer yet", m.Label())
	case m.Lacks > 0:
		q.Text, q.Help = "the learner "+m.Label()+" "+m.DescribeLoss(), "remove the learner, and add it again while the leader is a member with all data"
	case m.Lag > MaxLag:
		q.Text = fmt.Sprintf("the learner %s is %d entries behind the leader, at most %d are allowed", m.Label(), m.Lag, MaxLag)
	default:
		return Check{ID: "Q5", Holds: true, Text: fmt.Sprintf("the learner %s answers and is %s behind the leader", m.Label(), prose.Count(int(m.Lag), "entry"))}
	}
	return q
}

// MayRemove is the verdict on removing a member: Q0 to Q2, for a voter also Q6,
// for a voter that serves Q7, Q10 and Q21, and for the leader Q18. consent says that the
// user has confirmed the removal of a member that serves; it does not waive Q21.
func (c *Cluster) MayRemove(id string, consent bool) Verdict {
	m := c.Find(id)
	v, final := c.checkPreconditions(m)
	if m != nil && (m.Learner || m.Name == "") && !final {
		// This ends an unfinished change. If there are two, neither could be ended otherwise.
		v.Checks = slices.DeleteFunc(v.Checks, func(q Check) bool { return q.ID == "Q2" && !q.Holds })
	}
	switch {
	case !c.Known:
		return v
	case m == nil:
		return Verdict{Checks: append(v.Checks[:1], Check{ID: "Q6", Holds: true, Text: "member " + id + " is not in the member list"})}
	case final:
		return v
	case m.Learner:
		v.Checks = append(v.Checks, Check{ID: "Q6", Holds: true, Text: fmt.Sprintf("%s is a learner: quorum stays %d", m.Label(), c.Budget().Quorum)})
		return v
	}
	b := c.Budget()
	left, serving := b.Voters-1, b.Healthy
	if m.Health == Healthy {
		serving--
	}
	q := Check{ID: "Q6"}
	if left == 0 {
		q.Text = m.Label() + " is the only voter"
		q.Help = "the last voter cannot be removed; stop its unit instead"
		v.Checks = append(v.Checks, q)
		return v
	}
	q.Holds = serving >= Quorum(left)
	q.Text = fmt.Sprintf("removing %s leaves %s, quorum %d, %d serving", m.Label(), prose.Count(left, "voter"), Quorum(left), serving)
	if !q.Holds {
		q.Help = "start a voter that is down first, or remove that voter instead"
	}
	v.Checks = append(v.Checks, q)
	if m.Health == Healthy || m.Hidden {
		v.Interrupts = m.Host
	}
	if m.Health == Healthy {
		v.Checks = append(v.Checks, checkHealthyRemoval(*m, left, serving, consent)...)
		v.Checks = append(v.Checks, c.checkLastComplete(*m)...)
	}
	if m.Hidden {
		v.Checks = append(v.Checks, checkHiddenRemoval(*m, consent))
	}
	v.Checks = append(v.Checks, c.checkLeader(*m)...)
	return v
}

// checkHealthyRemoval is Q7 and Q10: a voter that serves is removed only with
// consent, and preferably after its replacement has joined.
func checkHealthyRemoval(m Member, left, serving int, consent bool) []Check {
	tolerance := serving - Quorum(left)
	q7 := Check{ID: "Q7", Holds: consent, Text: m.Label() + " serves; its removal was confirmed"}
	if !consent {
		q7.Text = m.Label() + " still serves"
		q7.Help = "check that this is the right member; if it is, set even_if_healthy = true"
	}
	q10 := Check{ID: "Q10", Holds: consent || tolerance >= 1, Text: fmt.Sprintf("after the removal the cluster tolerates the failure of %s", prose.Count(max(tolerance, 0), "member"))}
	if !q10.Holds {
		q10.Help = "add the replacement first: add it as a learner, promote it, then remove this member"
	}
	return []Check{q7, q10}
}

// checkHiddenRemoval is Q7 for a voter that cannot be seen, which does not prove that it has failed.
func checkHiddenRemoval(m Member, consent bool) Check {
	if consent {
		return Check{ID: "Q7", Holds: true, Text: m.Label() + " may serve; its removal was confirmed"}
	}
	return Check{
		ID:   "Q7",
		Text: m.Label() + " may be healthy: etcdplay cannot see it, because the sshd on its host prohibits forwarding and no other route leads to it",
		Help: "allow forwarding in that sshd (AllowTcpForwarding, DisableForwarding, PermitOpen), or set even_if_healthy to remove the member anyway",
	}
}

// downtimeHelp is the remedy where a change would cost the quorum for a while.
const downtimeHelp = "start the voters that are down first, or accept the interruption: allow_downtime = true in this task"

// MayStop is the verdict on stopping, restarting or reconfiguring the member on
// a host: Q8, Q21, and Q18 for the leader. downtime is consent to losing the quorum
// for that time. Any other unit, and the unit of a host without a member, may
// always be stopped.
func (c *Cluster) MayStop(host, unit string, downtime bool) Verdict {
	if c.Unit != "" && unit != c.UnitOn(host) {
		return Verdict{}
	}
	if !c.Known {
		q := c.checkIdentity()
		switch {
		case downtime:
			q.Holds, q.Help = true, ""
		case c.ID == "":
			q.Help = downtimeHelp
		}
		return Verdict{Checks: []Check{q}}
	}
	m := c.OnHost(host)
	b := c.Budget()
	q := Check{ID: "Q8", Holds: true}
	switch {
	case m == nil:
		return Verdict{}
	case m.Learner:
		q.Text = m.Label() + " is a learner: the quorum does not depend on it"
		return Verdict{Checks: []Check{q}}
	case m.Health != Healthy && b.Healthy > 0 && b.Healthy < b.Quorum:
		// A voter serves only with a quorum, so some of those that did not answer are part of it.
		q.Holds = downtime
		q.Text = fmt.Sprintf("%d of %s answered, which requires a quorum of %d: %s may be part of that quorum, although it did not answer", b.Healthy, prose.Count(b.Voters, "voter"), b.Quorum, m.Label())
		if !q.Holds {
			q.Help = downtimeHelp
		}
		return Verdict{Checks: []Check{q}}
	case m.Health != Healthy:
		q.Text = m.Label() + " does not serve: the quorum does not depend on it"
		return Verdict{Checks: []Check{q}}
	}
	q.Holds = b.Healthy-1 >= b.Quorum || downtime
	q.Text = fmt.Sprintf("stopping %s leaves %d of %s serving, quorum %d", m.Label(), b.Healthy-1, prose.Count(b.Voters, "voter"), b.Quorum)
	if !q.Holds {
		q.Help = downtimeHelp
	}
	v := Verdict{Checks: []Check{q}}
	if !downtime {
		v.Checks = append(v.Checks, c.checkLastComplete(*m)...)
	}
	v.Checks = append(v.Checks, c.checkLeader(*m)...)
	return v
}

// checkLeader is Q18: stopping or removing the leader interrupts writes for a
// moment but is safe, so the check always holds. Nil if m is not the leader.
func (c *Cluster) checkLeader(m Member) []Check {
	if m.ID == "" || m.ID != c.Leader {
		return nil
	}
	return []Check{{ID: "Q18", Holds: true, Text: m.Label() + " is the leader: writes pause until a new leader is elected"}}
}

// labelsNotServing lists the voters that do not serve, each with the reason if it
// is known.
func (c *Cluster) labelsNotServing() []string {
	var labels []string
	for _, m := range c.Members {
		switch {
		case m.Learner || m.Health == Healthy:
		case m.Why != "":
			labels = append(labels, m.Label()+" ("+m.Why+")")
		default:
			labels = append(labels, m.Label())
		}
	}
	slices.Sort(labels)
	return labels
}

// labelWithID is the member's ID with its label, for texts that ask the user to act
// on this member.
func (m Member) labelWithID() string {
	switch {
	case m.ID == "":
		return m.Label()
	case m.Label() != m.ID:
		return m.ID + " (" + m.Label() + ")"
	case len(m.PeerURLs) > 0:
		return m.ID + " (" + m.PeerURLs[0] + ")"
	}
	return m.ID
}

// String is "2 of 3 voters serve, quorum 2".
func (b Budget) String() string {
	if b.Voters == 1 {
		return fmt.Sprintf("%d of 1 voter serves, quorum 1", b.Healthy)
	}
	return fmt.Sprintf("%d of %d voters serve, quorum %d", b.Healthy, b.Voters, b.Quorum)
}
