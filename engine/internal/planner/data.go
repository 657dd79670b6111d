package planner

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/world"
)

// planDataOwner refuses a task that moves data aside which a present member still needs. The member
// list does not show that if the inventory gives the member's host another address, but the log in the
// data directory does. Data of a member that serves without it is only a copy.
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
	if len(c.Members) == 1 && slices.Equal(c.Members[0].PeerURLs, []string{etcdflags.DefaultPeerURL}) {
		return nil // a package has started it, and no inventory can have its address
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
	if u, err := host.Reader.Unit(ctx, w.program.Cluster.On(e.Host).Unit); err == nil && u.ActiveState != "active" && m.Health == world.Healthy {
		return nil
	}
	remove := []string{"id=" + m.ID}
	if c.Budget().Voters <= 3 {
		remove = append(remove, "allow_no_tolerance=true")
	}
	return w.refuseChange(t, e, world.Check{
		ID: "data-of-no-member",
		Text: fmt.Sprintf("%s on %s has the data of %s (%s), which is still a member, with the peer URL %s",
			w.program.Cluster.On(e.Host).DataDir, e.Host, m.Label(), m.ID, strings.Join(m.PeerURLs, ", ")),
		Help: fmt.Sprintf("correct the address of %s in the inventory. To give the member another address, first remove it: %s", e.Host, advice.Run("remove-member", remove...)),
	})
}
