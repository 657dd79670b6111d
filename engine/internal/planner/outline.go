package planner

import (
	"cmp"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Outline is what a step may do whose rounds, host or member the plan could not determine.
type Outline struct {
	// Changes has each change that the step may make, in no particular order of hosts. Their addresses have no
	// keys of loops, and an empty Host stands for any host.
	Changes []Entry
	// OpenCalls has the addresses, without keys, of the calls whose tasks are not all listed, such as in a rescue.
	OpenCalls []string
	// Lowest is the worst budget during the step, and After is the worst budget that the step leaves. Both are nil
	// if the step leaves all voters alone. A budget that cannot be predicted is not Known.
	Lowest, After *world.Budget
}

// hasOutlinedChanges reports whether the entry has an outline with changes.
func (e *Entry) hasOutlinedChanges() bool { return e.Outline != nil && len(e.Outline.Changes) > 0 }

// hasOutlinedBudget reports whether the entry affects voters in a way that only its outline states.
func (e *Entry) hasOutlinedBudget() bool { return e.Outline != nil && e.Outline.Lowest != nil }

// needsOutline reports whether the entry may change more than it states.
func needsOutline(e *Entry) bool {
	if evaluate.IsUnknownLoop(e.Address) {
		return e.Needed || e.Kind == CallEntry
	}
	return e.lacksBudget || e.lacksTarget
}

// planOutlines gives an outline to each entry that needs one. An outline is the union of several forecasts: in
// them, each member wins each election, both when the leader keeps winning and when the leadership moves on.
func (m *planner) planOutlines() {
	entries := map[string]*Entry{}
	isNeeded := false
	for e := range m.plan.usualEntries() {
		entries[e.Address] = e
		isNeeded = isNeeded || needsOutline(e)
	}
	if !isNeeded || m.isAbort() || len(m.plan.Failed) > 0 {
		return
	}
	first := m.makeForecast(entries, 0, 0)
	forecasts := []*forecast{first}
	for n := 1; n < 2*first.mostCandidates; n++ {
		forecasts = append(forecasts, m.makeForecast(entries, n/2, n%2))
	}
	for _, f := range forecasts {
		m.addWarnings(f.panics)
	}
	for _, e := range entries {
		addsToPlan := slices.ContainsFunc(forecasts, func(f *forecast) bool { return f.corrects[e] })
		if !needsOutline(e) || !(evaluate.IsUnknownLoop(e.Address) || addsToPlan) {
			continue
		}
		e.Outline = mergeOutlines(lists.Map(forecasts, func(f *forecast) *Outline { return f.outlineOf(e) }))
		if e.Kind != CallEntry {
			continue
		}
		e.Unjudged = slices.ContainsFunc(e.Outline.Changes, func(c Entry) bool { return c.Unjudged })
		namesAllCommands := !slices.ContainsFunc(forecasts, func(f *forecast) bool { return f.reads[e] })
		if namesAllCommands {
			e.Own, e.Action = false, engine.Action{}
		}
	}
}

// mergeOutlines returns an outline that covers all of these. A change is certain only if it is certain in each.
func mergeOutlines(outlines []*Outline) *Outline {
	merged := &Outline{}
	var order []string
	for _, o := range outlines {
		merged.OpenCalls = lists.AppendNew(merged.OpenCalls, o.OpenCalls...)
		merged.Lowest = worseBudget(merged.Lowest, o.Lowest)
		merged.After = worseBudget(merged.After, o.After)
		for _, c := range o.Changes {
			isListed := slices.ContainsFunc(merged.Changes, func(other Entry) bool { return isSameDeed(&c, &other) && c.Args.RawEquals(other.Args) })
			if isListed {
				continue
			}
			c.Perhaps = slices.ContainsFunc(outlines, func(other *Outline) bool { return !other.isCertainOf(&c) })
			merged.Changes = append(merged.Changes, c)
			order = lists.AppendNew(order, c.Address)
		}
	}
	slices.SortStableFunc(merged.Changes, func(a, b Entry) int {
		return cmp.Or(slices.Index(order, a.Address)-slices.Index(order, b.Address), cmp.Compare(a.Action.Whom, b.Action.Whom))
	})
	return merged
}

func isSameDeed(a, b *Entry) bool {
	return a.Address == b.Address && a.Host == b.Host && a.Action == b.Action
}

func (o *Outline) isCertainOf(change *Entry) bool {
	return slices.ContainsFunc(o.Changes, func(c Entry) bool { return !c.Perhaps && isSameDeed(&c, change) })
}

// worseBudget returns the budget that promises less. Either may be nil.
func worseBudget(a, b *world.Budget) *world.Budget {
	switch {
	case a == nil:
		return b
	case b == nil, !a.Known:
		return a
	case !b.Known, b.Tolerance() < a.Tolerance():
		return b
	}
	return a
}

// findOutline returns the outline to which the task at this address is held; nil if there is none.
func (p *Plan) findOutline(address string) *Outline {
	for i := range p.Entries {
		e := &p.Entries[i]
		if !evaluate.BelongsTo(address, []string{strings.TrimSuffix(e.Address, "[*]")}) {
			continue
		}
		if e.Place != engine.InPhase {
			return nil
		}
		if e.Outline != nil {
			return e.Outline
		}
	}
	return nil
}
