package planner

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// planDataOwner refuses a task that moves data aside which a present member still needs. The member
// list does not show that if the inventory gives the member's host another address, but the log in the
// data directory does. Data of a member that serves without it is only a copy, or that of
// another etcd with the same IDs.
func (w *planWalk) planDataOwner(ctx context.Context, t *engine.Task, e *Entry, s *engine.Scope) error {
	c := &w.world.Cluster
	movesDataAside := slices.Contains(e.Halfway.Aside, e.Host)
	canFindOwner := w.env.Data != nil && c.Known && !c.Replaced
	if !movesDataAside || !canFindOwner || w.dataRead[e.Host] {
		return nil
	}
	if w.begun.OnHost(e.Host) != nil {
		return nil // the member list shows which member is there
	}
	if c.HasDefaultIdentity() {
		return nil // every package's data has these IDs, so they do not show whose it is
	}
	w.dataRead[e.Host] = true
	spec, _ := evaluate.HostSpec(w.program, t, e.Host, s) // the task's observation has had the same host
	host, err := w.host(ctx, spec)
	if err != nil {
		return w.failObservation(t, e, err)
	}
	data, err := w.env.Data(ctx, w.env.NewLook(w.program, host.Reader))
	if err != nil {
		return w.failObservation(t, e, err)
	}
	i := slices.IndexFunc(c.Members, func(m world.Member) bool { return m.ID != "" && m.ID == data.Member })
	if i < 0 || data.Cluster != c.ID {
		return nil
	}
	m := c.Members[i]
	unit, err := host.Reader.Unit(ctx, w.program.Cluster.On(e.Host).Unit)
	if err == nil && m.Health == world.Healthy && (unit.ActiveState != "active" || w.runsBeside(ctx, m, unit)) {
		return nil
	}
	return w.refuseChange(t, e, world.Check{
		ID: "data-of-no-member",
		Text: fmt.Sprintf("%s on %s has the data of %s (%s), which is still a member, with the peer URL %s",
			w.program.Cluster.On(e.Host).DataDir, e.Host, m.Label(), m.ID, strings.Join(m.PeerURLs, ", ")),
		Help: fmt.Sprintf("correct the address of %s in the inventory. %s", e.Host, adviseOtherAddress(c, m, e.Host)),
	})
}

// runsBeside reports whether the member's own host runs it in another process than this unit has. Two hosts of an
// inventory may be one machine.
func (w *planWalk) runsBeside(ctx context.Context, m world.Member, other conn.Unit) bool {
	spec := lists.Find(w.program.Hosts, func(h engine.HostSpec) bool { return h.Name == m.Host })
	if spec == nil {
		return false
	}
	host, err := w.host(ctx, *spec)
	if err != nil {
		return false
	}
	own, err := host.Reader.Unit(ctx, w.program.Cluster.On(m.Host).Unit)
	if err != nil || own.ActiveState != "active" || own.InvocationID == other.InvocationID {
		return false
	}
	data, err := w.env.Data(ctx, w.env.NewLook(w.program, host.Reader))
	return err == nil && data.Member == m.ID
}

func adviseOtherAddress(c *world.Cluster, m world.Member, host string) string {
	voters := c.Budget().Voters
	if voters == 1 && !m.Learner {
		return "To give the member another address: " + advice.Run("change-address", "hosts="+host)
	}
	remove := []string{"id=" + m.ID}
	if voters <= 3 {
		remove = append(remove, "allow_no_tolerance=true")
	}
	return "To give the member another address, first remove it: " + advice.Run("remove-member", remove...)
}
