package world

import (
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// A member can lose writes and still serve: its database says that it has applied entries whose
// effect it does not have. It then has a lower revision than the others at the same applied index.
// However many members agree with it, the one with the most data is the complete one.

// Lacking returns the members that have lost writes which another member has.
func (c *Cluster) Lacking() []Member {
	return lists.Filter(c.Members, func(m Member) bool { return m.Lacks > 0 })
}

// Complete returns the voters that serve and have lost no writes, the leader first.
func (c *Cluster) Complete() []Member {
	var complete []Member
	for _, m := range c.Members {
		switch {
		case m.Learner || m.Health != Healthy || m.Lacks > 0:
		case m.ID == c.Leader:
			complete = append([]Member{m}, complete...)
		default:
			complete = append(complete, m)
		}
	}
	return complete
}

// DescribeLoss says what a member lacks, as words that follow its name.
func (m Member) DescribeLoss() string {
	return "has lost writes: it lacks " + prose.Count(int(m.Lacks), "revision") + " that another member has"
}

// BetterLeader returns the member that has to lead before data is copied, because the leader has
// lost writes, or because none is known and a voter has. A new member gets the leader's data. Nil
// if the leadership can stay.
func (c *Cluster) BetterLeader() *Member {
	complete, lacking := c.Complete(), c.Lacking()
	if len(complete) == 0 || len(lacking) == 0 {
		return nil
	}
	if c.Leader != "" && complete[0].ID == c.Leader {
		return nil
	}
	return &complete[0]
}

// AdviseLeader is the command that lets m lead, in backquotes.
func (c *Cluster) AdviseLeader(m Member) string {
	if m.Host == "" {
		return c.Etcdctl("move-leader " + m.ID)
	}
	return advice.Run("move-leader", "to="+m.Host)
}

// checkSource is Q21 for an addition. It is empty if no member has lost writes.
func (c *Cluster) checkSource() []Check {
	lacking := c.Lacking()
	if len(lacking) == 0 {
		return nil
	}
	q := Check{ID: "Q21", Holds: true, Text: "the new member gets the data of the leader, which has lost no writes"}
	if better := c.BetterLeader(); better != nil || len(c.Complete()) == 0 {
		q.Holds = false
		q.Text = describeLosses(lacking) + "; the new member could copy the incomplete data"
		q.Help = "start the member that has the most data first"
		if better != nil {
			q.Help = "first move the leadership to " + better.Label() + ", which has the most data: " + c.AdviseLeader(*better)
		}
	}
	return []Check{q}
}

// checkLackingLeader is Q21 for giving the leadership to m, which has lost writes. A leader sends its data
// to a member that is too far behind for the log.
func (c *Cluster) checkLackingLeader(m Member) Check {
	q := Check{ID: "Q21", Holds: true, Text: m.Label() + " " + m.DescribeLoss() + "; no member can be added while it is the leader"}
	for _, other := range c.Members {
		if other.ID != m.ID && (other.Health != Healthy || other.Lag > MaxLag) {
			q.Holds, q.Help = false, "choose another voter"
			q.Text = m.Label() + " " + m.DescribeLoss() + "; as the leader it could replicate its incomplete data to " + other.Label()
		}
	}
	return q
}

// checkLastComplete is Q21 for a stop or a removal. It is empty unless m alone has writes that others have
// lost. Once m is stopped, no survey knows that any more.
func (c *Cluster) checkLastComplete(m Member) []Check {
	complete, lacking := c.Complete(), c.Lacking()
	if len(lacking) == 0 || len(complete) != 1 || complete[0].ID != m.ID {
		return nil
	}
	return []Check{{
		ID:   "Q21",
		Text: m.Label() + " is the only voter with all data; " + describeLosses(lacking),
		Help: "replace the members that have lost writes first; " + advice.Inline("check") + " prints the commands",
	}}
}

func describeLosses(lacking []Member) string {
	all := lists.Map(lacking, func(m Member) string { return fmt.Sprintf("%s %s", m.Label(), m.DescribeLoss()) })
	return strings.Join(all, "; ")
}
