package clustercmd

import (
	"context"
	"slices"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/timers"
	"github.com/etcdplay/etcdplay/cmd/internal/hosts"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks/check"
)

// readTimers returns the timers of a cluster. It asks the hosts that are known to have one, and those of the
// backup places, where another operator may have installed one. A host that does not answer is left out: the
// age of the backups shows whether its timer works.
func readTimers(ctx context.Context, pool *hosts.Pool, state string, s timers.Subject, selection advice.Selection) []check.TimerFacts {
	asked := map[string]bool{}
	noted := timers.FindNoted(state, s)
	for _, o := range noted {
		asked[o.On] = true
	}
	for _, place := range s.Cluster.Backups {
		asked[place.Host] = true
	}
	specs := slices.DeleteFunc(slices.Clone(s.Hosts), func(h engine.HostSpec) bool {
		return !asked[h.Name] || h.Name == timers.Here || h.Connection.Kind != "ssh"
	})
	if asked[timers.Here] {
		specs = append(specs, inventory.LocalhostSpec())
	}
	ctx, cancel := context.WithTimeout(ctx, timers.ListTimeout)
	defer cancel()
	found := lists.MapParallel(specs, func(spec engine.HostSpec) (all []check.TimerFacts) {
		host, err := pool.Host(ctx, spec)
		if err != nil {
			return nil
		}
		on := spec.Name
		if on == inventory.Localhost {
			on = timers.Here
		}
		list, err := timers.List(ctx, host, s.Cluster.Name, nil)
		if err != nil { // like a host that does not answer
			return nil
		}
		for _, o := range noted {
			if o.On == on && !o.IsAmong(list) {
				all = append(all, check.TimerFacts{
					Playbook: o.Playbook, Host: timers.HostTitle(on), Unit: o.Job().Name(),
					Missing: o.DescribeMissing(), Update: o.Update(selection), Remove: o.Removal(selection),
				})
			}
		}
		for _, t := range list {
			if t.Origin != nil && !t.Origin.IsFor(s) {
				continue
			}
			observed := check.TimerFacts{Playbook: t.Playbook, Host: timers.HostTitle(on), Unit: t.Unit, Failed: t.Result == "failed", Off: !t.Active}
			if t.Origin != nil {
				observed.Certificate, observed.Update = t.Origin.Certificate, t.Origin.Update(selection)
			}
			if t.Compare(on, s); len(t.Outdated) > 0 {
				observed.Outdated, observed.FollowsAt = t.DescribeDifference(), t.ListWaysToFollow(s)
			}
			all = append(all, observed)
		}
		return all
	})
	return slices.Concat(found...)
}
