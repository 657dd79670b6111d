package evaluate

import (
	"maps"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// WayBackArgument is the argument that makes a call in a rescue the way back of its playbook. See next/way_back.go.
const WayBackArgument = "way_back"

// IsWayBack reports whether the task is the way back of its playbook.
func IsWayBack(t *engine.Task) bool {
	return t.Call != nil && t.Args.Expr(WayBackArgument) != nil
}

// FindWayBack returns the way back of a playbook, and the index of the phase whose rescue has it. It returns nil
// and -1 if there is none.
func FindWayBack(p *engine.Program) (t *engine.Task, phase int) {
	for i, ph := range p.Phases {
		if at := slices.IndexFunc(ph.Rescue, IsWayBack); at >= 0 {
			return ph.Rescue[at], i
		}
	}
	return nil, -1
}

// ScopeOfWayBack returns what the way back in the rescue of ph can read. The
// tasks of ph count as skipped: a later process may not have their results, and must decide the same.
func ScopeOfWayBack(ph *engine.Phase, s *engine.Scope, failedTask, message cty.Value) *engine.Scope {
	return s.With(func(c *engine.Scope) {
		c.Tasks = maps.Clone(s.Tasks)
		for _, t := range slices.Concat(ph.Tasks, ph.Rescue, ph.Always) {
			c.Tasks[t.Name] = SkippedResults(t)
		}
		c.Error = cty.ObjectVal(map[string]cty.Value{"task": failedTask, "message": message})
	})
}

// Unconditional returns the task without its when.
func Unconditional(t *engine.Task) *engine.Task {
	always := *t
	always.When = nil
	return &always
}
