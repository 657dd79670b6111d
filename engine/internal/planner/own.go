package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/engine/world"
)

// longestOwn is how many characters of a command the top of a plan has.
const longestOwn = 60

// noteOwn gives an entry its words for the top of the plan, if it is a command or a step that a site has
// added. Nothing says that these are harmless, so each is named.
func (w *planWalk) noteOwn(t *engine.Task, e *Entry) {
	added := slices.ContainsFunc(w.program.Changes, func(c engine.SiteChange) bool { return c.Kind == "added" && c.Task == "task."+t.Name })
	what := secret.Mask(prose.OneLine(e.Summary)) // once it is cut, a secret may not look like one
	what = prose.Shorten(what, longestOwn)
	switch {
	case t.Type.Opaque && e.Effect == engine.Read:
		what = "read with `" + what + "`"
	case t.Type.Opaque && e.Args == cty.NilVal && t.Type.KeepsMembers:
		what = fmt.Sprintf("do task.%s (%s)", t.Name, t.Type.Name)
	case t.Type.Opaque && e.Args == cty.NilVal:
		what = "run the commands of task." + t.Name
	case t.Type.Opaque:
		what = cmp.Or(e.Action.Do, "run") + " `" + what + "`"
	case added && t.Type.Role == engine.Confirm:
		e.Own, e.Action = true, engine.Action{Do: "ask", Whom: fmt.Sprintf("%q", what)}
		return
	case added && e.Effect != engine.Read && e.Action == (engine.Action{}):
		what = fmt.Sprintf("do task.%s (%s)", t.Name, t.Type.Name)
	default:
		return
	}
	if t.Description != "" {
		what += " (" + strings.TrimSuffix(prose.OneLine(t.Description), ".") + ")"
	}
	if e.Args != cty.NilVal && evaluate.MayIgnoreErrors(t, e.Args) {
		what += " (may fail)"
	}
	e.Own, e.Action = true, engine.Action{Do: what + " on", Whom: e.Host}
	switch {
	case e.Host != "":
	case t.On != nil || t.OnEach != nil:
		e.Action.Whom = unknownHosts
	default:
		e.Action.Whom = evaluate.Localhost
	}
	e.Unjudged = evaluate.RunsCommand(t.Type) && e.Effect != engine.Read && e.Needed && w.mayHaveMember(e.Host)
}

// noteOtherWords gives a change the words that the summary uses if it has no action.
func (e *Entry) noteOtherWords(t *engine.Task, planned engine.Planned) {
	if e.Effect == engine.Read {
		return
	}
	e.Also = cmp.Or(planned.Also, fmt.Sprintf("do task.%s (%s)", t.Name, t.Type.Name))
	e.IsPreparation = planned.IsPreparation
}

// noteOwnCall is noteOwn for a playbook that is called for each element of an unknown list: its tasks are
// not in the plan.
func (w *planWalk) noteOwnCall(t *engine.Task, e *Entry, s *engine.Scope) {
	if callsType(t, s, evaluate.RunsCommand) {
		e.Own, e.Unjudged = true, true
		e.Action = engine.Action{Do: "run the commands of " + t.Call.Source + " on", Whom: unknownHosts}
	}
}

// callsType reports whether a called playbook has a task whose type matches, whatever its values are.
func callsType(t *engine.Task, s *engine.Scope, matches func(*engine.Type) bool) bool {
	called := bindAnyRound(t, s)
	if called == nil {
		return false
	}
	inner := &engine.Scope{Run: s.Run, Tasks: map[string]cty.Value{}}
	for _, ph := range called.Phases {
		for _, t := range slices.Concat(ph.Tasks, ph.Always) {
			if matches(t.Type) || (t.Call != nil && callsType(t, inner, matches)) {
				return true
			}
			inner.Tasks[t.Name] = cty.DynamicVal
		}
	}
	return false
}

// mayHaveMember reports whether a host has a member at this point of the plan. "" is a host that is not
// known yet.
func (w *planWalk) mayHaveMember(host string) bool {
	isHere := func(name string) bool {
		spec, _ := evaluate.FindHost(w.program, name)
		return name == host || (host == evaluate.Localhost && spec.Connection.Kind == "local")
	}
	if c := &w.world.Cluster; c.Known && slices.ContainsFunc(c.Members, func(m world.Member) bool { return m.Host != "" && isHere(m.Host) }) {
		return true
	}
	return host == "" || slices.ContainsFunc(w.program.Cluster.Members, isHere)
}

// AtOnce returns how many rounds of the task of an entry may run at the same time.
func (p *Plan) AtOnce(e *Entry) int {
	if e.Parallel < 2 || strings.HasSuffix(e.Address, "[*]") { // their number is not known
		return max(1, e.Parallel)
	}
	task, _, _ := strings.Cut(e.Name, "[")
	prefix, rounds := evaluate.CallPath(e.Address)+task+"[", 0
	for i := range p.Entries {
		if r := &p.Entries[i]; !r.Skipped && !r.Recorded && strings.HasPrefix(r.Address, prefix) {
			rounds++
		}
	}
	return max(1, min(rounds, e.Parallel))
}
