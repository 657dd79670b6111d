package runs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
)

// An approved run makes no change that its plan does not have, however often it is resumed. Each
// change is compared with Env.Approved twice: in the plan of a resume, as far as it is known then,
// and immediately before it is made. Tasks of rescue are not compared, since they depend on how far
// the run has come. They are approved together with the playbook, and hooks with the inventory.

// refuseUnapproved returns an error if the change that the task is about to make is not in the
// approved plan. predicted is its results.
func (x *taskRun) refuseUnapproved(predicted cty.Value) error {
	if x.env.Approved == nil || x.aborting || x.inHook() {
		return nil
	}
	e := Entry{Address: x.address, Type: x.t.Type.Name, Host: x.host, Place: x.place, Adapts: x.t.Type.Adapts, Needed: true, Args: x.args, Results: predicted}
	x.mu.Lock()
	defer x.mu.Unlock()
	if why := x.env.Approved.whyUnapproved(&e, x.past, x.scrub); why != "" {
		return unapprovedError(x.env.Identity.ID, why)
	}
	return nil
}

// refuseUnapprovedRest returns an error if the plan of a resume has a change that the approved plan
// does not have.
func refuseUnapprovedRest(approved, rest *Plan, past *journalState, scrub *Scrubber) error {
	certain := true // after a task in doubt, the plan assumes that the later ones are needed
	for usual := range rest.usualEntries() {
		e := *usual
		certain = certain && !e.Open && !(e.Later && e.Needed) && e.Doubt == ""
		if !e.mayChange() || !e.Needed || e.Perhaps || e.Place != engine.InPhase || strings.HasSuffix(e.Address, "[*]") || IsHook(e.Address) {
			continue
		}
		e.Needed = certain
		scrub.AddValue(e.Args)
		if why := approved.whyUnapproved(&e, past, scrub); why != "" {
			return unapprovedError(rest.Identity.ID, e.Address+": "+why)
		}
	}
	return nil
}

func unapprovedError(run, why string) error {
	return errorf(ErrDrift, "%s. This change needs new approval, and was not made. Either undo what has changed since the plan was made, and resume; "+
		"or close the run with %s, and have a new plan approved", why, advice.Inline("abort", run))
}

// whyUnapproved returns in which point a change is another one than this plan has; "" if the plan
// has it, or leaves it open. now.Needed is false if it is not certain that there is a change.
func (p *Plan) whyUnapproved(now *Entry, past *journalState, scrub *Scrubber) string {
	if now.Needed && !p.ChangesSomething() {
		return "the plan with which the run began changes nothing"
	}
	if now.Place != engine.InPhase || p.leavesOpen(now.Address) {
		return ""
	}
	needed := now.Needed && !now.Adapts && !past.mayHaveUndone(now.Address, now.Host)
	at := slices.IndexFunc(p.Entries, func(e Entry) bool { return e.Address == now.Address })
	if at < 0 || p.Entries[at].Skipped {
		if needed {
			return "the approved plan does not run this task"
		}
		return ""
	}
	then := &p.Entries[at]
	if then.Host != "" && now.Host != "" && then.Host != now.Host {
		return fmt.Sprintf("the approved plan runs this task on %s, and not on %s", then.Host, now.Host)
	}
	args, approved := attributesOf(now.Args), attributesOf(then.Args)
	for _, name := range sortedNames(args) {
		was, isSet := approved[name]
		if !isSet { // a saved plan leaves out what is null
			was = cty.NullVal(cty.DynamicPseudoType)
		}
		if approved != nil && contradicts(was, args[name]) {
			return fmt.Sprintf("the approved plan has %s = %s, and now it is %s", name, scrub.format(was), scrub.format(args[name]))
		}
	}
	if needed && !then.Needed {
		return "the approved plan has nothing to change here"
	}
	// Other results may differ after an interruption. This one stands for content that no argument has.
	was, is := attributesOf(then.Results)["sha256"], attributesOf(now.Results)["sha256"]
	if then.Needed && isOtherContent(was, is) {
		return fmt.Sprintf("the approved plan has the content with sha256 = %s, and now it is %s", scrub.format(was), scrub.format(is))
	}
	return ""
}

// leavesOpen reports whether the plan cannot know the task: it belongs to a loop whose rounds are not
// known, or to a playbook that a task of rescue or always calls.
func (p *Plan) leavesOpen(address string) bool {
	return slices.ContainsFunc(p.Entries, func(e Entry) bool {
		if loop, open := strings.CutSuffix(e.Address, "[*]"); open {
			return strings.HasPrefix(address, loop+"[")
		}
		return e.Role == engine.Calls && e.Place != engine.InPhase && strings.HasPrefix(address, e.Address+"/")
	})
}

// mayHaveUndone reports whether a task may have something to do that its plan could not show: it was
// run before and its effect is lost, or the run's own rescue has changed its host.
func (f *journalState) mayHaveUndone(address, host string) bool {
	return f.gone[address] || f.isDone(address) || slices.ContainsFunc(f.history, func(a attempt) bool {
		return a.done != nil && a.done.Changed && a.done.Place == engine.InRescue && (a.done.Host == host || a.done.Host == "" || host == "")
	})
}

// attributesOf returns the attributes of arguments or results; nil if they are not known.
func attributesOf(v cty.Value) map[string]cty.Value {
	if v == cty.NilVal || v.IsMarked() || !v.IsKnown() || v.IsNull() || !v.Type().IsObjectType() {
		return nil
	}
	attrs := map[string]cty.Value{}
	for name := range v.Type().AttributeTypes() {
		attrs[name] = v.GetAttr(name)
	}
	return attrs
}

// contradicts reports whether a value is certainly another one than was approved. A saved plan has no
// sensitive values.
func contradicts(approved, now cty.Value) bool {
	return !approved.ContainsMarked() && !now.ContainsMarked() && now.IsWhollyKnown() && !MatchesPlan(approved, now)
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
