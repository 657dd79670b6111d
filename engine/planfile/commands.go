package planfile

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/secret"
)

// markCommands marks the commands in a stored plan that lacks Step.Own. Such a plan has no types of sites, and one
// opaque type, so the name of that type is a part of the format.
func (p *Plan) markCommands() {
	for i := range p.Steps {
		s := &p.Steps[i]
		if s.Type != "exec" || s.Own || !s.Needed {
			continue
		}
		s.Own, s.Action = true, &Action{Do: "run `" + secret.Mask(s.Summary) + "` on", Whom: s.Host}
		s.Unjudged = s.Effect != engine.Read &&
			(s.Host == "" || slices.ContainsFunc(p.Cluster.Members, func(m Member) bool { return m.Host == s.Host }))
	}
}

// markPauses adds the budget during a defragmentation to a stored plan that lacks it.
func (p *Plan) markPauses() {
	for i := range p.Steps {
		s := &p.Steps[i]
		if s.Action != nil && s.Action.Do == "defragment" && s.During == nil && p.Cluster.Budget.Known {
			s.During = new(p.Cluster.Budget)
			s.During.Healthy--
		}
	}
}
