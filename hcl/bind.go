package hcl

import (
	"maps"
	"path/filepath"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/check"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// folderOf returns path.playbook for a file. For base, see Values.Dir.
func folderOf(file *syntax.File, base string) string {
	dir := file.Folder()
	if !filepath.IsAbs(dir) && !isShipped(file.Name) {
		dir = filepath.Join(base, dir)
	}
	return filepath.ToSlash(dir)
}

// Bind gives a checked playbook its hosts and the values of its variables. id is the
// identity of the run, which expressions see as run. The program is nil if there are
// errors, including those that Load reported; Bind does not repeat these.
func (p *Playbook) Bind(inv *inventory.Inventory, v Values, id engine.Identity) (*engine.Program, engine.Diagnostics) {
	if inv == nil {
		return nil, engine.Diagnostics{diag.Bare(diag.WhichCluster, "No inventory", "A playbook needs an inventory of its hosts. Pass --inventory FILE.")}
	}
	found := p.checkHostsAndGroups(inv, map[*Playbook]bool{})
	if !p.valid {
		return nil, found
	}
	found = append(found, p.checkLiterals(map[*syntax.Expr]bool{})...)
	b, more := newBinder(inv, v.Cluster)
	if found = append(found, more...); more.HasErrors() {
		return nil, found
	}
	b.names["run"], b.dir = runValue(id), v.Dir
	a := b.newAssigner(p)
	inputs, more := a.assignAll(v)
	found = append(found, more...)
	if found.HasErrors() {
		return nil, diag.Sort(found)
	}
	prog, more := b.bindPlaybook(p, b.names, inputs)
	if found = append(found, a.hideLines(p.blameValues(more, a.origins))...); found.HasErrors() {
		return nil, found
	}
	return prog, found
}

// bindPlaybook gives a playbook the values of its variables. notes are added to the
// findings of validations; for a called playbook they name the calling task.
func (b binder) bindPlaybook(p *Playbook, names map[string]cty.Value, inputs []engine.Input, notes ...string) (*engine.Program, engine.Diagnostics) {
	vars := make(map[string]cty.Value, len(inputs))
	for _, i := range inputs {
		vars[i.Name] = i.Value
	}
	bound := p.newBindings(names, vars)
	bound.dir, bound.hostsDiffer = b.dir, b.cluster.Setups != nil
	bound.inputs, bound.caller = inputs, b.caller
	found := bound.checkValidations()
	for i := range found {
		found[i].Notes = append(found[i].Notes, notes...)
	}
	if found.HasErrors() {
		return nil, found
	}
	prog := b.buildProgram(bound)
	prog.Inputs = inputs
	if found = append(found, bound.precheck(prog)...); found.HasErrors() {
		return nil, found
	}
	return prog, found
}

// binder is the inventory and cluster that a playbook and those it calls are bound to.
type binder struct {
	inv     *inventory.Inventory
	names   map[string]cty.Value
	hosts   []engine.HostSpec
	cluster engine.Cluster
	digest  string // of what the inventory says about it
	dir     string // see Values.Dir
	caller  call

	secretOutputs []string            // of the playbook, from which its caller makes secrets
	withheld      map[string][]string // by task, see engine.Task
}

// newBinder returns a binder for the cluster of that name in an inventory; "" means its
// only one.
func newBinder(inv *inventory.Inventory, name string) (binder, engine.Diagnostics) {
	cluster, err := inv.Choose(name)
	if err != nil {
		return binder{}, engine.Diagnostics{diag.Bare(diag.WhichCluster, "No cluster chosen", "%s", eval.Sentence(err.Error()))}
	}
	hosts := inv.Hosts(cluster)
	cluster.PeerURLs = make(map[string][]string, len(hosts))
	for i := range hosts {
		cluster.PeerURLs[hosts[i].Name] = hosts[i].Member.PeerURLs
	}
	return binder{inv: inv, hosts: hosts, cluster: cluster, digest: inv.DigestOf(cluster.Name), names: map[string]cty.Value{
		"host":      eval.HostsValue(append([]engine.HostSpec{inventory.LocalhostSpec()}, hosts...)),
		"group":     eval.GroupsValue(inv.GroupHosts(), hosts),
		"cluster":   eval.ClusterValue(cluster, hosts),
		"localhost": eval.HostValue(inventory.LocalhostSpec()),
	}}, nil
}

// checkHostsAndGroups reports hosts and groups that expressions name and the inventory
// does not have.
func (p *Playbook) checkHostsAndGroups(inv *inventory.Inventory, seen map[*Playbook]bool) engine.Diagnostics {
	if seen[p] {
		return nil
	}
	seen[p] = true
	hosts, groups := map[string]bool{}, map[string]bool{}
	for _, h := range inv.HostNames() {
		hosts[h] = true
	}
	var groupNames []string
	for _, g := range inv.Groups {
		groups[g.Name] = true
		groupNames = append(groupNames, g.Name)
	}
	var found engine.Diagnostics
	for _, m := range p.InventoryNames {
		switch {
		case m.Kind == "host" && !hosts[m.Name]:
			found = append(found, diag.New(diag.UnknownHost, "Unknown host", m.Range, m.Place,
				"The inventory %s has no host %q.%s", inv.File, m.Name, diag.DidYouMean(m.Name, inv.HostNames())))
		case m.Kind == "group" && !groups[m.Name]:
			found = append(found, diag.New(diag.UnknownGroup, "Unknown group", m.Range, m.Place,
				"The inventory %s has no group %q.%s", inv.File, m.Name, diag.DidYouMean(m.Name, groupNames)))
		}
	}
	found = diag.Sort(found)
	for _, t := range p.Tasks {
		if c := p.callees[t.Task]; c != nil {
			found = append(found, c.checkHostsAndGroups(inv, seen)...)
		}
	}
	return found
}

// checkValidations evaluates the validations of all variables. A condition that is still
// unknown, which happens when a called playbook is planned, is checked during the run.
func (bound *bindings) checkValidations() engine.Diagnostics {
	var found engine.Diagnostics
	for _, v := range bound.playbook.Playbook.Variables {
		for _, val := range v.Validations {
			c := bound.newExpr(val.Condition, check.Condition)
			holds, ds := c.Eval(nil)
			found = append(found, ds...)
			holds, _ = holds.Unmark()
			if ds.HasErrors() || !holds.IsKnown() || holds.True() {
				continue
			}
			text := "This condition is false."
			if msg, ds := bound.newExpr(val.Message, check.Message).Eval(nil); ds.HasErrors() {
				found = append(found, ds...)
			} else if msg.IsKnown() {
				text = msg.AsString()
			}
			d := diag.New(diag.ValidationFailed, "Variable validation failed", val.Condition.Range(), v.Place, "%s", text)
			d.Values = c.Values(nil)
			found = append(found, d)
		}
	}
	return diag.Sort(found)
}

// buildProgram converts a playbook to a program for the engine. The caller sets Inputs.
func (b binder) buildProgram(bound *bindings) *engine.Program {
	p := bound.playbook
	b.withheld = p.findSecretSources(b.secretOutputs).results
	prog := &engine.Program{
		Name:      p.Header.Name,
		Version:   p.Header.Version,
		Language:  p.Header.Language,
		File:      p.File.Name,
		Digest:    p.digest,
		Inventory: b.digest,
		Templates: p.loader.templates.Digests(),
		Changes:   p.Changes(),
		Warnings:  p.planWarnings,
		Cluster:   b.cluster,
		Read:      b.inv.Read,
		Hosts:     b.hosts,
		Notices:   b.inv.Notices,
		Approval:  b.inv.Approval,
	}
	for _, ph := range p.Phases {
		tasks := b.buildTasks(bound, ph.Tasks)
		for _, t := range tasks {
			t.StaysDone = slices.Contains(ph.Kept, t.Name)
		}
		prog.Phases = append(prog.Phases, &engine.Phase{
			Name:        ph.Name,
			Description: ph.Description,
			When:        bound.engineExpr(ph.When, check.Condition),
			Tasks:       tasks,
			Rescue:      b.buildTasks(bound, ph.Rescue),
			Always:      b.buildTasks(bound, ph.Always),
			Range:       *diag.Range(ph.Range),
		})
	}
	for _, o := range p.Playbook.Playbook.Outputs {
		prog.Outputs = append(prog.Outputs, &engine.Output{
			Name: o.Name, Description: o.Description, Value: bound.engineExpr(o.Value, check.Anything),
			Sensitive: o.Sensitive, Range: *diag.Range(o.Range),
		})
	}
	if h := p.Headline; h != nil {
		prog.Headline = &engine.Headline{
			Text:        bound.engineExpr(h.Text, check.Headline),
			WayBack:     bound.engineExpr(h.WayBack, check.Headline),
			NothingToDo: bound.engineExpr(h.NothingToDo, check.Headline),
		}
	}
	return prog
}

func (b binder) buildTasks(bound *bindings, list []*syntax.Task) []*engine.Task {
	var tasks []*engine.Task
	for _, st := range list {
		t := bound.playbook.Task(st.Name)
		task := &engine.Task{
			Name: t.Name, Type: t.Type, Description: t.Description, Locked: t.Locked, KeepGoing: t.KeepGoing,
			On:       bound.engineExpr(t.On, check.OneHost),
			OnEach:   bound.engineExpr(t.OnEach, check.Hosts),
			Parallel: bound.engineExpr(t.Parallel, check.Count),
			ForEach:  bound.engineExpr(t.ForEach, check.LoopValues),
			When:     bound.engineExpr(t.When, check.Condition),
			Become:   bound.engineExpr(t.Become, check.Flag),
			Timeout:  bound.engineExpr(t.Timeout, check.Duration),
			Args:     &arguments{bindings: bound, task: t},
			Pre:      buildConditions(bound, t.Pre),
			Post:     buildConditions(bound, t.Post),
			Range:    *diag.Range(t.Range),

			TimeoutIsDefault: bound.isShippedDefault(t.Timeout),
			Withheld:         b.withheld[t.Name],
			Templates:        bound.playbook.ownTemplates[t.Name],
		}
		if r := t.Retry; r != nil {
			task.Retry = &engine.Retry{
				Attempts:    bound.engineExpr(r.Attempts, check.Count),
				Interval:    bound.engineExpr(r.Interval, check.Duration),
				Backoff:     bound.engineExpr(r.Backoff, check.Factor),
				MaxInterval: bound.engineExpr(r.MaxInterval, check.Duration),
				Until:       bound.engineExpr(r.Until, check.Condition),
			}
		}
		if callee := bound.playbook.callees[st]; callee != nil {
			task.Call = b.buildCall(callee, bound, t)
		}
		tasks = append(tasks, task)
	}
	return tasks
}

func buildConditions(bound *bindings, list []*syntax.Condition) []engine.Condition {
	var out []engine.Condition
	for _, c := range list {
		out = append(out, engine.Condition{Condition: bound.engineExpr(c.Condition, check.Condition), Message: bound.engineExpr(c.Message, check.Message)})
	}
	return out
}

// buildCall returns the call of a playbook, which is bound again for each round.
func (b binder) buildCall(callee *Playbook, bound *bindings, t *check.Task) *engine.Call {
	b.caller = call{bound, t}
	b.secretOutputs = b.withheld[t.Name]
	source, _ := literalString(t.Arg("source").Expression)
	outputs := make(map[string]cty.Type, len(callee.Outputs))
	for name, v := range callee.Outputs {
		outputs[name] = v.Type()
	}
	return &engine.Call{
		Source:   source,
		Outputs:  outputs,
		Choices:  bound.listChoices(callee, t.Arg("with")),
		Branches: callee.listBranches(),
		Bind: func(with cty.Value, s *engine.Scope) (*engine.Program, engine.Diagnostics) {
			names := b.names
			if s != nil && s.Run != cty.NilVal {
				names = maps.Clone(b.names)
				names["run"] = s.Run
			}
			return b.bindPlaybook(callee, names, calledInputs(callee, with, t.Place), "called by "+t.Place.Task+" at "+t.Range.Filename)
		},
	}
}

// calledInputs returns the values of a called playbook's variables: those that the call
// gives, and defaults.
func calledInputs(callee *Playbook, with cty.Value, p diag.Place) []engine.Input {
	var inputs []engine.Input
	plain, marks := cty.NilVal, cty.ValueMarks(nil)
	if with != cty.NilVal {
		plain, marks = with.Unmark()
	}
	for _, v := range callee.Playbook.Variables {
		in := engine.Input{Name: v.Name, Value: v.Default, Source: defaultSource(v), Sensitive: v.Sensitive}
		switch {
		case plain == cty.NilVal || plain.IsNull():
		case !plain.IsKnown() && !plain.Type().IsObjectType():
			in.Value, in.Source = v.Unknown(), p.Task
		case plain.Type().IsObjectType() && plain.Type().HasAttribute(v.Name):
			in.Value, in.Source = plain.GetAttr(v.Name).WithMarks(marks), p.Task
		}
		if in.Value == cty.NilVal {
			in.Value = v.Unknown()
		}
		in.Sensitive = in.Sensitive || eval.IsSensitive(in.Value)
		inputs = append(inputs, in)
	}
	return inputs
}
