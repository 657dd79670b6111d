package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
)

// RefuseUnapprovedRest returns an error if the plan of a resume has a change that the approved plan
// does not have.
func RefuseUnapprovedRest(approved, rest *Plan, past *history.State, format func(cty.Value) string) error {
	certain := true // after a task in doubt, the plan assumes that the later ones are needed
	for usual := range rest.usualEntries() {
		e := *usual
		certain = certain && !e.Open && !(e.Later && e.Needed) && e.Doubt == ""
		willChange := e.mayChange() && e.Needed && !e.Perhaps
		isPhaseTask := e.Place == engine.InPhase && !evaluate.IsHook(e.Address)
		hasUnknownRounds := strings.HasSuffix(e.Address, "[*]")
		if !willChange || !isPhaseTask || hasUnknownRounds {
			continue
		}
		e.Needed = certain
		if e.Role == engine.Calls {
			e.Args = cty.NilVal // they may have other timeouts; the called tasks are compared themselves
		}
		if why := WhyUnapproved(approved, &e, past, format); why != "" {
			return UnapprovedError(rest.Identity.ID, e.Address+": "+why)
		}
	}
	return nil
}

// UnapprovedError is the error of a run whose next change is not approved.
func UnapprovedError(run, why string) error {
	return outcome.Errorf(outcome.ErrDrift, "%s. This change needs new approval, and was not made. Either undo what has changed since the plan was made, and resume; "+
		"or close the run with %s, and have a new plan approved", why, advice.Inline("abort", run))
}

// WhyUnapproved returns in which point a change is another one than this plan has; "" if the plan
// has it, or leaves it open. now.Needed is false if it is not certain that there is a change.
func WhyUnapproved(p *Plan, now *Entry, past *history.State, format func(cty.Value) string) string {
	if now.Needed && !p.ChangesSomething() {
		return "the plan with which the run started changes nothing"
	}
	if now.Place != engine.InPhase {
		return ""
	}
	needed := now.Needed && !now.Adapts && !past.MayHaveUndone(now.Address, now.Host)
	if o := p.findOutline(now.Address); o != nil && needed {
		if why := o.whyNotCovered(now, format); why != "" {
			return why
		}
	}
	if p.leavesOpen(now.Address) {
		return ""
	}
	at := slices.IndexFunc(p.Entries, func(e Entry) bool { return e.Address == now.Address })
	if at < 0 || p.Entries[at].Skipped {
		if needed {
			return notPlanned
		}
		return ""
	}
	then := &p.Entries[at]
	if why := whyOtherChange(then, now, format); why != "" {
		return why
	}
	if needed && !then.Needed {
		return "the approved plan has nothing to change here"
	}
	// Other results may differ after an interruption. This one stands for content that no argument has.
	was, is := attributesOf(then.Results)["sha256"], attributesOf(now.Results)["sha256"]
	if then.Needed && isOtherContent(was, is) {
		return fmt.Sprintf("the approved plan has the content with sha256 = %s, and now it is %s", format(was), format(is))
	}
	return ""
}

const notPlanned = "the approved plan does not run this task"

// whyOtherChange returns in which point the host or the arguments differ from the approved ones; "" if in none.
func whyOtherChange(then, now *Entry, format func(cty.Value) string) string {
	if then.Host != "" && now.Host != "" && then.Host != now.Host {
		return fmt.Sprintf("the approved plan runs this task on %s, and not on %s", then.Host, now.Host)
	}
	args, approved := attributesOf(now.Args), attributesOf(then.Args)
	for _, name := range slices.Sorted(maps.Keys(args)) {
		was, isSet := approved[name]
		if !isSet { // a saved plan leaves out what is null
			was = cty.NullVal(cty.DynamicPseudoType)
		}
		if approved != nil && contradicts(was, args[name]) {
			return fmt.Sprintf("the approved plan has %s = %s, and now it is %s", name, format(was), format(args[name]))
		}
	}
	return ""
}

// whyNotCovered returns why the outline does not have a change; "" if it has.
func (o *Outline) whyNotCovered(now *Entry, format func(cty.Value) string) string {
	address := evaluate.WithoutKeys(now.Address)
	if evaluate.BelongsTo(address, o.OpenCalls) {
		return ""
	}
	reason := notPlanned
	for i := range o.Changes {
		then := &o.Changes[i]
		if then.Address != address {
			continue
		}
		why := whyOtherChange(then, now, format)
		if why == "" {
			return ""
		}
		if reason == notPlanned || then.Host == now.Host {
			reason = why
		}
	}
	return reason
}

// leavesOpen reports whether the plan has no entry for the task: it belongs to a loop whose rounds are not
// known, or to a playbook that a task of rescue or always calls.
func (p *Plan) leavesOpen(address string) bool {
	return slices.ContainsFunc(p.Entries, func(e Entry) bool {
		if loop, open := strings.CutSuffix(e.Address, "[*]"); open {
			return strings.HasPrefix(address, loop+"[")
		}
		return e.Role == engine.Calls && e.Place != engine.InPhase && strings.HasPrefix(address, e.Address+"/")
	})
}

// attributesOf returns the attributes of arguments or results; nil if they are not known.
func attributesOf(v cty.Value) map[string]cty.Value {
	if v == cty.NilVal || v.IsMarked() || !v.IsKnown() || v.IsNull() || !v.Type().IsObjectType() {
		return nil
	}
	return evaluate.Attributes(v)
}

// contradicts reports whether a value is certainly another one than was approved. A saved plan has no
// sensitive values.
func contradicts(approved, now cty.Value) bool {
	return !approved.ContainsMarked() && !now.ContainsMarked() && now.IsWhollyKnown() && !evaluate.MatchesPlan(approved, now)
}

// isOtherContent compares two checksums, or two maps of them in the files that both have.
func isOtherContent(approved, now cty.Value) bool {
	for _, v := range []cty.Value{approved, now} {
		if v == cty.NilVal || v.ContainsMarked() || !v.IsWhollyKnown() || v.IsNull() {
			return false
		}
	}
	if !approved.Type().IsMapType() || !now.Type().IsMapType() {
		return contradicts(approved, now)
	}
	sums := approved.AsValueMap()
	for file, sum := range now.AsValueMap() {
		if was, has := sums[file]; has && contradicts(was, sum) {
			return true
		}
	}
	return false
}
