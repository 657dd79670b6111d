package next

import (
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// judgeRescue decides whether a phase may begin again after its rescue. No resume repeats a phase that is done, so the run
// would succeed without a member that this rescue has taken from such a phase. It refuses if the rescue has removed a
// member that an earlier phase has added, or has stopped one that nothing starts again.
func (a *attempt) judgeRescue() Decision {
	own := lists.Map(a.ph.Tasks, a.addressOf)
	mayStart := slices.ContainsFunc(a.ph.Tasks, func(t *engine.Task) bool { return t.Call != nil || t.Type.Purpose == engine.RunsUnit })
	for _, r := range a.State.ListChangesOf(a.State.ListChanges()) {
		s := a.newStep(r)
		i := slices.IndexFunc(a.cleanups, func(c *step) bool { return c.Place == engine.InRescue && s.isUndoneBy(c) })
		if i < 0 || evaluate.BelongsTo(r.Address, own) || !a.State.IsLastChange(r) {
			continue
		}
		member := a.Cluster.OnHost(s.Host)
		wasStopped := s.starts && a.cleanups[i].stops()
		isDown := member != nil && member.Health != world.Healthy
		if s.purpose == engine.AddsMember || (wasStopped && isDown && !mayStart) {
			return Decision{Action: Refuse, Reason: fmt.Sprintf(
				"the rescue task %s has taken back the change of %s. That task belongs to a phase that is done, so no resume repeats it. "+
					"Give a phase only rescue tasks that undo its own changes", a.cleanups[i].Address, r.Address)}
		}
	}
	return Decision{Action: Continue, Reason: "the rescue has left the earlier phases alone"}
}
