package evaluate

import (
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// AskBefore is the argument of a confirm task that names an earlier task.
const AskBefore = "ask_before"

// FindAskedBefore returns that name, if the arguments of a confirm task have it.
func FindAskedBefore(args cty.Value) (name string, isSet bool) {
	if !args.Type().HasAttribute(AskBefore) {
		return "", false
	}
	v, _ := args.GetAttr(AskBefore).Unmark()
	if !v.IsKnown() || v.IsNull() {
		return "", false
	}
	return v.AsString(), true
}

// ListQuestionsBefore returns the confirm tasks that are to be asked before the task first, which has not run. s has
// the results up to there. A question that needs a later result, or has an error, is left for its own place.
func ListQuestionsBefore(p *engine.Program, first *engine.Task, s *engine.Scope) (questions []*engine.Task) {
	for _, ph := range p.Phases {
		for i, t := range ph.Tasks {
			if !asksBefore(t, first, s) || !holdsAlready(ph.When, s) {
				continue
			}
			top := i
			for top > 0 && ph.Tasks[top-1].Type.Role == engine.Confirm {
				top--
			}
			for _, q := range ph.Tasks[top : i+1] {
				if canAskNow(q, s) && !slices.Contains(questions, q) {
					questions = append(questions, q)
				}
			}
		}
	}
	return questions
}

func asksBefore(t, first *engine.Task, s *engine.Scope) bool {
	if t.Type.Role != engine.Confirm {
		return false
	}
	e := t.Args.Expr(AskBefore)
	if e == nil || !hasResults(e, s) {
		return false
	}
	name, ds := e.Eval(s)
	return !ds.HasErrors() && name.RawEquals(cty.StringVal(first.Name))
}

func canAskNow(t *engine.Task, s *engine.Scope) bool {
	_, hasRun := s.Tasks[t.Name]
	needsLaterResult := func(e engine.Expr) bool { return !hasResults(e, s) }
	return !hasRun && !t.Looping() && !slices.ContainsFunc(ListExpressions(t), needsLaterResult) && holdsAlready(t.When, s)
}

// hasResults reports whether all tasks that e uses have run. e may be nil.
func hasResults(e engine.Expr, s *engine.Scope) bool {
	isMissing := func(name string) bool {
		_, hasRun := s.Tasks[name]
		return !hasRun
	}
	return e == nil || !slices.ContainsFunc(e.Tasks(), isMissing)
}

func holdsAlready(when engine.Expr, s *engine.Scope) bool {
	if when == nil {
		return true
	}
	if !hasResults(when, s) {
		return false
	}
	v, ds := when.Eval(s)
	holds, isKnown := Bool(v)
	return !ds.HasErrors() && isKnown && holds
}
