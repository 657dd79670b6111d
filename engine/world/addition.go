package world

import (
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/releases"
)

// MaxLearners is how many learners etcd allows by default.
const MaxLearners = 1

// Addition is a member to be added.
type Addition struct {
	Name     string
	PeerURLs []string
	Learner  bool
	// Downtime is consent to add a second voter to a single one: the cluster accepts
	// no writes from the addition until the new voter runs.
	Downtime bool
}

// MayAdd is the verdict on adding a member: Q0 to Q4, Q9, Q16 and Q21.
func (c *Cluster) MayAdd(a Addition) Verdict {
	if refused := c.checkLoopbackPeers(a); refused != nil {
		return Verdict{Checks: refused} // before Q0, which would take such a member for one of another cluster
	}
	v, final := c.checkPreconditions(nil)
	if final {
		return v
	}
	b := c.Budget()
	next := Quorum(b.Voters + 1)
	if a.Learner {
		v.Checks = append(v.Checks, c.checkLearnerLimit(b))
	} else {
		q := Check{
			ID:    "Q3",
			Holds: b.Healthy >= next,
			Text: fmt.Sprintf("adding a voter makes %s, quorum %d, %d serving until the new one runs",
				prose.Count(b.Voters+1, "voter"), next, b.Healthy),
		}
		switch {
		case q.Holds:
		case a.Downtime && b.Voters == 1 && b.Healthy == 1:
			q.Holds = true
			q.Text += "; the pause in writes until then is accepted"
		default:
			q.Help = "add it as a learner and promote it once it has caught up; if a member is down, remove that one first"
		}
		v.Checks = append(v.Checks, q)
	}
	v.Checks = append(v.Checks, c.checkAdditionOrder(b), c.checkUniqueness(a))
	v.Checks = append(v.Checks, c.checkSource()...)
	if c.Downgrade != "" {
		v.Checks = append(v.Checks, Check{
			ID:   "can-join",
			Text: fmt.Sprintf("a downgrade to %s is in progress, and etcd accepts no new member until the downgrade is finished", minor(c.Downgrade)),
			Help: fmt.Sprintf("downgrade all members to %s, or cancel the downgrade: %s", minor(c.Downgrade), c.Etcdctl("downgrade cancel")),
		})
	}
	return v
}

func (c *Cluster) checkLearnerLimit(b Budget) Check {
	for _, m := range c.Members {
		if m.Version != "" && !releases.IsAtLeast(m.Version, "3.4") {
			return Check{
				ID:   "Q4",
				Text: fmt.Sprintf("%s runs etcd %s, which does not support learners", m.Label(), m.Version),
				Help: "add the new member as a voter: set learner = false in the task, or pass --var as_learner=false to a shipped playbook",
			}
		}
	}
	q := Check{
		ID:    "Q4",
		Holds: b.Learners < MaxLearners,
		Text:  fmt.Sprintf("a learner has no vote: quorum stays %d; %s after the addition, at most %d allowed", b.Quorum, prose.Count(b.Learners+1, "learner"), MaxLearners),
	}
	if !q.Holds {
		q.Help = "promote or remove the existing learner first"
	}
	return q
}

// checkAdditionOrder is Q9: a dead member is removed before its replacement is
// added. For an addition etcd requires as many connected voters as the quorum of
// the enlarged cluster, even if the new member is a learner. Releases before 3.5.30
// and 3.6.11 require that every voter is connected.
func (c *Cluster) checkAdditionOrder(b Budget) Check {
	q := Check{ID: "Q9", Holds: true}
	next := Quorum(b.Voters + 1)
	if b.Voters == 1 || b.Healthy == b.Voters {
		q.Text = "no voter is down"
		if b.Healthy < b.Voters {
			q.Text = "the only voter does not serve" // Q1 refuses
		}
		return q
	}
	down := strings.Join(c.labelsNotServing(), ", ")
	q.Help = "remove the dead member first: the order is remove, add as a learner, start, promote"
	for _, m := range c.Members {
		if m.Version != "" && wantsAllConnected(m.Version) {
			q.Holds = false
			q.Text = fmt.Sprintf("etcd %s refuses to add a member while any voter is down; down: %s", m.Version, down)
			return q
		}
	}
	q.Holds = b.Healthy >= next
	q.Text = fmt.Sprintf("etcd requires %d connected voters to add a member to a cluster of %s, but has only %d serving; down: %s", next, prose.Count(b.Voters, "voter"), b.Healthy, down)
	if q.Holds {
		q.Help = ""
	}
	return q
}

// wantsAllConnected reports whether an etcd of this version accepts an addition
// only while every voter has been connected for 5 s: all before 3.5.30, and 3.6
// before 3.6.11. A version that cannot be parsed counts as an old one.
func wantsAllConnected(version string) bool {
	if releases.Minor(version) == "3.5" {
		return !releases.IsAtLeast(version, "3.5.30")
	}
	return !releases.IsAtLeast(version, "3.6.11")
}

// checkUniqueness is the part of Q16 that can be checked before the addition: no
// other member has the name or a peer URL of the new one.
func (c *Cluster) checkUniqueness(a Addition) Check {
	q := Check{ID: "Q16", Holds: true, Text: "no other member has this name or these peer URLs"}
	if m := c.AtURLs(a.PeerURLs); m != nil {
		q.Holds = false
		q.Text = fmt.Sprintf("member %s already has this peer URL", m.labelWithID())
		q.Help = fmt.Sprintf("if that member is dead or was never started, remove it first, with etcd_member_remove: %s", m.labelWithID())
		return q
	}
	for _, m := range c.Members {
		if a.Name != "" && m.Label() == a.Name {
			q.Holds = false
			q.Text = fmt.Sprintf("member %s already has the name %s", m.labelWithID(), a.Name)
			q.Help = "give the new member another name (name in the member block of its host in the inventory), or remove that member first"
			return q
		}
	}
	return q
}
