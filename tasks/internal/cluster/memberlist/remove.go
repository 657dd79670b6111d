package memberlist

import (
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// PlanRemove predicts the removal of the member with this ID. left is how many
// members remain.
func (l List[M]) PlanRemove(p engine.Planning, id string) (planned engine.Planned, left int) {
	c := p.World.Cluster
	m := c.Find(id)
	switch {
	case p.Observed && l.Linear && l.Find(id) == nil:
		return engine.Planned{Summary: "member " + id + " is not in the list"}, len(l.Members)
	case c.Known && m == nil && !p.Unknown["id"]:
		return engine.Planned{Summary: "member " + id + " is not in the list"}, len(c.Members)
	}
	planned.Needed = true
	if p.Unknown["id"] {
		planned.Unknown = []string{"id"}
	}
	if !c.Known || m == nil {
		planned.Unknown = append(planned.Unknown, "count")
		planned.Summary = "removes a member that is not known yet"
		return planned, 0
	}
	label := c.UniqueLabel(*m)
	planned.Action = engine.Action{Do: "remove member", Whom: label}
	n := c.Budget().Voters
	if m.Learner {
		planned.Summary = fmt.Sprintf("%s, a learner, leaves; members %d, quorum stays %d", label, n, world.Quorum(n))
	} else {
		planned.Summary = fmt.Sprintf("%s leaves; %s", label, DescribeQuorum(n, n-1))
	}
	return planned, len(c.Members) - 1
}
