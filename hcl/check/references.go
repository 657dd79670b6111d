package check

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/scope"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// nameScope says which names an expression can use at its position.
type nameScope struct {
	task   *Task     // the task that the expression belongs to; nil outside tasks
	before int       // tasks with a smaller index have run; -1 if no results can be used
	local  bool      // in a local: the order of tasks is checked where the local is used
	each   cty.Value // cty.NilVal outside a task with for_each
	target bool
	self   bool
	plan   bool
	what   string // "a validation", for messages
}

// checkReferences checks every name of an expression and returns whether all are
// correct.
func (c *checker) checkReferences(x *syntax.Expr, refs []scope.Reference, at nameScope) bool {
	good := true
	for _, r := range refs {
		good = c.checkReference(x, r, at) && good
	}
	return good
}

func (c *checker) checkReference(x *syntax.Expr, r scope.Reference, at nameScope) bool {
	switch r.Root {
	case "var":
		return c.variableReference(x, r)
	case "local":
		return c.localReference(x, r, at)
	case "task":
		return c.taskReference(x, r, at)
	case "host", "group":
		if r.Name != "" {
			c.out.InventoryNames = append(c.out.InventoryNames, InventoryName{Kind: r.Root, Name: r.Name, Range: r.Range, Place: x.Place})
		}
		return c.checkSteps(x, r.Traversal[1:], r.Root, inventoryType(r.Root))
	case "cluster":
		return c.checkSteps(x, r.Traversal[1:], r.Root, eval.ClusterType)
	case "localhost":
		return c.checkSteps(x, r.Traversal[1:], r.Root, eval.HostType)
	case "run":
		if r.Name == "dry_run" || r.Name == "check_mode" {
			c.add(diag.New(diag.UnknownAttribute, "Unknown attribute", r.Range, x.Place,
				"There is no run.%s: a dry run must show what a run does, so a playbook cannot behave differently in it.", r.Name))
			return false
		}
		return c.checkSteps(x, r.Traversal[1:], r.Root, eval.RunType)
	case "path":
		c.out.UsesPath = true
		return c.checkSteps(x, r.Traversal[1:], r.Root, pathType())
	case "each", "target", "self", "error":
		return c.checkContextName(x, r, at)
	case "plan":
		if at.plan {
			return c.checkSteps(x, r.Traversal[1:], r.Root, planType())
		}
	}
	c.reportUnknownName(x, r)
	return false
}

func pathType() cty.Type { return cty.Object(map[string]cty.Type{"playbook": cty.String}) }

// inventoryType returns the type of host or group in expressions.
func inventoryType(root string) cty.Type {
	if root == "host" {
		return cty.Map(eval.HostType)
	}
	return cty.Map(cty.List(eval.HostType))
}

// reportUnknownName reports that a name does not exist, with what was probably meant.
func (c *checker) reportUnknownName(x *syntax.Expr, r scope.Reference) {
	whole := r.Traversal.SourceRange()
	src := x.File.Source
	text := string(src[whole.Start.Byte:whole.End.Byte])
	shell := interpolated(src, whole.Start.Byte) && len(r.Traversal) == 1
	detail := fmt.Sprintf("There is no %q.", r.Root)
	foreign := foreignName(r.Root)
	switch {
	case c.out.variables[r.Root] != nil:
		detail += fmt.Sprintf(" Did you mean var.%s?", r.Root)
	case c.out.locals[r.Root] != nil:
		detail += fmt.Sprintf(" Did you mean local.%s?", r.Root)
	case c.out.tasks[r.Root] != nil:
		detail += fmt.Sprintf(" Did you mean task.%s?", r.Root)
	case foreign != "" && !shell:
		detail += " " + foreign
	case x.Name == "on" || x.Name == "on_each" || x.Name == "on_all" || x.Name == "via":
		detail += fmt.Sprintf(" If it is a host of the inventory, write host[%q].", text)
	case !(shell && strings.ToLower(r.Root) != r.Root) && closestRoot(r.Root) != "":
		detail += fmt.Sprintf(" Did you mean %s?", strings.Replace(text, r.Root, closestRoot(r.Root), 1))
	case shell:
		detail += fmt.Sprintf(" For a literal ${%s}, as in a shell script or unit file, write $${%s}.", text, text)
	case len(r.Traversal) == 1:
		detail += " If it is a string, put it in quotes."
	default:
		detail += fmt.Sprintf(" If it is a string, put it in quotes. References start with one of %s.", strings.Join(scope.Roots(), ", "))
	}
	c.add(diag.New(diag.UnknownName, "Unknown name", whole, x.Place, "%s", detail))
}

// foreignName returns what to write instead of a name of another tool; "" for any other
// name.
func foreignName(root string) string {
	switch strings.ToLower(root) {
	case "true", "yes":
		return "Write true."
	case "false", "no":
		return "Write false."
	case "none", "nil", "null", "undefined":
		return "Write null."
	case "module", "data", "resource", "terraform":
		return "The results of a task are task.NAME.RESULT."
	case "hostvars", "inventory_hostname", "ansible_host", "ansible_facts":
		return "Write host[\"NAME\"] for a host of the inventory, and target for the host that the task works on."
	case "plan":
		return "Only a headline block can use it."
	case "env":
		return "Playbooks cannot read the environment. Declare a variable, and set ETCDPLAY_VAR_NAME."
	}
	return ""
}

func closestRoot(word string) string {
	switch word {
	case "vars", "variable", "variables":
		return "var"
	case "locals":
		return "local"
	case "tasks", "step", "steps":
		return "task"
	case "hosts", "inventory":
		return "host"
	case "groups":
		return "group"
	case "item":
		return "each.value"
	}
	return diag.Closest(word, scope.Roots())
}

// interpolated reports whether the text at this byte directly follows "${".
func interpolated(src []byte, at int) bool {
	before := strings.TrimRight(string(src[max(0, at-16):at]), " ")
	return strings.HasSuffix(before, "${") || strings.HasSuffix(before, "${~")
}

func (c *checker) variableReference(x *syntax.Expr, r scope.Reference) bool {
	if r.Name == "" {
		return c.reportIncompleteReference(x, r, "a variable")
	}
	if v := c.out.variables[r.Name]; v != nil {
		c.used["var."+r.Name] = true
		return c.checkSteps(x, r.Rest, "var."+r.Name, v.Type.WithoutOptionalAttributesDeep())
	}
	detail := fmt.Sprintf("There is no variable %q.", r.Name)
	if left, right, ok := c.subtraction(r.Name); ok {
		detail += fmt.Sprintf(" HCL reads a dash as a part of the name, so a subtraction needs spaces: var.%s - %s.", left, right)
	} else if c.out.locals[r.Name] != nil {
		detail += fmt.Sprintf(" Did you mean local.%s?", r.Name)
	} else if near := diag.Closest(r.Name, c.out.variableNames()); near != "" {
		detail += fmt.Sprintf(" Did you mean var.%s?", near)
	} else {
		detail += fmt.Sprintf(" Declare it: variable %q { type = ... }.", r.Name)
	}
	c.add(diag.New(diag.UndeclaredVariable, "Undeclared variable", r.Range, x.Place, "%s", detail))
	return false
}

// subtraction splits a name at a dash if the part before it is a variable.
func (c *checker) subtraction(name string) (left, right string, ok bool) {
	for i, r := range name {
		if r == '-' && c.out.variables[name[:i]] != nil {
			return name[:i], name[i+1:], true
		}
	}
	return "", "", false
}

func (p *Playbook) variableNames() []string {
	names := make([]string, 0, len(p.Variables))
	for _, v := range p.Variables {
		names = append(names, v.Name)
	}
	return names
}

func (c *checker) reportIncompleteReference(x *syntax.Expr, r scope.Reference, what string) bool {
	c.add(diag.New(diag.UnknownName, "Incomplete reference", r.Traversal.SourceRange(), x.Place,
		"%s alone has no value. Write %s.NAME for %s, with a literal name.", r.Root, r.Root, what))
	return false
}

func (c *checker) localReference(x *syntax.Expr, r scope.Reference, at nameScope) bool {
	if r.Name == "" {
		return c.reportIncompleteReference(x, r, "a local")
	}
	l := c.out.locals[r.Name]
	if l == nil {
		detail := fmt.Sprintf("There is no local %q.", r.Name)
		if c.out.variables[r.Name] != nil {
			detail += fmt.Sprintf(" Did you mean var.%s?", r.Name)
		} else if near := diag.Closest(r.Name, c.localNames()); near != "" {
			detail += fmt.Sprintf(" Did you mean local.%s?", near)
		} else {
			detail += fmt.Sprintf(" Declare it: locals { %s = ... }.", r.Name)
		}
		c.add(diag.New(diag.UnknownLocal, "Unknown local", r.Range, x.Place, "%s", detail))
		return false
	}
	c.used["local."+r.Name] = true
	if l.state == cyclic {
		return false
	}
	if at.local || l.lastTask == nil {
		return true
	}
	return c.checkOrder(*l.lastTask, at, fmt.Sprintf(" (used through local.%s at %s line %d)", r.Name, r.Range.Filename, r.Range.Start.Line))
}

func (c *checker) localNames() []string {
	names := make([]string, 0, len(c.Playbook.Locals))
	for _, l := range c.Playbook.Locals {
		names = append(names, l.Name)
	}
	return names
}

// checkContextName checks each, target, self and error, which exist only in some places.
func (c *checker) checkContextName(x *syntax.Expr, r scope.Reference, at nameScope) bool {
	refuse := func(format string, args ...any) bool {
		c.add(diag.New(diag.NameNotHere, "Name not available here", r.Range, x.Place, format, args...))
		return false
	}
	if at.local {
		return refuse("A local does not belong to a task, so it cannot use %s. Write the expression in the task.", r.Root)
	}
	steps := r.Traversal[1:]
	switch r.Root {
	case "each":
		switch {
		case at.each != cty.NilVal:
			return c.checkSteps(x, steps, "each", at.each.Type())
		case at.task != nil && at.task.OnEach != nil:
			return refuse("each is only available in a task with for_each. In a task with on_each, write target for the current host.")
		}
		return refuse("each is only available in the arguments of a task with for_each.")
	case "target":
		if !at.target {
			return refuse("target is the host that the task works on. It is available in the arguments of a task with on or on_each, but not in on itself.")
		}
		return c.checkSteps(x, steps, "target", eval.HostType)
	case "self":
		if !at.self {
			return refuse("self holds the results of the task itself. It is only available in its postcondition blocks and in until of its retry block.")
		}
		if at.task.Type == nil {
			return true
		}
		return c.checkResultSteps(x, steps, "self", at.task)
	}
	if at.task == nil || at.task.In != "rescue" {
		return refuse("error describes the failure. It is only available in the tasks of a rescue block.")
	}
	return c.checkSteps(x, steps, "error", eval.ErrorType)
}

// checkSteps checks the attributes and indexes that follow a value of this type, as far
// as the type is known. name is the value, for messages.
func (c *checker) checkSteps(x *syntax.Expr, steps hcl.Traversal, name string, ty cty.Type) bool {
	for _, s := range steps {
		key, named := scope.StepName(s)
		switch {
		case ty.IsObjectType() && named && !ty.HasAttribute(key):
			names := attributeNames(ty)
			d := diag.New(diag.UnknownAttribute, "Unknown attribute", s.SourceRange(), x.Place, "%s has no attribute %q.%s", name, key, diag.DidYouMean(key, names))
			d.Notes = noteLines("Attributes: ", names)
			c.add(d)
			return false
		case ty.IsObjectType() && named:
			ty = ty.AttributeType(key)
		case ty.IsMapType(), ty.IsListType() && !isAttr(s):
			ty = ty.ElementType()
		default:
			return true // checked by the evaluation
		}
		switch {
		case isAttr(s):
			name += "." + key
		case named:
			name += fmt.Sprintf("[%q]", key)
		default:
			name += "[...]"
		}
	}
	return true
}

func isAttr(s hcl.Traverser) bool {
	_, ok := s.(hcl.TraverseAttr)
	return ok
}

func attributeNames(ty cty.Type) []string {
	return slices.Sorted(maps.Keys(ty.AttributeTypes()))
}

// noteLines returns a list in lines that fit a terminal.
func noteLines(head string, names []string) []string {
	const width = 100
	var lines []string
	line := head
	for i, n := range names {
		if i < len(names)-1 {
			n += ","
		}
		if len(line)+len(n)+1 > width && strings.TrimSpace(line) != "" {
			lines = append(lines, strings.TrimRight(line, " "))
			line = strings.Repeat(" ", len(head))
		}
		line += n + " "
	}
	return append(lines, strings.TrimRight(line, " "))
}
