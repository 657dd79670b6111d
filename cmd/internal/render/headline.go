package render

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Fact is a label with one or more lines about it.
type Fact struct {
	Label string
	Texts []string
}

// Headline returns the facts of a plan's summary, to be understood in a few seconds: what happens to which
// member, how many failures the cluster tolerates meanwhile, and what remains if the run
// fails. It is empty for a plan that changes nothing, or that would not run to its end.
func Headline(plan *runs.Plan) []Fact { return describePlan(plan, false) }

// describePlan is Headline, perhaps in fewer lines.
func describePlan(plan *runs.Plan, isBrief bool) []Fact {
	if len(plan.Failed) > 0 {
		return nil
	}
	var does Deeds
	var others otherChanges
	changes, builtIn := 0, false
	for i := range plan.Entries {
		e := &plan.Entries[i]
		if e.Place == engine.InRescue {
			continue
		}
		if e.Own && willRun(e) {
			does.Add(ownAction(plan, e), true)
		}
		if !willChange(e) && !isOutlinedCall(*e) {
			continue
		}
		changes++
		if e.Own && !isOutlinedCall(*e) {
			continue
		}
		for _, a := range listActions(e) {
			does.Add(a, false)
			builtIn = true
		}
		others.add(e)
	}
	will := does.Describe()
	if isBrief {
		will = does.describeBriefly(plan)
	}
	switch words := others.list(builtIn); {
	case len(words) == 0:
	case len(will) > 0:
		will = append(will, "also "+strings.Join(words, ", "))
	default:
		will = others.locate()
	}
	switch {
	case changes == 0 && !plan.ChangesSomething() && slices.ContainsFunc(plan.Entries, func(e runs.Entry) bool { return isChange(&e) }):
		return []Fact{{"Will", []string{"make no changes"}}}
	case changes == 0 && !slices.ContainsFunc(plan.Entries, isUnjudged):
		return nil
	}
	facts := []Fact{{"Will", will}}
	if text := plan.Headline.Loses; text != "" {
		facts = append(facts, Fact{"Loses", []string{text}})
	}
	if text := describeTolerance(plan); text != "" {
		facts = append(facts, Fact{"Tolerates", []string{text}})
	}
	if texts := whatRemains(plan.Entries); len(texts) > 0 {
		facts = append(facts, Fact{"If it fails", texts})
	}
	if text := plan.Headline.WayBack; text != "" {
		facts = append(facts, Fact{"Way back", []string{text}})
	}
	return facts
}

// willChange reports whether a task of the plan changes something when it runs.
func willChange(e *runs.Entry) bool {
	return isChange(e) && e.Needed && !e.Skipped && !e.Recorded
}

// step is the number of failures that the cluster tolerates from a task on.
type step struct {
	budget    world.Budget
	isDown    bool // a task has stopped a member
	mayRepeat bool // it stands for any number of such steps
	isPerhaps bool // only the run knows whether the task changes anything
}

// isPerhapsChange reports whether only the run knows if a planned change is made.
func isPerhapsChange(e *runs.Entry) bool {
	results := e.Results
	hasChanged := results != cty.NilVal && !results.IsNull() && results.Type().IsObjectType() && results.Type().HasAttribute("changed")
	return e.Perhaps || (hasChanged && !results.GetAttr("changed").IsKnown())
}

// lowestTolerance returns the lowest number of failures that the cluster tolerates during the
// run, and when it holds.
func lowestTolerance(plan *runs.Plan) string {
	if plan.Before == (world.Budget{}) {
		return ""
	}
	steps := []step{{budget: plan.Before}}
	for i := range plan.Entries {
		e := &plan.Entries[i]
		if hasUnknownTolerance(*e) && steps[len(steps)-1].budget.Known {
			return describeUnknownTolerance(steps, e)
		}
		if o := e.Outline; o != nil && o.Lowest != nil && o.After != nil {
			isDown := o.Lowest.Healthy < o.Lowest.Voters
			steps = append(steps, step{budget: *o.Lowest, isDown: isDown, mayRepeat: true}, step{budget: *o.After})
			continue
		}
		if !willChange(e) || e.Place == engine.InRescue {
			continue
		}
		during := e.During
		if during != nil {
			steps = append(steps, step{budget: *during, isDown: true, isPerhaps: isPerhapsChange(e)})
		}
		switch {
		case e.After != nil:
			steps = append(steps, step{budget: *e.After})
		case during != nil: // a restart: the member is back
			steps = append(steps, step{budget: steps[len(steps)-2].budget})
		}
	}
	last := steps[len(steps)-1].budget
	switch {
	case !last.Known && createsCluster(plan):
		return "unknown until the new cluster has formed"
	case !last.Known:
		return "unknown: the cluster does not answer"
	case !plan.Before.Known && createsCluster(plan):
		return describeFailures(last.Tolerance()) + " at the end"
	case !plan.Before.Known:
		return describeFailures(last.Tolerance()) + " at the end; unknown until then, since the cluster does not answer"
	}
	return describeSteps(steps)
}

func createsCluster(plan *runs.Plan) bool {
	return slices.ContainsFunc(plan.Entries, func(e runs.Entry) bool { return e.Deed().Edit.Bootstraps })
}

// describeSteps returns the lowest tolerance of the steps, and when it holds.
func describeSteps(steps []step) string {
	lowest, first, last, dips := 0, -1, -1, 0
	for i, s := range steps {
		switch t := s.budget.Tolerance(); {
		case first < 0 || t < lowest:
			lowest, first, last, dips = t, i, i, 1
		case t == lowest:
			if last < i-1 {
				dips++
			}
			last = i
		}
	}
	for last+1 < len(steps) && steps[last+1].budget.LacksQuorum() { // fewer missing votes do not end an outage
		last++
	}
	text := describeFailures(lowest)
	end := steps[len(steps)-1].budget.Tolerance()
	recovers := first > 0 && end > lowest && steps[first].isDown
	switch {
	case recovers && slices.ContainsFunc(steps, func(s step) bool { return s.mayRepeat }):
		return fmt.Sprintf("%s at worst, while a member is down; %s at the end", text, describeFailures(end))
	case recovers && dips > 1:
		limit := ""
		if slices.ContainsFunc(steps, func(s step) bool { return s.isPerhaps }) {
			limit = "up to "
		}
		return fmt.Sprintf("%s while a member is down (%s%d times), else %s", text, limit, dips, describeFailures(end))
	case first == 0 && last == len(steps)-1:
		return text + " throughout"
	case last == len(steps)-1:
		return fmt.Sprintf("%s at the end, when %s", text, describeServing(steps[last].budget))
	case first == 0:
		return fmt.Sprintf("%s until %s, %s at the end", text, describeServing(steps[last+1].budget), describeFailures(end))
	}
	return fmt.Sprintf("%s while %s, %s at the end", text, describeServing(steps[first].budget), describeFailures(end))
}

func describeServing(b world.Budget) string {
	if b.Healthy == 1 {
		return fmt.Sprintf("1 of %s serves", prose.Count(b.Voters, "member"))
	}
	return fmt.Sprintf("%d of %s serve", b.Healthy, prose.Count(b.Voters, "member"))
}

// describeFailures returns a number of tolerated failures in words.
func describeFailures(n int) string {
	switch {
	case n < 0:
		return "nothing (quorum lost)"
	case n == 0:
		return "no failure"
	}
	return prose.Count(n, "failure")
}

// whatRemains says for each phase what happens to its changes if it fails. The phases of a
// playbook that is called for several hosts share a line.
func whatRemains(entries []runs.Entry) []string {
	type answer struct {
		phase  string
		undo   engine.Actions
		others otherChanges
		rounds int
	}
	var answers []*answer
	stays := false
	isOwnChange := func(e *runs.Entry) bool { return willChange(e) && !runs.IsHook(e.Address) }
	for i := range entries {
		if entries[i].Kind != runs.PhaseEntry {
			continue
		}
		tasks := entries[i+1:]
		if end := slices.IndexFunc(tasks, func(e runs.Entry) bool { return e.Kind == runs.PhaseEntry }); end >= 0 {
			tasks = tasks[:end]
		}
		changes := slices.ContainsFunc(tasks, func(e runs.Entry) bool { return isOwnChange(&e) && e.Place == engine.InPhase })
		if !changes {
			continue
		}
		rescue := lists.Filter(tasks, func(e runs.Entry) bool { return isOwnChange(&e) && e.Place == engine.InRescue })
		if len(rescue) == 0 {
			stays = true
			continue
		}
		name := entries[i].Name
		at := slices.IndexFunc(answers, func(a *answer) bool { return a.phase == name })
		if at < 0 {
			answers, at = append(answers, &answer{phase: name}), len(answers)
		}
		answers[at].rounds++
		for i := range rescue {
			answers[at].undo.Add(rescue[i].Action)
			answers[at].others.add(&rescue[i])
		}
	}
	var lines []string
	for _, a := range answers {
		where, texts := "in phase "+a.phase, a.undo.Describe()
		if len(a.undo) > 0 && a.rounds > 1 { // it is undone for the one that failed
			where, texts = where+", on that host", describeOnOneHost(a.undo)
		}
		parts := []string{strings.Join(texts, ", "), strings.Join(a.others.list(len(a.undo) > 0), ", ")}
		lines = append(lines, where+": "+strings.Join(lists.Without(parts, ""), "; also "))
	}
	lines = append(lines, describeOutlinedFailure(entries)...)
	switch back := describeWayBack(entries); {
	case back != "":
		return append(lines, back, "otherwise: "+changesStay)
	case stays && len(lines) > 0:
		return append(lines, "elsewhere: "+changesStay)
	case stays:
		return []string{changesStay}
	}
	return lines
}

// changesStay is what holds after a failure in a phase whose rescue changes nothing.
const changesStay = "the changes stay, and the run can be resumed"

// describeOnOneHost lists actions without the hosts that they are done on.
func describeOnOneHost(actions engine.Actions) []string {
	texts := actions.Describe()
	for i, a := range actions {
		if do, ok := strings.CutSuffix(a.Do, " on"); ok {
			texts[i] = do
		} else if len(a.Whom) > 1 {
			texts[i] = a.Do
		}
	}
	return texts
}

// describeWayBack says from which phase on a failed run may take its way back; "" if it has none. In a plan, the
// way back is the only call in a rescue that has an action of its own.
func describeWayBack(entries []runs.Entry) string {
	phase := ""
	for _, e := range entries {
		if e.Kind == runs.PhaseEntry {
			phase = e.Name
		}
		isCallInRescue := e.Kind == runs.CallEntry && e.Place == engine.InRescue
		if isCallInRescue && e.Action.Do != "" {
			return "from phase " + phase + " on: perhaps " + e.Action.Do + " " + e.Action.Whom
		}
	}
	return ""
}
