package check

import (
	"fmt"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/scope"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// taskReference checks that a task exists, that it has run where its results are used,
// and that it has these results.
func (c *checker) taskReference(x *syntax.Expr, r scope.Reference, at nameScope) bool {
	if r.Name == "" {
		return c.reportIncompleteReference(x, r, "the results of a task")
	}
	t := c.out.tasks[r.Name]
	if t == nil && c.isDroppedTask(x, r) {
		return false
	}
	if t == nil {
		hint := " The name of a task is its second label."
		if near := diag.Closest(r.Name, c.taskNames()); near != "" {
			hint = fmt.Sprintf(" Did you mean task.%s?", near)
		}
		c.add(diag.New(diag.UnknownTask, "Unknown task", r.Range, x.Place, "There is no task %q.%s", r.Name, hint))
		return false
	}
	if !at.local && !c.checkOrder(taskMention{task: t, at: r.Traversal.SourceRange(), in: x.Place}, at, "") {
		return false
	}
	if t.Type == nil || len(r.Rest) == 0 {
		return true
	}
	rest := r.Rest
	results := c.resultType(t)
	if !results.IsObjectType() {
		return true
	}
	first, named := scope.StepName(rest[0])
	switch {
	case !t.Looping() && !isAttr(rest[0]) && !(named && results.HasAttribute(first)):
		c.add(diag.New(diag.NotLooping, "Task results have no key", rest[0].SourceRange(), x.Place,
			"%q runs once, so its results have no key. Write task.%s.RESULT.", t.Name, t.Name))
		return false
	case !t.Looping():
		return c.checkResultSteps(x, rest, "task."+t.Name, t)
	case isAttr(rest[0]) && results.HasAttribute(first):
		c.add(diag.New(diag.LoopingTask, "Task results need a key", rest[0].SourceRange(), x.Place,
			"%q runs once for each value, so its results are a map. Write task.%s[KEY].%s for one, or [for k, r in task.%s : r.%s] for all.",
			t.Name, t.Name, first, t.Name, first))
		return false
	}
	return c.checkResultSteps(x, rest[1:], "task."+t.Name+"[...]", t)
}

func (c *checker) taskNames() []string {
	names := make([]string, 0, len(c.out.Tasks))
	for _, t := range c.out.Tasks {
		names = append(names, t.Name)
	}
	return names
}

// checkOrder checks that a task has run where its results are used. through names the
// local that uses them, in parentheses, or is "".
func (c *checker) checkOrder(m taskMention, at nameScope, through string) bool {
	t := m.task
	switch {
	case at.before < 0:
		if c.isFirstReport(diag.NameNotHere, m.at, at.what) {
			c.add(diag.New(diag.NameNotHere, "Task results not available here", m.at, m.in,
				"%s is evaluated before the first task runs, so it cannot use results of tasks.%s", engine.Capitalize(at.what), through))
		}
		return false
	case at.task == t:
		advice := "Its results are not available before it has run."
		if at.self {
			advice = "Write self instead of task." + t.Name + "."
		}
		if c.isFirstReport(diag.OwnResults, m.at, t.Name) {
			c.add(diag.New(diag.OwnResults, "Task refers to itself", m.at, m.in, "This reference is inside task %q itself. %s%s", t.Name, advice, through))
		}
		return false
	case t.Index >= at.before:
		if c.isFirstReport(diag.LaterTask, m.at, "") {
			where := fmt.Sprintf("at line %d", t.Range.Start.Line)
			if t.Range.Filename != m.at.Filename {
				where = fmt.Sprintf("at %s line %d and runs after this one", t.Range.Filename, t.Range.Start.Line)
			}
			c.add(diag.New(diag.LaterTask, "Reference to a later task", m.at, m.in,
				"Task %q is %s. Tasks run in the order in which they are written, so its results do not exist yet. Move it up, or move this task down.%s",
				t.Name, where, through))
		}
		return false
	case t.In == engine.InRescue && (at.task == nil || at.task.Phase != t.Phase):
		if c.isFirstReport(diag.NameNotHere, m.at, "rescue") {
			c.add(diag.New(diag.NameNotHere, "Rescue results not available here", m.at, m.in,
				"Task %q is in a rescue block. The run ends after a rescue, so nothing after its phase can use its results.%s", t.Name, through))
		}
		return false
	}
	return true
}

// checkResultSteps checks the attributes and indexes that follow the results of one round
// of a task.
func (c *checker) checkResultSteps(x *syntax.Expr, steps hcl.Traversal, name string, t *Task) bool {
	results := c.resultType(t)
	if len(steps) == 0 || !results.IsObjectType() {
		return true
	}
	result, ok := scope.StepName(steps[0])
	if !ok {
		return true // checked by the evaluation
	}
	if !results.HasAttribute(result) {
		names := attributeNames(results)
		d := diag.New(diag.UnknownOutput, "Unknown result", steps[0].SourceRange(), x.Place,
			"%s has no result %q.%s", t.Task.Type, result, diag.DidYouMean(result, names))
		d.Notes = noteLines("Results: ", names)
		c.add(d)
		return false
	}
	return c.checkSteps(x, steps[1:], name+"."+result, results.AttributeType(result))
}

// resultValue returns the results of one round of a task, with unknown values. They can
// be null in a run, if the task is skipped.
func (c *checker) resultValue(t *Task) cty.Value {
	if t.results != cty.NilVal {
		return t.results
	}
	if t.Type == nil || t.Type.Role == engine.Calls && t.Callee == nil {
		t.results = cty.DynamicVal
		return t.results
	}
	attrs := map[string]cty.Value{"status": cty.UnknownVal(cty.String).RefineNotNull()}
	sensitive := c.sensitiveOf(t, constantArguments(t))
	for _, r := range t.Type.Results {
		v := cty.UnknownVal(r.Type)
		if r.Sensitive || slices.Contains(sensitive, r.Name) {
			v = eval.MarkSensitive(v)
		}
		attrs[r.Name] = v
	}
	if t.Callee != nil {
		for name, v := range t.Callee.Outputs {
			u := cty.UnknownVal(v.Type())
			if eval.IsSensitive(v) {
				u = eval.MarkSensitive(u)
			}
			attrs[name] = u
		}
	}
	t.results = cty.ObjectVal(attrs)
	return t.results
}

// constantArguments returns the arguments of a task. Only literals are known, because a local may need the task's
// results before the task is checked.
func constantArguments(t *Task) cty.Value {
	args := make(map[string]cty.Value, len(t.Type.Args))
	for _, a := range t.Type.Args {
		args[a.Name] = cty.UnknownVal(a.Type)
		x := t.Arg(a.Name)
		if x == nil {
			continue
		}
		literal, isLiteral := x.Expression.(*hclsyntax.LiteralValueExpr)
		if isLiteral && literal.Val.Type().Equals(a.Type) {
			args[a.Name] = literal.Val
		}
	}
	return cty.ObjectVal(args)
}

// resultType returns the type of the results of one round of a task.
func (c *checker) resultType(t *Task) cty.Type { return c.resultValue(t).Type() }

// taskValue returns the value of task.X in an expression with these references: the
// results, or a map of them for a looping task. Elements of an unknown map cannot be
// marked sensitive, so if all keys are literal, the map has these keys and is known.
// Otherwise a sensitive value is found when the task is bound.
func (c *checker) taskValue(t *Task, refs []scope.Reference) cty.Value {
	v := c.resultValue(t)
	if !t.Looping() || v.Type() == cty.DynamicPseudoType {
		return v
	}
	rounds := map[string]cty.Value{}
	for _, r := range refs {
		if r.Root != "task" || r.Name != t.Name {
			continue
		}
		key, named := "", false
		if len(r.Rest) > 0 {
			key, named = scope.StepName(r.Rest[0])
		}
		if !named {
			return cty.UnknownVal(cty.Map(v.Type())).RefineNotNull()
		}
		rounds[key] = v
	}
	return cty.ObjectVal(rounds)
}

// UnknownResult returns the results of one round of a task before it has run: unknown
// values of the right types, sensitive where the results are.
func (p *Playbook) UnknownResult(t *Task) cty.Value {
	if t.results == cty.NilVal {
		return cty.DynamicVal
	}
	return t.results
}

// UnknownResults returns the value of task.X before the task has run.
func (p *Playbook) UnknownResults(t *Task) cty.Value {
	v := p.UnknownResult(t)
	if !t.Looping() || !v.Type().IsObjectType() {
		return v
	}
	return cty.UnknownVal(cty.Map(v.Type())).RefineNotNull()
}

// NullResults returns the value of task.X if the task did not run: nulls of the types of
// its results, or an empty map for a looping task.
func (p *Playbook) NullResults(t *Task) cty.Value {
	if t.results == cty.NilVal || !t.results.Type().IsObjectType() {
		return cty.DynamicVal
	}
	ty := t.results.Type()
	if t.Looping() {
		return cty.MapValEmpty(ty)
	}
	attrs := map[string]cty.Value{}
	for name, a := range ty.AttributeTypes() {
		attrs[name] = cty.NullVal(a)
	}
	return cty.ObjectVal(attrs)
}
