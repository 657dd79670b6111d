package planner

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/world"
)

// The tasks of hooks are put into a plan when all others are planned. Only their arguments are evaluated: a
// plan does not even run those that read. Hooks around the tasks of a rescue are not listed.

// hookMoment is what a planned change means for hooks.
type hookMoment struct {
	isChange   bool     // the hooks of the run have to begin
	interrupts string   // the host whose member stops serving
	serving    []string // the hosts whose members serve afterwards
}

// listServing returns the hosts whose members serve clients in a model.
func listServing(c *world.Cluster) (hosts []string) {
	for _, m := range c.Members {
		if m.Host != "" && evaluate.HasHealthyVoter(c, m.Host) {
			hosts = append(hosts, m.Host)
		}
	}
	return hosts
}

// hookPlanner puts the tasks of hooks between the entries of a plan.
type hookPlanner struct {
	*planner
	pairs   history.HookPairs
	scopes  map[string]*engine.Scope // by pair
	perhaps map[string]bool          // by pair
	entries []Entry
}

// planHooks adds the hooks to a plan that has come to its end.
func (m *planner) planHooks(ctx context.Context) error {
	if len(m.plan.Program.Hooks) == 0 || len(m.plan.Failed) > 0 {
		return nil
	}
	h := hookPlanner{planner: m, scopes: map[string]*engine.Scope{}, perhaps: map[string]bool{}}
	if m.resumed != nil {
		h.pairs = slices.Clone(m.past.Pairs)
	}
	err := h.insertAll(ctx)
	switch {
	case err == nil:
		m.plan.Entries = h.entries
	case errors.Is(err, errPlanned) && m.isAbort(): // a run can always be closed
		m.warnInstead(nil, nil)
	case !errors.Is(err, errPlanned):
		return err
	}
	return nil
}

func (h *hookPlanner) insertAll(ctx context.Context) error {
	usual := map[*Entry]bool{}
	for e := range h.plan.usualEntries() {
		usual[e] = true
	}
	for rest := h.plan.Entries; len(rest) > 0; {
		rounds := rest[:CountRounds(rest)]
		rest = rest[len(rounds):]
		var last *Entry
		for i := range rounds {
			if e := &rounds[i]; usual[e] && e.hooks.isChange {
				if err := h.planBefore(ctx, e); err != nil {
					return err
				}
				last = e
			}
		}
		h.entries = append(h.entries, rounds...)
		if last != nil {
			if err := h.planAfter(ctx, last.hooks.serving, last.Depth); err != nil {
				return err
			}
		}
	}
	if err := h.planAfter(ctx, listServing(&h.world.Cluster), 0); err != nil {
		return err
	}
	return h.planAfter(ctx, []string{""}, 0)
}

// planBefore plans the before tasks for a change.
func (h *hookPlanner) planBefore(ctx context.Context, e *Entry) error {
	for _, hook := range evaluate.OrderHooks(h.plan.Program) {
		host, ok := evaluate.HostFor(hook, e.hooks.interrupts)
		if !ok {
			if members := h.plan.Program.Cluster.Members; strings.HasSuffix(e.Address, "[*]") && len(members) > 0 {
				if _, ds := hook.Bind(members[0], cty.UnknownVal(cty.String)); ds.HasErrors() { // its rounds may need it
					return h.stopPlan(outcome.ErrInput, ds...)
				}
			}
			continue
		}
		l := h.pairs.FindOrNew(hook.Name, host, e.Address)
		if l.State == history.PairEnding {
			l.State = history.PairDropped
			h.pairs.Add(l)
			l = h.pairs.FindOrNew(hook.Name, host, e.Address)
		}
		if l.State == history.PairReady {
			continue
		}
		l.State, h.perhaps[l.Pair] = history.PairReady, e.Perhaps && host != ""
		h.pairs.Add(l)
		if err := h.planTasks(ctx, hook, l, 0, e.Depth); err != nil {
			return err
		}
	}
	return nil
}

// planAfter plans the after tasks of the open pairs for these hosts.
func (h *hookPlanner) planAfter(ctx context.Context, hosts []string, depth int) error {
	for _, l := range h.pairs.ListOpen() {
		hook := history.FindHook(h.plan.Program, l)
		if hook == nil || !slices.Contains(hosts, l.Host) {
			continue
		}
		if l.State == history.PairBegun { // an after task is skipped if it needs a before task that has not ended
			h.perhaps[l.Pair] = true
		}
		l.State = history.PairEnded
		h.pairs.Add(l)
		if err := h.planTasks(ctx, hook, l, 1, depth); err != nil {
			return err
		}
	}
	return nil
}

// planTasks adds the entries of one phase of a hook: 0 is before, 1 is after.
func (h *hookPlanner) planTasks(ctx context.Context, hook *engine.Hook, l history.HookLine, phase, depth int) error {
	status := cty.StringVal(string(history.RunGoing))
	if phase == 1 && l.Host == "" {
		status = cty.UnknownVal(cty.String).RefineNotNull()
	}
	p, ds := hook.Bind(l.Host, status)
	if ds.HasErrors() {
		return h.stopPlan(outcome.ErrInput, ds...)
	}
	s := h.scopes[l.Pair]
	if s == nil {
		s = evaluate.NewScope(h.env.Identity)
		h.scopes[l.Pair] = s
		for _, t := range p.Phases[0].Tasks { // an earlier process may have run them
			s.Tasks[t.Name] = evaluate.UnknownTaskResults(t)
		}
	}
	alone := newPlanner(p, h.env)
	alone.world, alone.changed = h.world.Clone(), true
	alone.world.Cluster.Vague = true // the model is that of the plan's end, so it must answer nothing
	w := planWalk{planner: alone, program: p, prefix: l.Pair + "/", depth: depth}
	for _, t := range p.Phases[phase].Tasks {
		if err := w.planLoop(ctx, t, s, engine.InPhase, false); errors.Is(err, errPlanned) {
			return h.stopPlan(alone.plan.cause, alone.plan.Failed...)
		} else if err != nil {
			return err
		}
	}
	for _, e := range alone.plan.Entries {
		if e.Kind == PhaseEntry {
			continue
		}
		e.Name, e.Number, e.Perhaps = e.Address, 0, !e.Skipped && (e.Perhaps || h.perhaps[l.Pair])
		e.Recorded = h.past.IsDone(e.Address)
		e.Own, e.Action = e.Kind == TaskEntry, describeHook(l, phase)
		h.entries = append(h.entries, e)
	}
	return nil
}

// describeHook returns the words for the top of a plan.
func describeHook(l history.HookLine, phase int) engine.Action {
	if l.Host == "" {
		return engine.Action{Do: "run hook " + l.Hook, Whom: []string{"before the first change", "at the end"}[phase]}
	}
	return engine.Action{Do: "run hook " + l.Hook + " for", Whom: l.Host}
}

// CountRounds returns how many of the entries, from the first on, are rounds of one task that run
// at the same time. It is at least one.
func CountRounds(entries []Entry) int {
	task, _, _ := strings.Cut(entries[0].Name, "[")
	n := 1
	for entries[0].Parallel > 1 && n < len(entries) && entries[n].Depth == entries[0].Depth && strings.HasPrefix(entries[n].Name, task+"[") {
		n++
	}
	return n
}
