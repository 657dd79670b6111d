package console

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// PrintRefusal prints why a plan cannot be run. A check of the playbook that does not hold is not a mistake
// in it, so an operator gets its message alone. --verbose and --json also have its source and values.
func (ui *Console) PrintRefusal(failed engine.Diagnostics, sources map[string][]byte) {
	if !ui.JSON && !ui.Screen.Warn.Verbose {
		failed = changeEach(failed, shortenRefusal)
	}
	ui.Findings(failed, sources)
}

// isCheck reports whether a finding is a condition of the playbook that does not hold, and has a message. Without
// one, only the source says what is wrong.
func isCheck(d *engine.Diagnostic) bool {
	return (d.Code == runs.CodeAssert || d.Code == runs.CodeCondition) && d.Detail != "The condition is false."
}

// isShippedRefusal reports whether a safety rule refuses a task whose source the operator has not written.
func isShippedRefusal(d *engine.Diagnostic) bool {
	return d.Summary == "Refused" && isShipped(d)
}

// isShippedEmptyLoop reports whether a warning is for the author of a shipped playbook, who has meant it so.
func isShippedEmptyLoop(d engine.Diagnostic) bool {
	return d.Summary == "Nothing to do" && isShipped(&d)
}

func isShipped(d *engine.Diagnostic) bool {
	return d.Subject != nil && strings.HasPrefix(strings.TrimPrefix(d.Subject.File, "etcdplay:"), site.ShippedDir)
}

func shortenRefusal(d *engine.Diagnostic) {
	if isShippedRefusal(d) {
		d.Summary, d.Subject = "Refused at "+d.Task, nil
	}
	if !isCheck(d) {
		return
	}
	d.Summary, d.Subject, d.Values = "Refused by "+d.Task, nil, nil
	if !strings.Contains(d.Detail, "`etcdplay ") && !strings.Contains(d.Detail, "--var ") {
		d.Detail += "\n\nFor the state of the cluster: " + advice.Inline("check") + "\nFor the condition that failed, add --verbose."
	}
}

// shortenFailure is shortenRefusal during a run, which names the task itself and says how to go on.
func shortenFailure(d *engine.Diagnostic) {
	switch {
	case isCheck(d):
		d.Summary, d.Subject, d.Values = "A check failed", nil, nil
	case isShippedRefusal(d):
		d.Subject = nil
	case d.Detail == d.Summary+".": // "Interrupted", which is no fault of the source
		d.Detail, d.Subject = "", nil
	}
}

// advisedValue matches a command in backquotes, or a value that a message advises. With the first group, the
// value belongs to those before it.
var advisedValue = lazyregexp.New("`[^`]*`" + `|(, with )?--var (\w+=[^\s;]*[^\s;.,:])`)

// advisedArgument matches what a safety rule advises the author of a playbook. A shipped one has a variable of that name for it.
var advisedArgument = lazyregexp.New(`(\w+) = true in this task`)

// addWholeCommands adds to a finding the operator's command with each value that it advises.
func addWholeCommands(d *engine.Diagnostic, op *operation.Operation, out PlanOutput) {
	hasVariable := func(name string) bool {
		return slices.ContainsFunc(op.Program.Inputs, func(in engine.Input) bool { return in.Name == name })
	}
	for _, m := range advisedArgument.FindAllStringSubmatch(d.Detail, -1) {
		if isShipped(d) && hasVariable(m[1]) {
			d.Detail = strings.ReplaceAll(d.Detail, m[0], "--var "+m[1]+"=true")
		}
	}
	var choices [][]string
	for _, m := range advisedValue.FindAllStringSubmatch(d.Detail, -1) {
		name, _, _ := strings.Cut(m[2], "=")
		switch {
		case !hasVariable(name): // of another playbook
		case slices.Contains(op.Vars, m[2]): // the advice is to leave it out
		case m[1] != "" && len(choices) > 0:
			choices = changeEach(choices, func(values *[]string) { *values = append(*values, m[2]) })
		default:
			choices = append(choices, []string{m[2]})
		}
	}
	intro := "\n\nThe full command:\n"
	for _, values := range choices {
		d.Detail += intro + "`" + op.CommandWith(values) + out.formatFlags() + "`"
		intro = "\nor:\n"
	}
}

// formatFlags returns what a command needs to save its plan again, with a space before it.
func (out PlanOutput) formatFlags() string {
	if out.File == "" {
		return ""
	}
	return " " + advice.Shell("-o", out.File)
}
