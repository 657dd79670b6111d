package runs

import (
	"context"
	"fmt"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// recall fills in the sensitive results of a finished read, which are unknown in recorded. If that fails, they stay
// unknown, and only what uses them fails: the run may have to start the cluster again, or to be aborted.
func (x *taskRun) recall(ctx context.Context, recorded cty.Value) cty.Value {
	recalled, err := x.readWith(ctx, func(ctx context.Context, look engine.Look) (cty.Value, error) {
		return x.t.Type.Recall(ctx, look, x.plain, recorded)
	})
	if err != nil {
		x.warn(engine.Diagnostic{
			Severity: engine.Warning, Summary: "A sensitive result cannot be read again",
			Detail: fmt.Sprintf("The run journal does not keep the sensitive results of %s, and reading them again failed: %s. Tasks and outputs that use them will fail.",
				x.address, prose.OneLine(err.Error())),
		})
		return recorded
	}
	attrs := recorded.AsValueMap()
	for name, v := range attrs {
		if !v.IsKnown() {
			attrs[name] = recalled.GetAttr(name)
		}
	}
	return cty.ObjectVal(attrs)
}

// restoreResults puts the results that an earlier process has recorded for a task into s, and recalls sensitive ones.
func (p *runPhase) restoreResults(ctx context.Context, t *engine.Task, s *engine.Scope) error {
	p.mu.Lock()
	err := p.past.RestoreResults(p.prefix, t, s)
	p.mu.Unlock()
	restored := s.Tasks[t.Name]
	if err != nil || restored.IsWhollyKnown() || !t.Type.Recalls() {
		return err
	}
	address := p.prefix + "task." + t.Name
	if !t.Looping() {
		s.Tasks[t.Name] = p.newTaskRun(t, address, engine.InPhase, s).recall(ctx, restored)
		return nil
	}
	rounds, _, _ := evaluate.LoopRounds(t, address, s) // without rounds, the results stay unknown
	results := restored.AsValueMap()
	for _, r := range rounds {
		if v, ok := results[r.Key]; ok && !v.IsWhollyKnown() {
			results[r.Key] = p.newTaskRun(t, r.Address, engine.InPhase, r.Scope).recall(ctx, v)
		}
	}
	s.Tasks[t.Name] = cty.MapVal(results)
	return nil
}
