package planner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/history"
)

// rest returns what the earlier run has left of the walk's program.
func (w *planWalk) rest(s *engine.Scope) history.Rest {
	return history.Rest{Past: w.past, Program: w.program, Prefix: w.prefix, Scope: s}
}

// warnOfLost names the lost results of a finished change that the resume needs.
func (w *planWalk) warnOfLost(t *engine.Task, l history.DoneLine, s *engine.Scope) {
	need := w.rest(s).DescribeNeed(t, l.Task, l.ListLost())
	if need == "" || w.closes() {
		return
	}
	switch history.RecoveryOf(t, l) {
	case history.ByRunning:
		need += fmt.Sprintf(" The resume will offer to run the task again. --yes does not accept that offer; --confirm=%q does.", history.RunAgainText(l.Task))
	case history.NoRecovery:
		need += " The task cannot be run again, so the resume will fail where it uses that result."
	default:
		return
	}
	w.addWarnings(engine.Diagnostics{{Summary: "A result of " + l.Task + " is lost", Detail: need}})
}

// warnOfRepetition names an interrupted command that the resume may run a second time.
func (w *planWalk) warnOfRepetition(t *engine.Task, e *Entry, l history.IntentLine) {
	if !t.Type.IsCommand() || !e.Needed {
		return
	}
	summary := fmt.Sprintf("%s will run `%s` again", e.Address, strings.TrimPrefix(e.Summary, "sh: "))
	detail := "The task was interrupted, and may have taken effect. If it has, resume with --assume-done and the task's name."
	if isRepeatable, isStated := l.IsRepeatable(); isStated && !isRepeatable {
		summary += " only if you confirm it"
		detail += fmt.Sprintf(" The task sets repeatable = false, so --yes does not repeat it; --confirm=%q does.", history.RunAgainText(e.Address))
	}
	w.addWarnings(engine.Diagnostics{{Summary: summary, Detail: detail}})
}

// hasEntry reports whether the round is planned already, as a cleanup task is before its phase begins again.
func hasEntry(entries []Entry, address string) bool {
	return slices.ContainsFunc(entries, func(e Entry) bool { return e.Address == address })
}
