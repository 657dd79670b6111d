package world

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/advice"
)

// NextLeader returns the voter that is best suited to lead instead of the present leader: of
// those that serve and have lost no writes, the one that is furthest in the log. It takes over at once, while another
// one would have to catch up first. Nil if there is none.
func (c *Cluster) NextLeader() *Member {
	var best *Member
	for i := range c.Members {
		m := &c.Members[i]
		if m.ID == c.Leader || !c.canLead(m) {
			continue
		}
		if best == nil || m.Applied > best.Applied {
			best = m
		}
	}
	return best
}

// canLead reports whether the member is a healthy voter whose data new members may copy.
func (c *Cluster) canLead(m *Member) bool {
	isHealthyVoter := !m.Learner && m.Health == Healthy
	hasWrongData := m.Lacks > 0 || slices.Contains(c.AlarmsOf(m.ID), Corrupt)
	return isHealthyVoter && !hasWrongData
}

// MayMoveLeader is the verdict on moving the leadership to the member with this ID, or to
// the one that NextLeader returns if it is "": Q0, Q1, and that this member can lead.
func (c *Cluster) MayMoveLeader(to string) Verdict {
	v := c.checkIdentityAndQuorum()
	if !v.OK() {
		return v
	}
	if to != "" {
		q := c.checkServes(to)
		if m := c.Member(to); q.Holds && m.Learner {
			q = Check{ID: "new-leader", Text: m.Label() + " is a learner, which cannot lead", Help: "choose a voter, or omit the argument \"to\": etcdplay then chooses the most up-to-date voter"}
		}
		if m := c.Member(to); q.Holds && m.Lacks > 0 {
			q = c.checkLackingLeader(*m)
		}
		v.Checks = append(v.Checks, q)
		return v
	}
	q := Check{ID: "new-leader", Text: "no other voter can take over the leadership", Help: "start the voters that are down first"}
	if lacking := c.Lacking(); len(lacking) > 0 {
		q.Text, q.Help = q.Text+": "+describeLosses(lacking), "replace the members that have lost writes first; "+advice.Inline("check")+" prints the commands"
	}
	if m := c.NextLeader(); m != nil {
		q = Check{ID: "new-leader", Holds: true, Text: m.Label() + " serves and can lead"}
	}
	v.Checks = append(v.Checks, q)
	return v
}
