package engine

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// reserved are the names that the language gives a meaning in every task block.
var reserved = []string{
	"description", "on", "on_each", "on_all", "parallel", "become", "for_each", "keep_going", "when",
	"timeout", "locked", "before", "after", "retry", "precondition", "postcondition",
}

// Define makes a Type from a Spec. It panics if the Spec is wrong: a field without a
// play tag, a reserved name, a Report on a type that changes something.
func Define[A, S, R any](s Spec[A, S, R]) *Type {
	bad := func(format string, args ...any) {
		panic("engine: type " + s.Name + ": " + fmt.Sprintf(format, args...))
	}
	t := &Type{
		Name: s.Name, Doc: s.Doc, Effect: s.Effect, Where: s.Where, Role: s.Role,
		Retryable: s.Retryable, Timeout: s.Timeout, Volatile: s.Volatile, Opaque: s.Opaque, Surveyed: s.Surveyed || s.mayStopMember(), Thorough: s.Thorough, Adapts: s.Adapts, Writes: s.Writes, Sets: s.Sets,
		Independent: s.Independent, KeepsMembers: s.KeepsMembers, SeesPlan: s.SeesPlan, Aside: s.Aside, Purpose: s.Purpose, Remedy: s.Remedy,
		Example: s.Example, EffectVaries: s.EffectOf != nil, Declares: s.Declares, Together: s.Together,
	}
	t.Timeout = cmp.Or(t.Timeout, time.Minute)
	var err error
	if t.Args, err = argsOf(reflect.TypeFor[A]()); err != nil {
		bad("arguments: %v", err)
	}
	if t.Results, err = resultsOf(reflect.TypeFor[R]()); err != nil {
		bad("results: %v", err)
	}
	for _, a := range t.Args {
		if slices.Contains(reserved, a.Name) {
			bad("argument %q is a reserved name", a.Name)
		}
	}
	for _, r := range t.Results {
		if r.Name == "status" {
			bad("result %q is a reserved name", r.Name)
		}
	}
	if s.Role != Plain {
		return t
	}
	switch {
	case s.Name == "" || s.Doc == "":
		bad("has no name or no doc")
	case (s.Effect == Read || s.EffectOf != nil) != (s.Report != nil):
		bad("Report belongs to effect read, and to a type whose arguments can make it one")
	case s.Effect == Read && s.Observe == nil:
		bad("a read needs Observe")
	case s.Effect == Read && (s.Apply != nil || s.Settle != nil || s.Guard != nil):
		bad("a read has nothing to apply, to settle or to guard")
	case s.Effect != Read && s.Recall != nil:
		bad("Recall belongs to a read")
	case (s.Gone == nil) != (len(s.Sets) == 0):
		bad("Gone and Sets belong together")
	case s.Await != nil && (s.Effect != Read || !t.ArgType().HasAttribute("wait_for")):
		bad("Await belongs to a read with the argument wait_for")
	case s.Purpose.needsDeed() && s.DeedOf == nil:
		bad("its Purpose %q needs DeedOf, which says what a task does to which member or unit; see docs/how-to/extending.md", s.Purpose)
	case s.mayStopMember() && (s.Effect == Read || s.Where != OnHost):
		bad("a type that runs a unit or reboots a host is a change on a host")
	case s.Staged != nil && (s.Effect == Read || s.Where == Controller):
		bad("Staged belongs to a change on a host")
	case s.Effect != Read && s.Apply == nil:
		bad("Apply is missing")
	}
	t.impl = defined[A, S, R]{spec: s, args: t.Args, results: t.Results}
	return t
}

// arrivesIn is how long Settle may wait for an effect that may still arrive, unless
// the type says Longer: etcd answers a membership call within its request timeout, 7 s
// by default, and hosts within their connection's.
const arrivesIn = 30 * time.Second

// State is what a type observed, opaque but to its own type.
type State struct {
	value any
	known bool
}

// Known reports whether anything was observed.
func (s State) Known() bool { return s.known }

// MarshalJSON is the state as the journal keeps it in an intent.
func (s State) MarshalJSON() ([]byte, error) { return json.Marshal(s.value) }

// taskImpl is a Spec behind cty values. Arguments are objects of the type's
// argument type, wholly known except for plan and advance. Only plan, precheck and apply get them with marks.
type taskImpl interface {
	effect(args cty.Value) Effect
	deed(args cty.Value) Deed
	reach(args cty.Value) Reach
	usual(args cty.Value) Usual
	watcher(args cty.Value) Watcher
	unobserved(args cty.Value) cty.Value
	check(args cty.Value) error
	observe(ctx context.Context, l Look, args cty.Value) (State, error)
	report(args cty.Value, s State) cty.Value
	sensitive(args cty.Value) []string
	recalls() bool
	recall(ctx context.Context, l Look, args, recorded cty.Value) (cty.Value, error)
	waits() bool
	await(args, results cty.Value) error
	plan(p Planning, args cty.Value, s State) (Planned, cty.Value)
	prepares() bool
	prepare(ctx context.Context, l Look, args cty.Value)
	mayLose() bool
	loses(ctx context.Context, l Look, args cty.Value, w *world.World) Loss
	prechecks() bool
	precheck(ctx context.Context, l Look, args cty.Value, w *world.World) error
	footprint(ctx context.Context, l Look, args cty.Value, s State) Footprint
	stages() bool
	staged(ctx context.Context, l Look, args cty.Value, s State) ([]StagedCopy, error)
	guard(host string, args cty.Value, s State, w *world.World) world.Verdict
	apply(ctx context.Context, h Hands, args cty.Value, s State) (cty.Value, error)
	settle(ctx context.Context, l Look, args cty.Value, s State) (Settlement, cty.Value, error)
	settles() bool
	isCommand() bool
	withoutAnswer(args cty.Value) cty.Value
	guarded() bool
	remains(args cty.Value, before, now State, wasRescued bool) (cty.Value, bool)
	lasting() bool
	gone(ctx context.Context, l Look, args cty.Value) (string, error)
	verify(ctx context.Context, l Look, args, results cty.Value) error
	advance(host, address string, args, results cty.Value, w *world.World)
	model(host string, args cty.Value, w *world.World) (cty.Value, bool)
	state(raw json.RawMessage) (State, error)
}

// defined is the taskImpl of a Spec.
type defined[A, S, R any] struct {
	spec    Spec[A, S, R]
	args    []Arg
	results []Result
}

func (d defined[A, S, R]) in(args cty.Value) (A, map[string]bool) {
	var a A
	return a, decodeInto(args, reflect.ValueOf(&a).Elem())
}

func (d defined[A, S, R]) res(results cty.Value) R {
	var r R
	decodeInto(results, reflect.ValueOf(&r).Elem())
	return r
}

// out encodes r; what unknown names is unknown, and not null where its type
// cannot be null.
func (d defined[A, S, R]) out(r R, unknown []string) cty.Value {
	attrs := map[string]cty.Value{}
	encodeFields(reflect.ValueOf(r), attrs)
	for _, name := range unknown {
		if list, part, ok := strings.Cut(name, "."); ok {
			attrs[list] = forgetEmpty(attrs[list], part)
		}
	}
	for _, res := range d.results {
		if slices.Contains(unknown, res.Name) {
			attrs[res.Name] = res.Unknown()
		}
		if res.Sensitive {
			attrs[res.Name] = attrs[res.Name].Mark(Sensitive)
		}
	}
	return cty.ObjectVal(attrs)
}

// forgetEmpty returns a list of objects in which an empty text of this name is unknown.
func forgetEmpty(list cty.Value, name string) cty.Value {
	var all []cty.Value
	for _, object := range list.AsValueSlice() {
		attrs := object.AsValueMap()
		if attrs[name].RawEquals(cty.StringVal("")) {
			attrs[name] = cty.UnknownVal(cty.String).RefineNotNull()
		}
		all = append(all, cty.ObjectVal(attrs))
	}
	if len(all) == 0 {
		return list
	}
	return cty.ListVal(all)
}

func (d defined[A, S, R]) st(s State) S {
	v, _ := s.value.(S) // zero if nothing was observed
	return v
}

func (d defined[A, S, R]) effect(args cty.Value) Effect {
	if d.spec.EffectOf == nil {
		return d.spec.Effect
	}
	a, _ := d.in(args)
	return d.spec.EffectOf(a)
}

func (d defined[A, S, R]) reach(args cty.Value) Reach {
	if d.spec.ReachOf == nil {
		return Reach{}
	}
	a, _ := d.in(args)
	return d.spec.ReachOf(a)
}

func (d defined[A, S, R]) usual(args cty.Value) Usual {
	var particular Usual
	if d.spec.UsualOf != nil && args != cty.NilVal {
		plain, _ := args.UnmarkDeep()
		a, _ := d.in(plain)
		particular = d.spec.UsualOf(a)
	}
	return cmp.Or(particular, d.spec.Usual, Usual{Seconds: 1, Unsure: true})
}

// unobserved returns the results that the arguments alone give; the others are zero.
func (d defined[A, S, R]) unobserved(args cty.Value) cty.Value {
	var r R
	if d.spec.Plan != nil {
		a, _ := d.in(args)
		_, r = d.spec.Plan(Planning{World: &world.World{Hosts: map[string]*world.Host{}}}, a, d.st(State{}))
	}
	return d.markSensitive(args, d.out(r, nil))
}

func (d defined[A, S, R]) check(args cty.Value) error {
	if d.spec.Check == nil {
		return nil
	}
	a, unknown := d.in(args)
	if len(unknown) > 0 {
		return nil
	}
	return d.spec.Check(a)
}

func (d defined[A, S, R]) observe(ctx context.Context, l Look, args cty.Value) (State, error) {
	if d.spec.Observe == nil {
		return State{}, nil
	}
	a, _ := d.in(args)
	s, err := d.spec.Observe(ctx, l, a)
	if err != nil {
		return State{}, err
	}
	return State{value: s, known: true}, nil
}

func (d defined[A, S, R]) report(args cty.Value, s State) cty.Value {
	a, _ := d.in(args)
	return d.markSensitive(args, d.out(d.spec.Report(a, d.st(s)), nil))
}

func (d defined[A, S, R]) sensitive(args cty.Value) []string {
	if d.spec.SensitiveOf == nil {
		return nil
	}
	a, _ := d.in(args)
	return d.spec.SensitiveOf(a)
}

// markSensitive marks the results that the arguments make sensitive. Null hides nothing, and so can be recorded.
// Neither does the empty output of a command.
func (d defined[A, S, R]) markSensitive(args, results cty.Value) cty.Value {
	names := d.sensitive(args)
	if len(names) == 0 {
		return results
	}
	attrs := results.AsValueMap()
	for _, name := range names {
		isNoOutput := d.isCommand() && attrs[name].RawEquals(cty.StringVal(""))
		if !attrs[name].IsNull() && !isNoOutput {
			attrs[name] = attrs[name].Mark(Sensitive)
		}
	}
	return cty.ObjectVal(attrs)
}

func (d defined[A, S, R]) recalls() bool { return d.spec.Recall != nil }

func (d defined[A, S, R]) recall(ctx context.Context, l Look, args, recorded cty.Value) (cty.Value, error) {
	a, _ := d.in(args)
	r, err := d.spec.Recall(ctx, l, a, d.res(recorded))
	if err != nil {
		return cty.NilVal, err
	}
	return d.markSensitive(args, d.out(r, nil)), nil
}

func (d defined[A, S, R]) waits() bool { return d.spec.Await != nil }

func (d defined[A, S, R]) await(args, results cty.Value) error {
	a, _ := d.in(args)
	return d.spec.Await(a, d.res(results))
}

func (d defined[A, S, R]) plan(p Planning, args cty.Value, s State) (Planned, cty.Value) {
	planned, results := d.planBySpec(p, args, s)
	if planned.Needed && planned.Action == (Action{}) && d.spec.mayStopMember() {
		planned.Action = d.deed(args).describe(p.Host, p.Cluster.Unit)
	}
	return planned, results
}

func (d defined[A, S, R]) planBySpec(p Planning, args cty.Value, s State) (Planned, cty.Value) {
	all := lists.Map(d.results, func(r Result) string { return r.Name })
	a, unknown := d.in(args)
	if d.spec.Plan == nil {
		var r R
		return Planned{Needed: true, Unknown: all}, d.out(r, all)
	}
	p.Unknown, p.Observed, p.Sensitive = unknown, s.known, d.findSensitiveArgs(args)
	planned, r := d.spec.Plan(p, a, d.st(s))
	return planned, d.markSensitive(args, d.out(r, planned.Unknown))
}

// findSensitiveArgs says of each argument whether its value has a mark.
func (d defined[A, S, R]) findSensitiveArgs(args cty.Value) map[string]bool {
	var marks []cty.PathValueMarks
	if args != cty.NilVal && args.ContainsMarked() {
		_, marks = args.UnmarkDeepWithPaths()
	}
	sensitive := map[string]bool{}
	for _, arg := range d.args {
		sensitive[arg.Name] = slices.ContainsFunc(marks, func(m cty.PathValueMarks) bool {
			return len(m.Path) == 0 || m.Path.HasPrefix(cty.GetAttrPath(arg.Name))
		})
	}
	return sensitive
}

func (d defined[A, S, R]) prepares() bool { return d.spec.Prepare != nil }

func (d defined[A, S, R]) prepare(ctx context.Context, l Look, args cty.Value) {
	a, _ := d.in(args)
	d.spec.Prepare(ctx, l, a)
}

func (d defined[A, S, R]) prechecks() bool { return d.spec.Precheck != nil }

func (d defined[A, S, R]) precheck(ctx context.Context, l Look, args cty.Value, w *world.World) error {
	if d.spec.Precheck == nil {
		return nil
	}
	a, _ := d.in(args)
	l.Sensitive = d.findSensitiveArgs(args)
	return d.spec.Precheck(ctx, l, a, w)
}

func (d defined[A, S, R]) guard(host string, args cty.Value, s State, w *world.World) (v world.Verdict) {
	if d.spec.Guard != nil {
		a, _ := d.in(args)
		v = d.spec.Guard(host, a, d.st(s), w)
	}
	if d.spec.mayStopMember() {
		v = d.deed(args).guard(v, host, w)
	}
	return v
}

func (d defined[A, S, R]) apply(ctx context.Context, h Hands, args cty.Value, s State) (cty.Value, error) {
	a, _ := d.in(args)
	h.Sensitive = d.findSensitiveArgs(args)
	r, err := d.spec.Apply(ctx, h, a, d.st(s))
	if err != nil {
		return cty.NilVal, err
	}
	return d.markSensitive(args, d.out(r, nil)), nil
}

func (d defined[A, S, R]) isCommand() bool { return d.spec.AnswerOf != nil }

func (d defined[A, S, R]) withoutAnswer(args cty.Value) cty.Value {
	var r R
	a, _ := d.in(args)
	return d.out(r, d.spec.AnswerOf(a))
}

func (d defined[A, S, R]) settles() bool { return d.spec.Settle != nil }

func (d defined[A, S, R]) guarded() bool { return d.spec.Guard != nil || d.spec.mayStopMember() }

func (d defined[A, S, R]) lasting() bool { return d.spec.Gone != nil }

func (d defined[A, S, R]) gone(ctx context.Context, l Look, args cty.Value) (string, error) {
	a, _ := d.in(args)
	return d.spec.Gone(ctx, l, a)
}

func (d defined[A, S, R]) remains(args cty.Value, before, now State, wasRescued bool) (cty.Value, bool) {
	if d.spec.Remains == nil || !before.Known() || !now.Known() {
		return cty.NilVal, false
	}
	a, _ := d.in(args)
	r, remains := d.spec.Remains(a, d.st(before), d.st(now), wasRescued)
	return d.out(r, nil), remains
}

func (d defined[A, S, R]) settle(ctx context.Context, l Look, args cty.Value, s State) (Settlement, cty.Value, error) {
	if d.spec.Settle == nil {
		return "", cty.NilVal, fmt.Errorf("whether a task of type %s took effect cannot be checked", d.spec.Name)
	}
	ctx, cancel := WithPatience(ctx, arrivesIn, func() time.Duration {
		if d.spec.Longer == nil {
			return 0
		}
		return d.spec.Longer(l)
	})
	defer cancel()
	a, _ := d.in(args)
	found, r, err := d.spec.Settle(ctx, l, a, d.st(s))
	if err != nil {
		return "", cty.NilVal, err
	}
	if found != Done {
		return found, cty.NilVal, nil
	}
	return found, d.markSensitive(args, d.out(r, nil)), nil
}

func (d defined[A, S, R]) verify(ctx context.Context, l Look, args, results cty.Value) error {
	if d.spec.Verify == nil {
		return nil
	}
	a, _ := d.in(args)
	return d.spec.Verify(ctx, l, a, d.res(results))
}

func (d defined[A, S, R]) advance(host, address string, args, results cty.Value, w *world.World) {
	if d.spec.mayStopMember() {
		d.deed(args).advance(host, w)
	}
	if d.spec.Advance == nil {
		return
	}
	a, _ := d.in(args)
	d.spec.Advance(host, address, a, d.res(results), w)
}

func (d defined[A, S, R]) model(host string, args cty.Value, w *world.World) (cty.Value, bool) {
	if d.spec.Model == nil {
		return cty.NilVal, false
	}
	a, unknown := d.in(args)
	if len(unknown) > 0 {
		return cty.NilVal, false
	}
	r, later, ok := d.spec.Model(host, a, w)
	if !ok {
		return cty.NilVal, false
	}
	return d.markSensitive(args, d.out(r, later)), true
}

func (d defined[A, S, R]) state(raw json.RawMessage) (State, error) {
	var s S
	if len(raw) == 0 || string(raw) == "null" {
		return State{}, nil
	}
	if err := json.Unmarshal(raw, &s); err != nil {
		return State{}, fmt.Errorf("recorded state of a task of type %s: %w", d.spec.Name, err)
	}
	return State{value: s, known: true}, nil
}
