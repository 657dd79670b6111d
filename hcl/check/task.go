package check

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

func (c *checker) checkTask(t *Task) {
	base := nameScope{task: t, before: t.Index, what: "a task"}
	if t.Type == nil {
		c.reportUnknownType(t)
	}
	c.checkTargets(t)
	c.warnRunsLocally(t)
	at := base
	if t.ForEach != nil {
		v, _ := c.checkExpression(t.ForEach, base, LoopValues)
		at.each = UnknownEach(v)
	}
	c.checkOptional(t.OnEach, base, Hosts)
	c.checkOptional(t.On, at, OneHost)
	at.target = t.On != nil || t.OnEach != nil
	c.checkOptional(t.Parallel, base, Count)
	c.checkOptional(t.Become, at, Flag)
	c.checkOptional(t.When, at, Condition)
	c.checkOptional(t.Timeout, at, Duration)
	reads := false
	if t.Type != nil {
		reads = c.effectOf(t, c.checkArguments(t, at)) == engine.Read && t.Type.EffectVaries
	}
	for _, p := range t.Pre {
		c.checkCondition(p, at)
	}
	after := at
	after.self = true
	for _, p := range t.Post {
		c.checkCondition(p, after)
	}
	c.checkRetry(t, reads, at, after)
	c.resultValue(t)
}

func (c *checker) checkOptional(x *syntax.Expr, at nameScope, f Form) {
	if x != nil {
		c.checkExpression(x, at, f)
	}
}

func (c *checker) reportUnknownType(t *Task) {
	name := t.Task.Type
	detail := fmt.Sprintf("There is no task type %q.%s", name, diag.DidYouMean(name, c.Types.names))
	switch {
	case name == "shell" || name == "command" || name == "script":
		detail = fmt.Sprintf("There is no task type %q. Write exec, with argv = [...] or shell = \"...\".", name)
	case name == "print" || name == "echo" || name == "message" || name == "log":
		detail = fmt.Sprintf("There is no task type %q. Write debug, with msg = \"...\".", name)
	case name == "service" || name == "systemd":
		detail = fmt.Sprintf("There is no task type %q. Write systemd_unit.", name)
	}
	d := diag.New(diag.UnknownTaskType, "Unknown task type", t.TypeRange, t.Place, "%s", detail)
	if detail == fmt.Sprintf("There is no task type %q.", name) {
		d.Notes = noteLines("Types: ", c.Types.names)
	}
	c.add(d)
}

// checkTargets checks that on, on_each, for_each, parallel and become fit together, and
// fit the place where the task type runs.
func (c *checker) checkTargets(t *Task) {
	c.checkExclusive(t, t.On, t.OnEach, "A task runs on one host (on) or on several (on_each). Remove one of the two.")
	c.checkExclusive(t, t.ForEach, t.OnEach, "A task loops over values (for_each) or over hosts (on_each). For both, make pairs with setproduct() and write on, or call a playbook with for_each, and write on_each in it.")
	for _, x := range []*syntax.Expr{t.OnEach, t.ForEach} {
		if x == nil {
			continue
		}
		if list, ok := x.Expression.(*hclsyntax.TupleConsExpr); ok && len(list.Exprs) == 0 {
			c.add(diag.Warn(diag.New(diag.EmptyLoop, "Empty loop", x.Range(), x.Place,
				"%s is an empty list, so this task never runs. Add values, or remove the task.", x.Name)))
		}
	}
	if t.Parallel != nil && t.OnEach == nil {
		c.add(diag.New(diag.NoConnection, "parallel without on_each", t.Parallel.NameRange, t.Parallel.Place,
			"parallel limits the number of hosts that on_each works on at a time. Write on_each, or remove parallel."))
	}
	if t.KeepGoing && t.ForEach == nil && t.OnEach == nil {
		c.add(diag.New(diag.NoConnection, "keep_going without a loop", t.NameRange, t.Place,
			"keep_going is for a task that runs for several elements or hosts. Write for_each or on_each, or remove keep_going."))
	}
	if t.Type == nil {
		return
	}
	targeted := t.On != nil || t.OnEach != nil
	switch {
	case t.Type.Where == engine.OnHost && !targeted:
		c.add(diag.New(diag.NeedsHost, "Missing host", t.Range, t.Place,
			"%s runs on a host. Write on = host[\"NAME\"], or on_each = [...] for several.", t.Task.Type))
	case t.Type.Where == engine.Controller && targeted:
		x := cmp.Or(t.On, t.OnEach)
		detail := fmt.Sprintf("%s does not run on a host, so it does not take %s. Remove the argument.", t.Task.Type, x.Name)
		if _, ok := c.Types.args[t.Type]["via"]; ok {
			detail = fmt.Sprintf("%s connects to the cluster, not to a host, so it does not take %s. To connect through a host, write via.", t.Task.Type, x.Name)
		}
		c.add(diag.New(diag.TakesNoHost, "Task does not take a host", x.NameRange, x.Place, "%s", detail))
	case t.Become != nil && !targeted:
		c.add(diag.New(diag.NoConnection, "become without a host", t.Become.NameRange, t.Become.Place,
			"become sets whether the task runs as root on its host, and this task has neither on nor on_each. Remove become."))
	}
}

// checkExclusive reports the later of two arguments that exclude each other.
func (c *checker) checkExclusive(t *Task, a, b *syntax.Expr, detail string) {
	if a == nil || b == nil {
		return
	}
	if a.File == b.File && a.NameRange.Start.Byte > b.NameRange.Start.Byte || a.File != b.File && a.File == c.Playbook.File {
		a, b = b, a
	}
	c.add(diag.New(diag.TwoTargets, fmt.Sprintf("Both %s and %s", a.Name, b.Name), b.NameRange, b.Place, "%s", detail))
}

// checkArguments returns the arguments, as far as they are valid.
func (c *checker) checkArguments(t *Task, at nameScope) cty.Value {
	args := c.Types.args[t.Type]
	given := make(map[string]cty.Value, len(t.Type.Args))
	for _, a := range t.Type.Args {
		given[a.Name] = cty.NullVal(a.Type)
		if a.OfCluster {
			given[a.Name] = cty.UnknownVal(a.Type)
		}
	}
	good := true
	for _, x := range t.Args {
		a, ok := args[x.Name]
		if !ok {
			c.reportUnknownArgument(t, x)
			good = false
			continue
		}
		if a.Deprecated != "" {
			c.add(diag.Warn(diag.New(diag.DeprecatedArgument, "Deprecated argument", x.NameRange, x.Place, "%s", a.Deprecated)))
		}
		if t.Type.Role == engine.Calls {
			continue
		}
		v, ok := c.checkExpression(x, at, Anything)
		if !ok {
			good = false
			continue
		}
		v, found := ConvertArgument(t.Type, a, x, v)
		c.found = append(c.found, found...)
		if found.HasErrors() {
			good = false
			continue
		}
		given[x.Name] = v
		if (x.Name == "shell" || x.Name == "unless") && a.Type == cty.String {
			c.checkScript(x, at)
		}
	}
	for _, a := range t.Type.Args {
		if a.Required && t.Arg(a.Name) == nil {
			good = false
			c.add(diag.New(diag.MissingArgument, "Missing required argument", t.Range, t.Place, "%s needs the argument %q.", t.Task.Type, a.Name))
		}
	}
	if t.Type.Role == engine.Calls {
		c.checkCall(t, at)
	} else if good {
		c.checkArgumentsTogether(t, cty.ObjectVal(given))
	}
	return cty.ObjectVal(given)
}

// checkArgumentsTogether lets the task type check its arguments as a whole. The type does
// not check them if any is unknown.
func (c *checker) checkArgumentsTogether(t *Task, args cty.Value) {
	wrong := (*engine.ArgError)(nil)
	switch err := c.checkByType(t, args); {
	case errors.As(err, &wrong):
		at, place := t.Range, t.Place
		if x := t.Arg(wrong.Arg); x != nil {
			at, place = x.Range(), x.Place
		}
		c.add(diag.New(diag.UnsuitableValue, "Unsuitable value", at, place, "%s", wrong.Text))
	case err != nil:
		c.add(diag.New(diag.UnsuitableValue, "Unsuitable value", t.Range, t.Place, "%s", eval.Sentence(err.Error())))
	}
}

func (c *checker) reportUnknownArgument(t *Task, x *syntax.Expr) {
	detail := syntax.ForeignAdvice(x.Name)
	if t.Type.Purpose == engine.Informs && x.Name == "var" {
		detail = "There is no var. Write msg = jsonencode(VALUE)."
	}
	if detail == "" {
		names := syntax.Reserved()
		for _, a := range t.Type.Args {
			names = append(names, a.Name)
		}
		detail = fmt.Sprintf("%s has no argument %q.%s", t.Task.Type, x.Name, diag.DidYouMean(x.Name, names))
	}
	c.add(diag.New(diag.UnsupportedArgument, "Unsupported argument", x.NameRange, x.Place, "%s", detail))
}

// checkRetry checks a retry block. reads says that the task's arguments make it a read.
func (c *checker) checkRetry(t *Task, reads bool, at, after nameScope) {
	r := t.Retry
	if r == nil {
		return
	}
	if t.Type != nil && !t.Type.Retryable && !reads {
		detail := fmt.Sprintf("%s is not safe to repeat: if the answer to an attempt is lost, the change may still have been made. etcdplay checks that itself and continues. Remove the retry block.", t.Task.Type)
		switch {
		case t.Type.Role == engine.Calls:
			detail = "A called playbook cannot be retried as a whole. Remove the retry block, and write one in the task of that playbook that needs it."
		case t.Type.Opaque:
			detail = "A command is not safe to repeat: if the connection is lost, it may still have finished. Remove the retry block, or set read_only = true if the command changes nothing."
		case t.Type.Role != engine.Plain, t.Type.Effect == engine.Control:
			detail = fmt.Sprintf("%s would give the same result again. Remove the retry block.", t.Task.Type)
		}
		c.add(diag.New(diag.NotRetryable, "Task cannot be retried", r.TypeRange, r.Place, "%s", detail))
		return
	}
	c.checkOptional(r.Attempts, at, Count)
	c.checkOptional(r.Interval, at, Duration)
	c.checkOptional(r.Backoff, at, Factor)
	c.checkOptional(r.MaxInterval, at, Duration)
	c.checkOptional(r.Until, after, Condition)
}
