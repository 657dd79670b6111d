package page

import (
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// outcome is a word for what a step did or would do, and the class of its colour.
type outcome struct {
	Word  string
	Class string // "read", "change", "destroy", "ask", "same", "skip", "fail"
}

// outcomeOf returns what an attempt came to.
func outcomeOf(s *step, t runs.RecordedTask) outcome {
	if t.How == runs.Ignored {
		return outcome{"failed, ignored", "fail"}
	}
	switch t.Status {
	case runs.OK:
	case runs.Skipped:
		return outcome{"skipped", "skip"}
	case runs.UnknownEnd:
		return outcome{"result unknown", "fail"}
	default:
		return outcome{string(t.Status), "fail"}
	}
	switch {
	case t.How == runs.LeftOut:
		return outcome{"left out", "skip"}
	case s.role() == engine.Assert:
		return outcome{"holds", "read"}
	case s.role() == engine.Confirm:
		return outcome{"answered", "ask"}
	case s.changes() && !t.Changed:
		return outcome{"unchanged", "same"}
	case s.effect() == engine.Destroy:
		return outcome{"destroyed", "destroy"}
	case s.effect() == engine.Change:
		return outcome{"changed", "change"}
	case s.effect() == engine.Read:
		return outcome{"read", "read"}
	}
	return outcome{"done", "read"}
}

// plannedOutcome returns what a step would do.
func plannedOutcome(p *planfile.Step) outcome {
	switch {
	case p.Skipped:
		return outcome{"skipped", "skip"}
	case p.Role == engine.Confirm:
		return outcome{"question", "ask"}
	case p.Role == engine.Assert:
		return outcome{"check", "read"}
	case p.Effect == engine.Destroy && p.Needed:
		return outcome{"destroys", "destroy"}
	case p.Effect == engine.Change && p.Needed:
		return outcome{"changes", "change"}
	case p.Effect == engine.Destroy, p.Effect == engine.Change:
		return outcome{"no change", "same"}
	}
	return outcome{"read", "read"}
}

// shortName returns the name of a task without that of the playbooks that call it:
// `add`, `restart["b"]`.
func shortName(address string) string {
	if runs.IsHook(address) {
		return strings.ReplaceAll(address, "/task.", "/")
	}
	return strings.TrimPrefix(address[len(runs.CallPath(address)):], "task.")
}
