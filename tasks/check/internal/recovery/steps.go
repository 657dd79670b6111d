package recovery

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// Step is an action on some machines.
type Step struct {
	Action Action
	On     []*Machine // several only for Start, Restart and Readdress
	Reason string     // why the action helps, as a clause; different reasons of several machines are joined by "; "
	// Survivor is the machine whose data is kept by a Recover without a quorum, or if a Readdress with the Doubt Rival ends in
	// one; else nil.
	Survivor    *Machine
	Loss        sources.Loss // of the writes that the machines show
	Doubt       Doubt
	DoubtReason string      // why a person has to decide about the first machine, as a clause; "" if Doubt is Shown
	Refusal     world.Check // the safety rule that refuses it as the cluster is now; its ID is "" if none does
}

// IsAutomatic reports whether the program may take the step now.
func (s Step) IsAutomatic() bool { return s.Doubt == Shown && s.Refusal.ID == "" }

// ListSteps returns all that may help, those that lose least first. A step is automatic if it passes four tests:
//
//  1. It helps (choices.go). Otherwise it is not listed.
//  2. It leaves nothing for a person to decide (doubts.go).
//  3. No safety rule refuses it (safety.go, quorum.go).
//  4. It lowers the harm (effect.go). A step that fails only this test is not listed.
func (s State) ListSteps() (steps Steps) {
	v := s.view()
	for a := range Action(len(actions)) {
		for _, m := range s.Machines {
			if !v.choose(a, m).helps {
				continue
			}
			step := Step{Action: a, On: []*Machine{m}, Loss: v.countLoss(a, m), Refusal: v.findRefusal(a, m)}
			if a == Recover && !v.serves {
				step.Survivor = v.findSurvivor(m)
			}
			step.Doubt, step.DoubtReason = v.findDoubt(a, m)
			steps = v.addStep(steps, step)
		}
	}
	steps = slices.DeleteFunc(steps, func(step Step) bool { return step.IsAutomatic() && !s.isImprovedBy(step) })
	for i, step := range steps {
		steps[i].Reason = v.joinReasons(step)
	}
	return lists.FlatMap(steps, v.splitBySurvivor)
}

// splitBySurvivor returns a step for each database between which a person has to choose.
func (v view) splitBySurvivor(step Step) []Step {
	if step.Action != Readdress || step.Doubt != Rival {
		return []Step{step}
	}
	step.Survivor = v.survivor
	steps := []Step{step}
	for _, c := range v.databases.Conflicts {
		step.Survivor = c.With
		steps = append(steps, step)
	}
	return steps
}

func (v view) addStep(steps []Step, step Step) []Step {
	if i := slices.IndexFunc(steps, step.goesWith); i >= 0 {
		steps[i].On = append(steps[i].On, step.On...)
		return steps
	}
	firstSource := slices.IndexFunc(steps, func(s Step) bool { return s.Action >= Recover })
	if step.Action == Restore && step.On[0] == v.ranking.Best && firstSource >= 0 {
		return slices.Insert(steps, firstSource, step)
	}
	return append(steps, step)
}

// goesWith reports whether two steps are one run.
func (s Step) goesWith(other Step) bool {
	isAlike := s.Action == other.Action && s.Doubt == other.Doubt && s.Refusal == other.Refusal
	return isAlike && s.Action.takesSeveralHosts()
}

func (v view) joinReasons(step Step) string {
	var reasons []string
	for _, m := range step.On {
		reasons = lists.AppendNew(reasons, v.choose(step.Action, m).reason)
	}
	return strings.Join(reasons, "; ")
}

// Rejection is an action that was not chosen for a machine.
type Rejection struct {
	Action Action
	On     *Machine
	Reason string // a clause, such as "the data has writes that the cluster lacks"
}

// ListRejections returns why actions on these machines are not among steps, which is the result of ListSteps. It has
// the actions that an operator would think of first.
func (s State) ListRejections(steps Steps, machines ...*Machine) (rejections []Rejection) {
	v := s.view()
	for _, m := range machines {
		for _, a := range v.listObviousActions(m) {
			if len(steps.Select(m, a)) > 0 {
				continue
			}
			c := v.choose(a, m)
			if c.helps {
				c = no("the cluster would be no healthier afterwards")
			}
			rejections = append(rejections, Rejection{Action: a, On: m, Reason: c.reason})
		}
	}
	return rejections
}

func (v view) listObviousActions(m *Machine) []Action {
	switch {
	case m.Role == Backup:
		return []Action{Restore}
	case !m.hasMember():
		return []Action{Join}
	case v.serves:
		return []Action{Start, Replace}
	case m.V2 != NoV2Keys:
		return []Action{Start, Force, Recover}
	}
	return []Action{Start, Recover}
}
