package planner

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/world"
)

const (
	unknownHosts  = "hosts that are known during the run"
	unknownMember = "(which one is known during the run)"
)

// impact is what a change does to the members.
type impact struct {
	action     engine.Action
	interrupts bool // a voter stops serving while it still counts for the quorum
	unsettles  bool // the model cannot say which members serve afterwards
}

// followChange notes a change in its outline, applies it to the model, and returns its results.
func (w forecastWalk) followChange(t *engine.Task, e *Entry, hostKnown bool) cty.Value {
	planned := w.entries[e.Address]
	results := resultsOf(t, planned)
	if planned != nil && !planned.Needed {
		return results
	}
	unobserved, predicted := w.planUnobserved(e, e.Args)
	e.Summary, e.Action = unobserved.Summary, unobserved.Action
	if planned != nil && !planned.lacksTarget && planned.Results != cty.NilVal {
		e.Action, predicted = planned.Action, planned.Results
	} else if !unobserved.Needed && t.Type.Adapts {
		return results
	}
	found := w.judgeImpact(e, hostKnown)
	e.Action = found.action
	(&planWalk{planner: &planner{world: w.world}, program: w.program}).noteOwn(t, e)

	before := w.budget()
	w.advanceModel(e, predicted, hostKnown, found)
	if id := w.makeUpIDs(); id != "" && t.Type.Purpose == engine.AddsMember {
		attrs := evaluate.Attributes(results)
		attrs["id"] = cty.StringVal(id)
		results = cty.ObjectVal(attrs)
	}
	var lowest *world.Budget
	if after := w.budget(); after != before || found.unsettles {
		lowest = &after
	}
	if found.interrupts {
		during := before
		during.Healthy = max(0, during.Healthy-w.atOnce)
		lowest = worseBudget(lowest, &during)
	}
	w.noteChange(cmp.Or(w.loop, planned), e, lowest)
	if planned != nil {
		addsBudget := lowest != nil && (planned.lacksBudget || found.interrupts || changesMemberList(t.Type))
		lacksHost := planned.Host == "" && t.On != nil
		addsAction := e.Action != planned.Action && !planned.Own && (planned.lacksBudget || lacksHost)
		w.corrects[planned] = addsBudget || addsAction
		w.noteEnd(planned, before)
	}
	return results
}

func (w forecastWalk) planUnobserved(e *Entry, args cty.Value) (engine.Planned, cty.Value) {
	p := engine.Planning{World: w.world, Host: e.Host, Cluster: w.program.Cluster.On(e.Host), RunID: w.identity.ID, Address: e.Address}
	return e.Definition.Plan(p, args, engine.State{})
}

// advanceModel applies a change to the model, or notes what the model no longer knows.
func (w forecastWalk) advanceModel(e *Entry, results cty.Value, hostKnown bool, found impact) {
	c, t := &w.world.Cluster, e.Definition
	args, _ := e.Args.UnmarkDeep()
	switch {
	case found.unsettles:
		c.Uncertain = true
	case hostKnown && !lacksMemberID(t, args):
		t.Advance(e.Host, e.Address, args, results, w.world)
	default:
		mayStartMember := t.Purpose == engine.RunsUnit && len(w.listHealthyVoters()) < len(c.Members)
		c.Vague = c.Vague || mayStartMember || t.Purpose == engine.ReplacesProgram
		if found.interrupts || hostKnown {
			c.Leader = ""
		}
	}
}

// noteChange adds a change to the outline of an entry of the plan. lowest may be nil.
func (w forecastWalk) noteChange(owner, e *Entry, lowest *world.Budget) {
	e.Address, e.Args, e.Summary = evaluate.WithoutKeys(e.Address), withoutMadeUpIDs(e.Args), ""
	for _, text := range []*string{&e.Action.Do, &e.Action.Whom} {
		*text = madeUpID.ReplaceAllString(*text, "(new ID)")
	}
	o := w.outlineOf(owner)
	o.Changes = append(o.Changes, *e)
	o.Lowest = worseBudget(o.Lowest, lowest)
}

// noteEnd notes the budget that an entry of the plan leaves.
func (w forecastWalk) noteEnd(owner *Entry, before world.Budget) {
	o := w.outlineOf(owner)
	if o.Lowest == nil {
		return
	}
	o.After = new(w.budget())
	if w.perhaps {
		o.After = worseBudget(o.After, &before)
	}
}

// judgeImpact finds what a change does to the members, without the state of its host.
func (w forecastWalk) judgeImpact(e *Entry, hostKnown bool) impact {
	t, c := e.Definition, &w.world.Cluster
	found := impact{action: e.Action}
	mayServe := !hostKnown || c.Uncertain || evaluate.HasHealthyVoter(c, e.Host)
	switch t.Purpose {
	case engine.RunsUnit:
		found = w.judgeUnit(e, mayServe)
	case engine.RebootsHost:
		found.interrupts = mayServe
	case engine.EditsSettings:
		found.action = cmp.Or(e.Action, describeSettings(e))
	case engine.AddsMember:
		found.action = cmp.Or(e.Action, engine.Action{Do: "add member", Whom: unknownMember})
		found.unsettles = c.Uncertain || lacksArgument(e.Args, "name", "peer_urls", "learner")
	case engine.RemovesMember:
		found.unsettles = c.Uncertain || lacksMemberID(t, e.Args)
		if lacksMemberID(t, e.Args) {
			found.action = engine.Action{Do: "remove member", Whom: unknownMember}
		}
	case engine.RecoversCluster, engine.RestoresData:
		found.unsettles = !hostKnown
	default:
		found = w.askGuard(e, hostKnown)
	}
	if !hostKnown && found.action.Do != "" {
		found.action.Whom = unknownHosts
	}
	return found
}

// judgeUnit is judgeImpact for a task that starts or stops a unit.
func (w forecastWalk) judgeUnit(e *Entry, mayServe bool) impact {
	unit, state := textArgument(e.Args, "unit"), textArgument(e.Args, "state")
	if unit != "" && unit != w.program.Cluster.On(e.Host).Unit {
		return impact{}
	}
	action := func(verb string) engine.Action {
		return cmp.Or(e.Action, engine.Action{Do: verb + " etcd on", Whom: e.Host})
	}
	switch state {
	case "started":
		return impact{action: action("start")}
	case "restarted":
		return impact{action: action("restart"), interrupts: mayServe}
	case "stopped", "masked":
		return impact{action: action("stop"), interrupts: mayServe, unsettles: mayServe && (e.Host == "" || unit == "")}
	case "":
		return impact{action: action("start, stop or restart"), interrupts: mayServe, unsettles: mayServe}
	}
	return impact{}
}

// askGuard is judgeImpact for any other type. A healthy voter stands in for an unknown host or member.
func (w forecastWalk) askGuard(e *Entry, hostKnown bool) impact {
	t, found := e.Definition, impact{action: e.Action}
	voters := w.listHealthyVoters()
	if len(voters) == 0 || !(e.Args.IsWhollyKnown() || takesMemberID(t)) {
		return found
	}
	args := replaceUnknown(t, e.Args, func(a engine.Arg) cty.Value {
		if a.Kind == engine.MemberID {
			return cty.StringVal(voters[0].ID)
		}
		return cty.NullVal(a.Type)
	})
	host := e.Host
	if !hostKnown {
		host = voters[0].Host
	}
	verdict := t.Guard(host, args, engine.State{}, w.world)
	found.interrupts = verdict.Stops || verdict.Interrupts != ""
	if found.interrupts && found.action.Do == "" && !e.Args.ContainsMarked() {
		planned, _ := w.planUnobserved(e, args)
		found.action = planned.Action
	}
	if lacksMemberID(t, e.Args) && found.action.Do != "" {
		found.action.Whom = "members that are known during the run"
	}
	found.unsettles = !t.KeepsMembers && (lacksMemberID(t, e.Args) || (verdict.Stops && !hostKnown))
	return found
}

// describeSettings returns the action of a task that edits the settings of an existing member.
func describeSettings(e *Entry) engine.Action {
	args := evaluate.Attributes(e.Args)
	if !args["member"].IsNull() {
		return engine.Action{}
	}
	settings := args["settings"]
	if settings.IsNull() || settings.ContainsMarked() || !settings.IsWhollyKnown() || settings.LengthInt() == 0 {
		return engine.Action{Do: "change the settings on", Whom: e.Host}
	}
	var steps []string
	for _, name := range slices.Sorted(maps.Keys(settings.AsValueMap())) {
		if value := settings.AsValueMap()[name]; value.IsNull() || value.AsString() == "" {
			steps = append(steps, "remove "+name)
		} else {
			steps = append(steps, "set "+name+" to "+value.AsString())
		}
	}
	return engine.Action{Do: strings.Join(steps, ", ") + " on", Whom: e.Host}
}

// textArgument returns an argument that is a string; "" if it is not known or not set.
func textArgument(args cty.Value, name string) string {
	v, _ := evaluate.Attributes(args)[name].Unmark()
	if v.IsNull() || !v.IsKnown() || v.Type() != cty.String {
		return ""
	}
	return v.AsString()
}
