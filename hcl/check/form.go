package check

import (
	"fmt"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// Form is what an expression's value must be, as decided by where it is written.
type Form int

const (
	Anything   Form = iota
	Condition       // bool, not null
	Flag            // bool, not null; no condition
	Message         // string, not null, not sensitive
	OneHost         // host, not null, not sensitive
	Hosts           // list of hosts
	LoopValues      // list of strings or of objects with a name, or a map
	Count           // number, whole, at least 1
	Factor          // number, at least 1
	Duration        // string that is a duration
	Headline        // like Message
)

// Convert converts a value to the form, or reports why it cannot. Of unknown values only
// the type is checked. It is called while checking and during a run.
func (f Form) Convert(x *syntax.Expr, v cty.Value) (cty.Value, engine.Diagnostics) {
	switch f {
	case Condition, Flag:
		return f.convertBool(x, v)
	case Message:
		return convertMessage(x, v)
	case Headline:
		if eval.IsSensitive(v) {
			return cty.NilVal, shownSecretFinding(x, "A headline")
		}
		return convertMessage(x, v)
	case OneHost:
		return convertHost(x, v)
	case Hosts:
		return convertHosts(x, v)
	case LoopValues:
		return convertLoopValues(x, v)
	case Count, Factor:
		return f.convertNumber(x, v)
	case Duration:
		return convertDuration(x, v)
	}
	return v, nil
}

func single(d engine.Diagnostic) engine.Diagnostics { return engine.Diagnostics{d} }

func nullFinding(x *syntax.Expr, what string) engine.Diagnostics {
	return single(diag.New(diag.NullValue, "Null value", x.Range(), x.Place, "%s must not be null.", what))
}

func isNull(v cty.Value) bool {
	v, _ = v.Unmark()
	return v.IsNull()
}

func shownSecretFinding(x *syntax.Expr, what string) engine.Diagnostics {
	return single(diag.New(diag.SecretShown, "Sensitive value in a visible place", x.Range(), x.Place,
		"%s is shown in plans and logs, so it cannot be sensitive. Use another value, or nonsensitive() if it may be shown.", what))
}

func (f Form) convertBool(x *syntax.Expr, v cty.Value) (cty.Value, engine.Diagnostics) {
	what := x.Name + " is a condition."
	switch {
	case x.Name == "condition":
		what = "This is a condition."
	case f == Flag:
		what = x.Name + " is true or false."
	}
	out, err := convertStrictly(v, cty.Bool)
	if err != nil {
		return cty.NilVal, single(diag.New(diag.NotABool, "Not a boolean", x.Range(), x.Place, "%s %s", what, eval.Sentence(err.Error())))
	}
	if isNull(out) {
		return cty.NilVal, nullFinding(x, x.Name)
	}
	return out, nil
}

func convertMessage(x *syntax.Expr, v cty.Value) (cty.Value, engine.Diagnostics) {
	out, err := convertStrictly(v, cty.String)
	if err != nil {
		return cty.NilVal, single(diag.New(diag.UnsuitableValue, "Unsuitable value", x.Range(), x.Place, "Argument %q: %s", x.Name, adviseQuotes(x, err.Error())))
	}
	if isNull(out) {
		return cty.NilVal, nullFinding(x, x.Name)
	}
	if eval.IsSensitive(out) {
		return cty.NilVal, single(diag.New(diag.SecretShown, "Sensitive value in a message", x.Range(), x.Place,
			"The message is shown if the condition is false, so it cannot contain a sensitive value. Remove it from the message."))
	}
	return out, nil
}

func convertHost(x *syntax.Expr, v cty.Value) (cty.Value, engine.Diagnostics) {
	out, err := convertStrictly(v, eval.HostType)
	if err != nil {
		fix := fmt.Sprintf("%s takes a host, for example var.NAME of type host, or host[\"NAME\"].", x.Name)
		plain, _ := v.Unmark()
		switch ty := v.Type(); {
		case ty == cty.String && plain.IsKnown() && !v.IsMarked():
			return cty.NilVal, single(diag.New(diag.NotAHost, "Not a host", x.Range(), x.Place,
				"%q is a string, and %s takes a host. Write host[%q].", plain.AsString(), x.Name, plain.AsString()))
		case ty == cty.String:
			fix = fmt.Sprintf("%s takes a host. Write host[...] around the name.", x.Name)
		case ty.IsListType(), ty.IsTupleType(), ty.IsSetType():
			fix = fmt.Sprintf("%s takes one host. Write on_each for several.", x.Name)
		}
		return cty.NilVal, single(diag.New(diag.NotAHost, "Not a host", x.Range(), x.Place, "This is %s, and %s", eval.TypeName(v.Type()), fix))
	}
	if isNull(out) {
		return cty.NilVal, nullFinding(x, x.Name)
	}
	if eval.IsSensitive(out) {
		return cty.NilVal, shownSecretFinding(x, x.Name)
	}
	return out, nil
}

func convertHosts(x *syntax.Expr, v cty.Value) (cty.Value, engine.Diagnostics) {
	out, err := convertStrictly(v, cty.List(eval.HostType))
	if err != nil {
		fix := fmt.Sprintf("%s takes a list of hosts, for example cluster.members or group.NAME.", x.Name)
		switch ty := v.Type(); {
		case ty.Equals(eval.HostType):
			fix = "on_each takes a list of hosts. Write on for a single one."
		case ty.IsMapType() && ty.ElementType().Equals(eval.HostType):
			fix = "on_each takes a list of hosts, in the order in which the task runs on them. Write cluster.members or a group."
		}
		return cty.NilVal, single(diag.New(diag.NotAHost, "Not a list of hosts", x.Range(), x.Place, "This is %s, and %s", eval.TypeName(v.Type()), fix))
	}
	if isNull(out) {
		return cty.NilVal, nullFinding(x, x.Name)
	}
	if eval.IsSensitive(out) {
		return cty.NilVal, shownSecretFinding(x, x.Name)
	}
	return out, checkDistinctHosts(x, out)
}

// checkDistinctHosts reports a host that a list has twice, since the results of a task are
// kept by host name.
func checkDistinctHosts(x *syntax.Expr, list cty.Value) engine.Diagnostics {
	if !list.IsKnown() {
		return nil
	}
	seen := map[string]bool{}
	for _, h := range list.Elements() {
		if !h.IsKnown() || h.IsNull() || !h.GetAttr("name").IsKnown() {
			continue
		}
		name := h.GetAttr("name").AsString()
		if seen[name] {
			return single(diag.New(diag.BadLoop, "Host given twice", x.Range(), x.Place,
				"on_each has the host %q twice, and hosts must be unique because they name the results. Remove one, for example with distinct().", name))
		}
		seen[name] = true
	}
	return nil
}

func (f Form) convertNumber(x *syntax.Expr, v cty.Value) (cty.Value, engine.Diagnostics) {
	unsuitable := func(format string, args ...any) (cty.Value, engine.Diagnostics) {
		return cty.NilVal, single(diag.New(diag.UnsuitableValue, "Unsuitable value", x.Range(), x.Place, "Argument %q: %s", x.Name, fmt.Sprintf(format, args...)))
	}
	out, err := convertStrictly(v, cty.Number)
	if err != nil {
		return unsuitable("%s", err.Error())
	}
	if isNull(out) {
		return cty.NilVal, nullFinding(x, x.Name)
	}
	plain, _ := out.Unmark()
	if !plain.IsKnown() {
		return out, nil
	}
	const most = 1_000_000
	number := plain.AsBigFloat()
	switch n, _ := number.Float64(); {
	case f == Count && !number.IsInt():
		return unsuitable("%s is not a whole number.", diag.Value(plain, ""))
	case n < 1:
		return unsuitable("%s is less than 1.", diag.Value(plain, ""))
	case n > most:
		return unsuitable("%s is more than the maximum of %d.", diag.Value(plain, ""), most)
	}
	return out, nil
}

func convertDuration(x *syntax.Expr, v cty.Value) (cty.Value, engine.Diagnostics) {
	out, err := convertStrictly(v, cty.String)
	switch {
	case err == nil && isNull(out):
		return cty.NilVal, nullFinding(x, x.Name)
	case err == nil:
		if plain, _ := out.Unmark(); plain.IsKnown() {
			err = eval.CheckKind(engine.Duration, nil, plain.AsString())
		}
	case v.Type() == cty.Number:
		err = valueError(`a duration is needed, and this is a number. Write it with its unit, for example "30s" or "5m".`)
	}
	if err != nil {
		return cty.NilVal, single(diag.New(diag.UnsuitableValue, "Unsuitable value", x.Range(), x.Place, "Argument %q: %s", x.Name, err.Error()))
	}
	return out, nil
}
