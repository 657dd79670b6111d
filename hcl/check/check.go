// Package check finds the mistakes in a playbook that are visible without an inventory
// and without values: names that do not exist, results that do not exist yet, arguments
// of the wrong type, sensitive values that would be shown. It resolves every name, then
// evaluates every expression once with unknown values of the right types. It must not
// read files or contact hosts, and it does not know what a task type does.
//
// Begin reading at Check, which lists the steps. references.go decides which names an
// expression can use; Form says which values an argument of every task can have.
package check

import (
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/ext/typeexpr"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// Input is what a playbook is checked with.
type Input struct {
	Playbook *syntax.Playbook
	Types    *Types
	// Folders has an entry for every file of the playbook and its bases.
	Folders map[*syntax.File]*Folder
	// Callees are the checked playbooks that tasks call. It lacks tasks whose playbook
	// could not be loaded, which has been reported.
	Callees map[*syntax.Task]*Playbook
	// HasErrors is set if errors were found before. Check gives no warnings then.
	HasErrors bool
}

// Folder is what expressions need to know about the folder of their file.
type Folder struct {
	// Functions holds the functions that expressions can call; it has no variables.
	Functions *hcl.EvalContext
	// Template reads and checks a template file; name is its path as the author wrote
	// it. If nil, templates are not checked.
	Template func(name string) error
	// Text is the same for a file that is taken as it is.
	Text func(name string) error
}

// Playbook is a checked playbook: all but values is known.
type Playbook struct {
	*syntax.Playbook
	Variables []*Variable
	Tasks     []*Task // in the order in which they would run
	// Outputs are the values of the outputs by name. Most are unknown values, which have
	// a type and can be sensitive.
	Outputs map[string]cty.Value
	// InventoryNames are the hosts and groups that expressions name, to be looked up when
	// there is an inventory.
	InventoryNames []InventoryName
	// UsesPath says that an expression refers to path.
	UsesPath bool

	variables map[string]*Variable
	locals    map[string]*local
	tasks     map[string]*Task
}

// Variable is a variable with its type.
type Variable struct {
	*syntax.Variable
	Type     cty.Type // optional attributes included
	Defaults *typeexpr.Defaults
	Default  cty.Value // cty.NilVal if a value must be given
}

// Task is a task with its type.
type Task struct {
	*syntax.Task
	Type   *engine.Type // nil if there is no such type
	Index  int
	Phase  *syntax.Phase
	In     engine.Place
	Callee *Playbook // for a task that calls a playbook; else nil

	results cty.Value // of one round, unknown; cty.NilVal until resultValue sets it
}

// Looping reports whether the task's results are a map by key.
func (t *Task) Looping() bool { return t.OnEach != nil || t.ForEach != nil }

// InventoryName is a host or a group named in an expression.
type InventoryName struct {
	Kind  string // "host" or "group"
	Name  string
	Range hcl.Range
	Place diag.Place
}

// Variable returns the variable of that name, or nil.
func (p *Playbook) Variable(name string) *Variable { return p.variables[name] }

// Task returns the task of that name, or nil.
func (p *Playbook) Task(name string) *Task { return p.tasks[name] }

// Local returns the expression of the local of that name, or nil.
func (p *Playbook) Local(name string) *syntax.Expr {
	if l := p.locals[name]; l != nil {
		return l.Expr
	}
	return nil
}

// LocalType returns the type of a local, as far as it is known without values.
func (p *Playbook) LocalType(name string) cty.Type {
	if l := p.locals[name]; l != nil && l.value != cty.NilVal {
		return l.value.Type()
	}
	return cty.DynamicPseudoType
}

// Check checks a playbook. The result is never nil: even with errors it has what the
// playbook declares.
func Check(in Input) (*Playbook, engine.Diagnostics) {
	c := &checker{
		Input: in,
		out: &Playbook{
			Playbook:  in.Playbook,
			Outputs:   map[string]cty.Value{},
			variables: map[string]*Variable{},
			locals:    map[string]*local{},
			tasks:     map[string]*Task{},
		},
		reported:    map[report]bool{},
		droppedUses: map[*syntax.Drop][]string{},
		used:        map[string]bool{},
	}
	c.declareVariables()
	c.declareTasks()
	c.declareLocals()
	for _, v := range c.out.Variables {
		for _, val := range v.Validations {
			c.checkCondition(val, nameScope{before: -1, what: "a validation"})
		}
	}
	for _, l := range in.Playbook.Locals {
		if c.out.locals[l.Name].Local == l {
			c.localValue(l.Name)
		}
	}
	for _, p := range in.Playbook.Phases {
		c.checkPhase(p)
	}
	for _, o := range in.Playbook.Outputs {
		c.checkOutput(o)
	}
	c.reportDroppedUses()
	c.checkHeadline()
	c.warnUnused()
	c.warnWrittenTwice()
	return c.out, diag.Sort(c.found)
}

type checker struct {
	Input
	out         *Playbook
	found       engine.Diagnostics
	reported    map[report]bool
	droppedUses map[*syntax.Drop][]string // where a base uses the results of a dropped task
	used        map[string]bool           // "var.x", "local.y"
}

// report is the key of a finding that several checks can make.
type report struct {
	code  diag.Code
	at    hcl.Range
	about string
}

func (c *checker) add(d engine.Diagnostic) { c.found = append(c.found, d) }

// addAll adds findings that do not have a place yet.
func (c *checker) addAll(found engine.Diagnostics, p diag.Place) {
	for _, f := range found {
		f.In, f.Task = p.In, p.Task
		c.add(f)
	}
}

// isFirstReport reports whether this finding was not made before, and notes it.
func (c *checker) isFirstReport(code diag.Code, at hcl.Range, about string) bool {
	key := report{code, at, about}
	if c.reported[key] {
		return false
	}
	c.reported[key] = true
	return true
}

func (c *checker) declareTasks() {
	for _, p := range c.Playbook.Phases {
		for i, list := range [][]*syntax.Task{p.Tasks, p.Rescue, p.Always} {
			in := []engine.Place{engine.InPhase, engine.InRescue, engine.InAlways}[i]
			for _, t := range list {
				task := &Task{Task: t, Type: c.Types.byName[t.Type], Index: len(c.out.Tasks), Phase: p, In: in, Callee: c.Callees[t]}
				if task.Type == nil || task.Type.Where == engine.OnHost {
					t.TakePhaseHosts()
				}
				c.out.Tasks = append(c.out.Tasks, task)
				if c.out.tasks[t.Name] == nil {
					c.out.tasks[t.Name] = task
				}
			}
		}
	}
}

func (c *checker) checkPhase(p *syntax.Phase) {
	all := p.All()
	if p.When != nil {
		first := len(c.out.Tasks)
		if len(all) > 0 {
			first = c.taskIndex(all[0])
		}
		c.checkExpression(p.When, nameScope{before: first, what: "the when of a phase"}, Condition)
	}
	if x := p.Hosts; x != nil && x.File == c.Playbook.File && !slices.ContainsFunc(all, func(t *syntax.Task) bool { return t.On == x || t.OnEach == x }) {
		c.add(diag.Warn(diag.New(diag.UnusedDeclaration, "Unused hosts", x.NameRange, x.Place,
			"%s of a phase applies to those of its tasks that require a host and do not name one, but this phase has no such task. "+
				"Move the argument into the tasks, or remove it.", x.Name)))
	}
	for _, t := range all {
		c.checkTask(c.out.Tasks[c.taskIndex(t)])
	}
}

// taskIndex returns the position of a task in the order of the run, also if another task
// has the same name.
func (c *checker) taskIndex(t *syntax.Task) int {
	if first := c.out.tasks[t.Name]; first != nil && first.Task == t {
		return first.Index
	}
	return slices.IndexFunc(c.out.Tasks, func(o *Task) bool { return o.Task == t })
}

func (c *checker) checkOutput(o *syntax.Output) {
	c.out.Outputs[o.Name] = cty.DynamicVal
	if o.Value == nil {
		return
	}
	v, ok := c.checkExpression(o.Value, nameScope{before: len(c.out.Tasks), what: "an output"}, Anything)
	if !ok {
		return
	}
	if eval.IsSensitive(v) && !o.Sensitive {
		c.add(diag.New(diag.SecretShown, "Sensitive output", o.Value.Range(), o.Value.Place,
			"The value of output %q is sensitive, and outputs are shown. Write sensitive = true in the output block, or remove the sensitive value.", o.Name))
	}
	if o.Sensitive {
		v = eval.MarkSensitive(v)
	}
	c.out.Outputs[o.Name] = v
}

// warnUnused warns of variables, presets and locals that nothing refers to. With errors
// it does not: they may be the reason.
func (c *checker) warnUnused() {
	if c.HasErrors || c.found.HasErrors() {
		return
	}
	for _, v := range c.out.Variables {
		switch {
		case c.used["var."+v.Name]:
		case v.Preset && v.Variable.Default.File == c.Playbook.File:
			x := v.Variable.Default
			c.add(diag.Warn(diag.New(diag.UnusedDeclaration, "Unused preset", x.NameRange, x.Place,
				"After the changes in this file nothing uses var.%s, so its value has no effect. Remove the preset.", v.Name)))
		case v.File == c.Playbook.File:
			c.add(diag.Warn(diag.New(diag.UnusedDeclaration, "Unused variable", v.NameRange, v.Place,
				"Nothing uses var.%s, so its value has no effect. Remove the variable.", v.Name)))
		}
	}
	for _, l := range c.Playbook.Locals {
		if !c.used["local."+l.Name] && l.Expr.File == c.Playbook.File && !l.IsForExtensions() {
			c.add(diag.Warn(diag.New(diag.UnusedDeclaration, "Unused local", l.Expr.NameRange, l.Expr.Place,
				"Nothing uses local.%s. Remove it.", l.Name)))
		}
	}
}

// Types are the task types by name.
type Types struct {
	byName map[string]*engine.Type
	names  []string
	args   map[*engine.Type]map[string]engine.Arg
}

// NewTypes indexes task types by name.
func NewTypes(list []*engine.Type) *Types {
	t := &Types{byName: map[string]*engine.Type{}, args: map[*engine.Type]map[string]engine.Arg{}}
	for _, ty := range list {
		t.byName[ty.Name] = ty
		t.names = append(t.names, ty.Name)
		args := make(map[string]engine.Arg, len(ty.Args))
		for _, a := range ty.Args {
			args[a.Name] = a
		}
		t.args[ty] = args
	}
	slices.Sort(t.names)
	return t
}

// Type returns the type of that name, or nil.
func (t *Types) Type(name string) *engine.Type { return t.byName[name] }
