package evaluate

import (
	"errors"
	"fmt"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// TaskFinding is an error about the task. Its place is e, or the task's header.
func TaskFinding(t *engine.Task, code, summary, detail, address string, e engine.Expr) engine.Diagnostic {
	r := t.Range
	if e != nil {
		r = e.Range()
	}
	return engine.Diagnostic{
		Severity: engine.Error, Code: code, Summary: summary, Detail: detail,
		Subject: &r, In: fmt.Sprintf("task %q %q", t.Type.Name, t.Name), Task: address,
	}
}

// conditionFinding is the finding about a condition that does not hold.
func conditionFinding(t *engine.Task, code, summary string, c engine.Condition, address string, s *engine.Scope) engine.Diagnostic {
	text := "The condition is false."
	if v, ds := plainValue(c.Message, s, cty.String); v != cty.NilVal && !ds.HasErrors() {
		text = v.AsString()
	}
	d := TaskFinding(t, code, summary, text, address, c.Condition)
	d.Values = c.Condition.Values(s)
	return d
}

// Conditions evaluates them in order. open means that the value of one is not known yet.
func Conditions(t *engine.Task, cs []engine.Condition, summary, address string, s *engine.Scope) (open bool, ds engine.Diagnostics) {
	for _, c := range cs {
		v, eds := c.Condition.Eval(s)
		if eds.HasErrors() {
			return open, eds
		}
		switch holds, known := Bool(v); {
		case !known:
			open = true
		case !holds:
			return open, engine.Diagnostics{conditionFinding(t, outcome.CodeCondition, summary, c, address, s)}
		}
	}
	return open, nil
}

// ArgumentFinding turns an error of Type.Check into a finding at the argument.
func ArgumentFinding(t *engine.Task, err error, address string) engine.Diagnostics {
	if err == nil {
		return nil
	}
	if e, ok := err.(*engine.ArgError); ok {
		return engine.Diagnostics{TaskFinding(t, outcome.CodeArgument, "Invalid argument", e.Text, address, t.Args.Expr(e.Arg))}
	}
	return engine.Diagnostics{TaskFinding(t, outcome.CodeArgument, "Invalid argument", Sentence(err.Error()), address, nil)}
}

// AssertFinding is the finding about an assertion that does not hold.
func AssertFinding(t *engine.Task, args cty.Value, address string, s *engine.Scope) engine.Diagnostic {
	at := t.Args.Expr("condition")
	text := "The condition is false."
	if m, _ := args.GetAttr("error_message").Unmark(); m.IsKnown() && !m.IsNull() {
		text = m.AsString()
	}
	d := TaskFinding(t, outcome.CodeAssert, "Assertion failed", text, address, at)
	if at != nil {
		d.Values = at.Values(s)
	}
	return d
}

// RefusalFinding is the finding about a change that a safety rule refuses.
func RefusalFinding(t *engine.Task, v world.Verdict, address string) engine.Diagnostic {
	var failed, help []string
	for _, c := range v.Checks {
		if !c.Holds {
			failed, help = append(failed, c.ID+": "+c.Text), lists.AppendNew(help, c.Help)
		}
	}
	text := strings.Join(append(failed, lists.Without(help, "")...), "\n\n")
	return TaskFinding(t, outcome.CodeRefused, "Refused", text, address, nil)
}

// Unreachable is the summary for a host that cannot be connected to.
const Unreachable = "Host unreachable"

// CannotConnect is the summary for a host or cluster that answers and refuses: a wrong
// login, certificate or host key.
const CannotConnect = "Cannot connect"

// RefusalSummary is the summary for err, which wraps conn.ErrRefused.
func RefusalSummary(err error) string {
	if errors.Is(err, conn.ErrNotPermitted) {
		return "Permission denied"
	}
	return CannotConnect
}

// Sentence turns an error's text into a sentence: with a capital letter at the start, unless
// it begins with a name such as that of a unit, and a full stop at the end.
func Sentence(text string) string {
	text = engine.Capitalize(prose.OneLine(text))
	if text == "" || strings.HasSuffix(text, ".") || strings.HasSuffix(text, ":") {
		return text
	}
	return text + "."
}

// PurposeOf returns the task's description as a paragraph of its own. If its host is
// unreachable, it helps to decide what to do instead.
func PurposeOf(t *engine.Task) string {
	if t.Description == "" {
		return ""
	}
	return "\n\n" + Sentence(t.Description)
}
