package evaluate

import (
	"maps"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// AfterUnknownError returns a copy of s for a cleanup whose cause is not known. The caller may change its results.
func AfterUnknownError(s *engine.Scope) *engine.Scope {
	return s.With(func(c *engine.Scope) {
		c.Tasks = maps.Clone(s.Tasks)
		c.Error = cty.UnknownVal(cty.Object(map[string]cty.Type{"task": cty.String, "message": cty.String}))
	})
}

// PossibleRound is a round whose condition is not known to be false. Its scope has its target.
type PossibleRound struct {
	Round
	Host      string
	IsCertain bool
}

// ListPossibleRounds returns the rounds of a task that may run; false if the list that it loops over is not known.
func ListPossibleRounds(t *engine.Task, address string, s *engine.Scope) (possible []PossibleRound, isKnown bool) {
	rounds, isKnown, ds := LoopRounds(t, address, s)
	if !isKnown || ds.HasErrors() {
		return nil, false
	}
	for _, r := range rounds {
		p, holds := PossibleRound{Round: r, IsCertain: true}, true
		p.Host, p.Scope, _, _ = TargetHost(t, r.Scope) // without a host, its condition is not known
		if t.When != nil {
			v, ds := t.When.Eval(p.Scope)
			holds, p.IsCertain = Bool(v)
			p.IsCertain = p.IsCertain && !ds.HasErrors()
		}
		if holds || !p.IsCertain {
			possible = append(possible, p)
		}
	}
	return possible, true
}
