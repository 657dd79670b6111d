package hcl

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/check"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/hcl/scope"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// Values are the sources of variable values. Later ones take precedence: defaults, files in
// their order, the environment, the command line.
type Values struct {
	Files   []string // of --vars-file
	Env     []string // like os.Environ; only ETCDPLAY_VAR_name is used
	Vars    []string // name=value, of --var
	Cluster string   // of --cluster; "" if the inventory has one only
	// Dir is the absolute folder at which the paths of playbooks begin. If it is "", path.playbook is as relative as they are.
	Dir string
	// SecretsLater leaves sensitive variables without a value unknown. Such a program can only be checked.
	SecretsLater bool
}

// EnvPrefix is the prefix of environment variables that set values.
const EnvPrefix = "ETCDPLAY_VAR_"

// newAssigner returns an assigner that has no values yet.
func (b binder) newAssigner(p *Playbook) *assigner {
	return &assigner{binder: b, p: p, given: map[string]engine.Input{}, origins: map[string]origin{}}
}

// assignAll reads all sources of values and returns the inputs.
func (a *assigner) assignAll(v Values) ([]engine.Input, engine.Diagnostics) {
	p := a.p
	for _, x := range p.Playbook.Variables {
		if v.SecretsLater && x.Sensitive && x.Default == cty.NilVal {
			a.given[x.Name] = engine.Input{Name: x.Name, Value: x.Unknown(), Sensitive: true}
		}
	}
	for _, f := range v.Files {
		a.assignFile(f)
	}
	for _, e := range v.Env {
		name, value, _ := strings.Cut(e, "=")
		if name, ok := strings.CutPrefix(name, EnvPrefix); ok && p.Variable(name) != nil {
			a.assignText(p.Variable(name), EnvPrefix+name, value)
		}
	}
	seen := map[string]bool{}
	for _, s := range v.Vars {
		name, value, ok := strings.Cut(s, "=")
		name = strings.TrimSpace(name)
		switch {
		case (!ok || name == "") && p.hasSensitive() && p.Variable(name) == nil:
			a.add(diag.Bare(diag.BadAssignment, "Invalid --var", "One --var has no name. It is not shown, because it may be a secret. Write --var NAME=VALUE."))
		case !ok || name == "":
			a.add(diag.Bare(diag.BadAssignment, "Invalid --var", "--var %s: write --var NAME=VALUE.", s))
		case seen[name]:
			a.add(diag.Bare(diag.BadAssignment, "Value given twice", "--var %s is given twice. %s", name, adviseOneValue(p.Variable(name))))
		case p.Variable(name) == nil:
			a.add(a.undeclaredVariable("--var "+name+": ", name))
		default:
			a.assignText(p.Variable(name), "--var "+name, value)
		}
		seen[name] = true
	}
	return a.listInputs()
}

// assigner collects values. A later value replaces an earlier one.
type assigner struct {
	binder
	p        *Playbook
	given    map[string]engine.Input
	origins  map[string]origin // of the values that are given
	found    engine.Diagnostics
	secretAt []hcl.Range // lines of files of values that may have a secret

	unreadFile bool // a file of --vars-file could not be read
	partial    bool // variables without a value are not reported
}

func (a *assigner) add(d engine.Diagnostic) { a.found = append(a.found, d) }

// adviseOneValue says how to give a variable once. v is nil if it is not declared.
func adviseOneValue(v *check.Variable) string {
	if v != nil && v.Type.IsCollectionType() {
		return fmt.Sprintf("Join the values with a comma: --var %s=FIRST,SECOND.", v.Name)
	}
	return "Keep one of the two."
}

func (a *assigner) undeclaredVariable(prefix, name string) engine.Diagnostic {
	var names []string
	for _, v := range a.p.Playbook.Variables {
		names = append(names, v.Name)
	}
	hint := diag.DidYouMean(name, names)
	if hint == "" && len(names) > 0 {
		hint = fmt.Sprintf(" Its variables are %s.", strings.Join(names, ", "))
	}
	if set := a.p.Variable("set"); set != nil && set.Type.IsMapType() && strings.Contains(name, "-") {
		hint += fmt.Sprintf(" For a setting of etcd, write --var set=%s=VALUE.", name)
	}
	return diag.Bare(diag.UndeclaredValue, "Undeclared variable", "%s%s declares no variable %q.%s", prefix, a.p.File.Name, name, hint)
}

// listInputs returns the inputs, defaults included, in the order of the declarations.
func (a *assigner) listInputs() ([]engine.Input, engine.Diagnostics) {
	var inputs []engine.Input
	for _, v := range a.p.Playbook.Variables {
		in, ok := a.given[v.Name]
		switch {
		case ok && v.Deprecated != "":
			a.add(diag.Warn(diag.Bare(diag.DeprecatedInput, "Deprecated variable", "%s: %s", in.Source, v.Deprecated)))
		case !ok && v.Default != cty.NilVal:
			in = engine.Input{Name: v.Name, Value: v.Default, Source: defaultSource(v), Sensitive: v.Sensitive}
		case !ok && (a.unreadFile || a.partial):
			continue // the file that could not be read may have its value
		case !ok:
			a.add(diag.New(diag.MissingValue, "Missing value", v.Range, v.Place,
				"var.%s, %s, has no value. Set it with --var %s=..., in a file with --vars-file, or in the environment as %s%s.",
				v.Name, eval.TypeName(v.Type), v.Name, EnvPrefix, v.Name))
			continue
		}
		if in.Value == cty.NilVal {
			continue // wrong, which was reported
		}
		in.Sensitive = in.Sensitive || eval.IsSensitive(in.Value)
		if ok && !in.Sensitive {
			in.Undeclared = len(engine.SecretsIn(in.Value)) > 0
			in.Sensitive = in.Undeclared
		}
		in.IsTimeout = a.p.IsTimeout(v.Name)
		inputs = append(inputs, in)
	}
	return inputs, diag.Sort(a.hideLines(a.found))
}

// defaultSource says where the default of a variable is written.
func defaultSource(v *check.Variable) string {
	if !v.Preset {
		return "default"
	}
	at := v.Variable.Default.NameRange
	return fmt.Sprintf("presets of %s line %d", at.Filename, at.Start.Line)
}

// assignFile reads the values in one file of --vars-file.
func (a *assigner) assignFile(path string) {
	src, err := a.p.loader.read(path)
	if err != nil {
		a.add(unreadableFile(path, err))
		a.unreadFile = true
		return
	}
	if strings.HasSuffix(path, ".json") {
		a.add(diag.Bare(diag.FileJSON, "JSON is not supported",
			"%s: a file for --vars-file is written in HCL. Write a line NAME = VALUE for each variable, in a file with the extension .hcl. Strings, lists and maps can stay as they are in JSON.", path))
		a.unreadFile = true
		return
	}
	a.p.loader.sources[path] = src // for findings of the parser
	file, found := syntax.Parse(path, src)
	if found.HasErrors() {
		if a.p.hasSensitive() {
			a.secretAt = append(a.secretAt, hcl.Range{Filename: path, End: hcl.Pos{Line: math.MaxInt}})
		}
		a.found = append(a.found, found...)
		a.unreadFile = true
		return
	}
	a.p.loader.sources[path] = file.Source
	for _, b := range file.Body.Blocks {
		a.add(diag.New(diag.ValuesFile, "Invalid variables file", b.TypeRange, diag.Place{}, "A file for --vars-file has only arguments, NAME = VALUE, and no blocks."))
	}
	attrs := slices.SortedFunc(maps.Values(file.Body.Attributes), func(a, b *hclsyntax.Attribute) int {
		return a.NameRange.Start.Byte - b.NameRange.Start.Byte
	})
	for _, at := range attrs {
		v := a.p.Variable(at.Name)
		if v == nil && a.p.hasSensitive() || v != nil && v.Sensitive {
			a.secretAt = append(a.secretAt, at.SrcRange)
		}
		if v == nil {
			d := a.undeclaredVariable("", at.Name)
			d.Subject = diag.Range(at.NameRange)
			a.add(d)
			continue
		}
		source := fmt.Sprintf("%s line %d", path, at.NameRange.Start.Line)
		val, found := a.evaluateConstant(at.Expr)
		if found.HasErrors() {
			if v.Sensitive {
				found = engine.Diagnostics{unreadableSecret(v, at.Expr.Range())}
			}
			a.found = append(a.found, found...)
			a.given[v.Name] = engine.Input{Name: v.Name}
			continue
		}
		changed, _ := findChangedLiteral(at.Expr, file.Source)
		if val, err = a.hostsByName(v, val); err == nil {
			val, err = a.acceptValue(v, val, changed)
		}
		if err != nil {
			code, summary := diag.VariableValue, "Unsuitable value for variable"
			if _, ok := errors.AsType[unknownHostError](err); ok {
				code, summary = diag.UnknownHost, "Unknown host"
			}
			a.add(diag.New(code, summary, at.Expr.Range(), diag.Place{}, "%s", eval.Sentence(err.Error())))
			val = cty.NilVal
		}
		a.given[v.Name] = engine.Input{Name: v.Name, Value: val, Source: source, Sensitive: v.Sensitive}
		a.origins[v.Name] = origin{at: diag.Range(at.Expr.Range())}
	}
}

// acceptValue converts a value that a person has given to the type of its variable. text is how it was written.
func (a *assigner) acceptValue(v *check.Variable, val cty.Value, text string) (cty.Value, error) {
	if err := a.checkUnchanged(v, text); err != nil {
		return cty.NilVal, err
	}
	val, err := check.Assign(v, val)
	if err != nil || !v.NeedsElements {
		return val, err
	}
	plain, _ := val.Unmark()
	if !plain.IsKnown() || plain.IsNull() || !plain.CanIterateElements() || plain.LengthInt() > 0 {
		return val, nil
	}
	remedy := "Name at least one."
	if v.Default != cty.NilVal {
		remedy = "Name at least one, or leave out the variable to get its default."
	}
	return cty.NilVal, errors.New("the list is empty, so there would be nothing to do. A shell variable may be unset. " + remedy)
}

// evaluateConstant returns the value of an expression that can refer only to host, group
// and cluster.
func (a *assigner) evaluateConstant(x hclsyntax.Expression) (cty.Value, engine.Diagnostics) {
	for _, r := range scope.References(x) {
		if a.inv == nil && (r.Root == "host" || r.Root == "group" || r.Root == "cluster") {
			return cty.DynamicVal, engine.Diagnostics{diag.New(diag.WhichCluster, "No inventory", r.Traversal.SourceRange(), diag.Place{},
				"%s refers to an inventory. Pass --inventory FILE.", r.Root)}
		}
		if r.Root != "host" && r.Root != "group" && r.Root != "cluster" {
			return cty.DynamicVal, engine.Diagnostics{diag.New(diag.NoReference, "Constant required", r.Traversal.SourceRange(), diag.Place{},
				"The value of a variable can refer only to host, group and cluster. If %s is a string, put it in quotes.", r.Root)}
		}
	}
	ctx := &hcl.EvalContext{
		Functions: a.p.folders[a.p.File].Functions.Functions,
		Variables: map[string]cty.Value{"host": a.names["host"], "group": a.names["group"], "cluster": a.names["cluster"]},
	}
	v, found := eval.Evaluate(x, ctx)
	return v, check.EvaluationFindings(found, diag.Place{})
}

// hostsByName converts names to hosts if the type of the variable is host or list(host).
func (a *assigner) hostsByName(v *check.Variable, val cty.Value) (cty.Value, error) {
	plain, marks := val.Unmark()
	if !plain.IsKnown() || plain.IsNull() {
		return val, nil
	}
	switch {
	case v.Type.Equals(eval.HostType) && plain.Type() == cty.String:
		h, err := a.hostByName(plain.AsString())
		return h.WithMarks(marks), err
	case v.Type.Equals(cty.List(eval.HostType)) && (plain.Type().IsTupleType() || plain.Type().Equals(cty.List(cty.String))):
		var list []cty.Value
		for _, e := range plain.Elements() {
			if e.Type() != cty.String || e.IsMarked() || !e.IsKnown() || e.IsNull() {
				list = append(list, e)
				continue
			}
			h, err := a.hostByName(e.AsString())
			if err != nil {
				return cty.DynamicVal, err
			}
			list = append(list, h)
		}
		return cty.TupleVal(list).WithMarks(marks), nil
	}
	return val, nil
}

// unknownHostError says that the inventory does not have a host.
type unknownHostError struct{ text string }

func (e unknownHostError) Error() string { return e.text }

func (a *assigner) hostByName(name string) (cty.Value, error) {
	if name == inventory.Localhost {
		return eval.HostValue(inventory.LocalhostSpec()), nil
	}
	if a.inv == nil {
		return cty.DynamicVal, unknownHostError{"an inventory is needed to find the host " + name + ". Pass --inventory FILE."}
	}
	for _, h := range a.hosts {
		if h.Name == name {
			return eval.HostValue(h), nil
		}
	}
	hint := diag.DidYouMean(name, a.inv.HostNames())
	var names []string
	for _, h := range a.hosts {
		if h.Address == name {
			return cty.DynamicVal, unknownHostError{fmt.Sprintf("%s is the address of host %s. Write its name.", name, h.Name)}
		}
		names = append(names, h.Name)
	}
	if hint == "" && len(names) > 0 && len(names) <= 10 {
		hint = " It has " + strings.Join(names, ", ") + "."
	}
	return cty.DynamicVal, unknownHostError{fmt.Sprintf("the inventory %s has no host %q.%s A host that will become a member needs a block too: host %[2]q { address = \"...\" }.",
		a.inv.File, name, hint)}
}
