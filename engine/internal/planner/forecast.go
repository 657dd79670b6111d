package planner

import (
	"cmp"
	"maps"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A plan knows neither the IDs of new members nor who wins an election, so it cannot list the rounds of a loop
// such as "all members, the leader last". A forecast follows the playbook once more, with made-up IDs and assumed
// winners. It takes what the plan has read, contacts no host, and refuses nothing. What it cannot evaluate counts
// as unknown: such a condition may hold, and such a list may have any element.

// forecast is one way in which the run may go.
type forecast struct {
	identity engine.Identity
	entries  map[string]*Entry   // of the plan, by address
	loops    map[string][]string // the keys of the loops that a resumed run has begun
	world    *world.World
	outlines map[*Entry]*Outline
	corrects map[*Entry]bool // the entries with an effect on the members that the plan does not state
	reads    map[*Entry]bool // the unknown loops with a command that only reads
	panics   engine.Diagnostics

	winner, stride int // the next election's winner among the candidates, and how far that moves each time
	mostCandidates int // of any election
	madeUpIDs      int
}

// forecastWalk is a place in a forecast.
type forecastWalk struct {
	*forecast
	program *engine.Program
	prefix  string
	place   engine.Place
	loop    *Entry // the plan's unknown loop around this place; nil if there is none
	perhaps bool
	atOnce  int // how many rounds may be here at the same time
}

func (m *planner) makeForecast(entries map[string]*Entry, winner, stride int) *forecast {
	f := &forecast{
		identity: m.env.Identity, entries: entries, world: (&world.World{Cluster: m.plan.Cluster}).Clone(),
		outlines: map[*Entry]*Outline{}, corrects: map[*Entry]bool{}, reads: map[*Entry]bool{}, winner: winner, stride: stride,
	}
	if m.resumed != nil {
		f.loops = m.past.Loops
	}
	forecastWalk{forecast: f, program: m.plan.Program, atOnce: 1}.followProgram()
	return f
}

func (f *forecast) outlineOf(e *Entry) *Outline {
	if f.outlines[e] == nil {
		f.outlines[e] = &Outline{}
	}
	return f.outlines[e]
}

// followProgram follows all phases, and returns the outputs.
func (w forecastWalk) followProgram() cty.Value {
	s := evaluate.NewScope(w.identity)
	for _, ph := range w.program.Phases {
		w.followPhase(ph, s)
	}
	return OutputsValue(lists.Map(w.program.Outputs, func(o *engine.Output) PlannedOutput {
		return PlannedOutput{Name: o.Name, Value: valueOrUnknown(o.Value, s), Sensitive: o.Sensitive}
	}))
}

func valueOrUnknown(x engine.Expr, s *engine.Scope) cty.Value {
	v, ds := x.Eval(s)
	if ds.HasErrors() {
		return cty.DynamicVal
	}
	return v
}

// decide reports whether a phase or task may run, and whether that is certain. The plan's answer comes first.
func (w forecastWalk) decide(address string, when engine.Expr, s *engine.Scope) (mayRun, isCertain bool) {
	if e := w.entries[address]; e != nil && !e.Perhaps {
		return !e.Skipped, true
	}
	if when == nil {
		return true, true
	}
	holds, known := evaluate.Bool(valueOrUnknown(when, s))
	return holds || !known, known
}

func (w forecastWalk) followPhase(ph *engine.Phase, s *engine.Scope) {
	for _, t := range slices.Concat(ph.Tasks, ph.Rescue, ph.Always) {
		s.Tasks[t.Name] = evaluate.SkippedResults(t)
	}
	mayRun, isCertain := w.decide(w.prefix+"phase."+ph.Name, ph.When, s)
	if !mayRun {
		return
	}
	if !isCertain {
		w.perhaps = true
		defer w.forgetDifferences(w.world.Clone())
	}
	for _, t := range slices.Concat(ph.Rescue, ph.Always) {
		if t.Call != nil {
			w.leaveOpen(w.prefix + "task." + t.Name)
		}
	}
	w.place = engine.InPhase
	for _, t := range ph.Tasks {
		s.Tasks[t.Name] = w.followLoop(t, s)
	}
	w.place = engine.InAlways
	for _, t := range ph.Always {
		s.Tasks[t.Name] = w.followLoop(t, s)
	}
	if !isCertain {
		for _, t := range slices.Concat(ph.Tasks, ph.Always) {
			s.Tasks[t.Name] = evaluate.UnknownTaskResults(t)
		}
	}
}

// leaveOpen notes a call whose tasks the outline does not limit.
func (w forecastWalk) leaveOpen(address string) {
	if w.loop != nil {
		o := w.outlineOf(w.loop)
		o.OpenCalls = lists.AppendNew(o.OpenCalls, evaluate.WithoutKeys(address))
	}
}

// followLoop follows all rounds of a task, and returns its results.
func (w forecastWalk) followLoop(t *engine.Task, s *engine.Scope) cty.Value {
	address := w.prefix + "task." + t.Name
	if loop := w.entries[address+"[*]"]; loop != nil {
		w.loop = loop
		defer w.noteEnd(loop, w.budget())
	}
	width := max(1, parallelRounds(t, s))
	rounds, known, _ := evaluate.ResumedRounds(t, address, s, w.loops[address]) // after an error, they are not known
	if !known {
		w.perhaps = true
		w.atOnce *= width
		defer w.forgetDifferences(w.world.Clone())
		w.followRound(t, evaluate.Round{Address: address + "[?]", Scope: scopeOfAnyRound(t, s)})
		return evaluate.UnknownTaskResults(t)
	}
	if !t.Looping() {
		return w.followRound(t, rounds[0])
	}
	w.atOnce *= min(width, len(rounds))
	results := map[string]cty.Value{}
	for _, r := range rounds {
		results[r.Key] = w.followRound(t, r)
	}
	return evaluate.LoopResults(t, slices.Collect(maps.Keys(results)), results)
}

func (w forecastWalk) followRound(t *engine.Task, r evaluate.Round) (results cty.Value) {
	planned := w.entries[r.Address]
	if planned != nil && planned.Recorded {
		return resultsOf(t, planned)
	}
	host, s, hostKnown, _ := evaluate.TargetHost(t, r.Scope) // after an error, it is not known
	mayRun, isCertain := w.decide(r.Address, t.When, s)
	if !mayRun {
		return evaluate.NullResults(t, outcome.Skipped)
	}
	if !isCertain {
		w.perhaps = true
		defer w.forgetDifferences(w.world.Clone())
	}
	e := &Entry{
		Kind: TaskEntry, Address: r.Address, Name: "task." + t.Name, Type: t.Type.Name, Definition: t.Type, Effect: t.Type.Effect,
		Adapts: t.Type.Adapts, Host: host, Place: w.place, Perhaps: w.perhaps, Needed: true, Args: cty.EmptyObjectVal,
	}
	// A site's type may not expect to be asked without the state of its host, and can still work in the run.
	defer evaluate.OnPanic(t, evaluate.WithoutKeys(r.Address), func(d engine.Diagnostic) {
		w.panics = append(w.panics, d)
		results = w.assumeAnyChange(t, e, e.Name)
	})
	args := bindOrUnknown(t, s)
	e.Args, e.Effect = args, t.Type.EffectOf(args)
	results = resultsOf(t, planned)
	switch {
	case t.Call != nil:
		results = w.followCall(t, e, s)
	case e.mayChange():
		results = w.followChange(t, e, hostKnown)
	case evaluate.RunsCommand(t.Type):
		w.reads[w.loop] = true
	case e.Effect == engine.Read && t.Type.Where == engine.Controller:
		results = w.followRead(t, e)
	}
	if !isCertain || evaluate.MayIgnoreErrors(t, args) {
		return evaluate.UnknownResults(t)
	}
	return results
}

// resultsOf returns the results that the plan has for a round that runs. planned may be nil.
func resultsOf(t *engine.Task, planned *Entry) cty.Value {
	if planned == nil || planned.Results == cty.NilVal {
		return evaluate.WithStatus(evaluate.UnknownResults(t), outcome.OK)
	}
	return planned.Results
}

// bindOrUnknown returns the arguments of a task. If they are invalid, each is unknown.
func bindOrUnknown(t *engine.Task, s *engine.Scope) cty.Value {
	args, ds := evaluate.BindArguments(t, s)
	if !ds.HasErrors() && t.Type.Check(args) == nil {
		return args
	}
	attrs := map[string]cty.Value{}
	for _, a := range t.Type.Args {
		attrs[a.Name] = cty.UnknownVal(a.Type)
	}
	return cty.ObjectVal(attrs)
}

func (w forecastWalk) followCall(t *engine.Task, e *Entry, s *engine.Scope) cty.Value {
	values := evaluate.CallValues(e.Args)
	if planned := w.entries[e.Address]; !values.IsKnown() && planned != nil && planned.Args != cty.NilVal {
		values = evaluate.CallValues(planned.Args)
	}
	program, ds := t.Call.Bind(values, s)
	if !ds.HasErrors() {
		w.program, w.prefix = program, e.Address+"/"
		return evaluate.WithStatus(w.followProgram(), outcome.OK)
	}
	w.leaveOpen(e.Address)
	return w.assumeAnyChange(t, e, t.Call.Source)
}

// assumeAnyChange notes a task or a call that the forecast cannot follow, and returns its results.
func (w forecastWalk) assumeAnyChange(t *engine.Task, e *Entry, name string) cty.Value {
	w.world.Cluster.Uncertain = true
	e.Action = engine.Action{Do: "make any change of", Whom: name}
	w.noteChange(cmp.Or(w.loop, w.entries[e.Address]), e, &world.Budget{})
	return evaluate.UnknownResults(t)
}

// followRead returns the results of a read of the cluster.
func (w forecastWalk) followRead(t *engine.Task, e *Entry) cty.Value {
	planned := w.entries[e.Address]
	wasObserved := planned != nil && !planned.ByModel && !planned.Later
	if wasObserved || w.world.Cluster.Uncertain || w.world.Cluster.Vague {
		return resultsOf(t, planned)
	}
	w.assumeLeader()
	args := replaceUnknown(t.Type, e.Args, func(a engine.Arg) cty.Value {
		if a.Name == "endpoints" { // all of them lead to the same cluster
			return cty.NullVal(a.Type)
		}
		return cty.UnknownVal(a.Type)
	})
	if v, ok := t.Type.Model("", args, w.surveyModel()); ok {
		return evaluate.WithStatus(v, outcome.OK)
	}
	return resultsOf(t, planned)
}

// replaceUnknown returns the arguments without marks, and with another value for each that is not wholly known.
func replaceUnknown(t *engine.Type, args cty.Value, replace func(engine.Arg) cty.Value) cty.Value {
	plain, _ := args.UnmarkDeep()
	attrs := evaluate.Attributes(plain)
	for _, a := range t.Args {
		if !attrs[a.Name].IsWhollyKnown() {
			attrs[a.Name] = replace(a)
		}
	}
	return cty.ObjectVal(attrs)
}
