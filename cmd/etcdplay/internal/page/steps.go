package page

import (
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// group is a phase, or a playbook that is called, with its steps in their order.
type group struct {
	Heading  string
	About    string
	Call     bool
	Items    []item
	state    string // of a phase: the last one that was recorded
	failures int    // how often that was "failed"
}

// item is one of its fields.
type item struct {
	Group *group
	Step  *step
}

// step is a task, as it was planned and with what is recorded of it.
type step struct {
	Index   int
	Address string
	Task    runs.RecordedTask // the last attempt; empty if there is none
	Plan    *planfile.Step    // nil if no plan was saved
	Tries   []runs.RecordedTask
	Open    bool // begun, and its end is not recorded
	in      *group
}

// tree puts steps into groups. Which phase and call a task is in is taken from the plan. Without one,
// and for tasks that the plan could not know, it is taken from the journal.
type tree struct {
	root   group
	steps  []*step
	byTask map[string]*step
	calls  map[string]*group // by the path of their tasks: `task.join["b"]/`
	phases map[string]*group // by path and name
	stages []runs.Stage
	last   *group // of the phase or step before; a hook belongs there

	hasOutlinedBudget bool // the planned budgets of the steps are incomplete
	hasOutlinedCall   bool // a call may make changes that are not among the steps
}

func newTree(plan *planfile.Plan, run *runs.Record) *tree {
	t := &tree{byTask: map[string]*step{}, calls: map[string]*group{}, phases: map[string]*group{}}
	t.calls[""], t.last = &t.root, &t.root
	if plan != nil {
		t.addPlan(plan.Steps)
	}
	if run == nil {
		return t
	}
	t.stages = run.Stages
	for _, task := range run.History {
		if engine.RoleOf(task.Type) == engine.Calls {
			if !runs.IsHook(task.Address) {
				t.callOf(task.Address + "/")
			}
			continue
		}
		s := t.stepOf(task)
		s.Tries, s.Task, t.last = append(s.Tries, task), task, s.in
	}
	if o := run.Open; o != nil && t.calls[o.Address+"/"] == nil {
		s := t.stepOf(runs.RecordedTask{Address: o.Address, At: o.At})
		s.Open, s.Task.Type, s.Task.Host = true, o.Type, o.Host
	}
	for _, st := range run.Stages {
		if g := t.phases[runs.CallPath(st.Key)+st.Name]; g != nil {
			g.state = st.State
			if st.State == "failed" {
				g.failures++
			}
		}
	}
	return t
}

func (t *tree) addPlan(steps []planfile.Step) {
	phases := map[string]*group{} // the last one, by path
	for i := range steps {
		s := &steps[i]
		if s.Outline != nil {
			t.hasOutlinedBudget = t.hasOutlinedBudget || s.Outline.Lowest != nil
			t.hasOutlinedCall = t.hasOutlinedCall || (s.Kind == runs.CallEntry && len(s.Outline.Changes) > 0)
		}
		path := runs.CallPath(s.Address)
		switch isHook := runs.IsHook(s.Address); {
		case isHook && s.Kind == runs.CallEntry: // its tasks follow
		case isHook:
			t.addStep(t.last, s.Address).Plan = s
		case s.Kind == runs.PhaseEntry:
			phases[path] = t.addPhase(path, s.Name, s.Summary)
			t.last = phases[path]
		default:
			into := phases[path]
			if into == nil {
				into = t.callOf(path)
			}
			if s.Kind == runs.CallEntry {
				t.addCall(into, s.Address, s.Name, s.Summary)
			} else {
				t.addStep(into, s.Address).Plan, t.last = s, into
			}
		}
	}
}

func (t *tree) addStep(into *group, address string) *step {
	s := &step{Index: len(t.steps) + 1, Address: address, in: into}
	t.steps = append(t.steps, s)
	t.byTask[address] = s
	into.Items = append(into.Items, item{Step: s})
	return s
}

func (t *tree) addPhase(path, name, about string) *group {
	g := &group{Heading: name, About: about}
	t.phases[path+name] = g
	into := t.callOf(path)
	into.Items = append(into.Items, item{Group: g})
	return g
}

func (t *tree) addCall(into *group, address, name, about string) *group {
	g := &group{Heading: name, About: about, Call: true}
	t.calls[address+"/"] = g
	into.Items = append(into.Items, item{Group: g})
	return g
}

// stepOf returns the step of a recorded task.
func (t *tree) stepOf(task runs.RecordedTask) *step {
	if s := t.byTask[task.Address]; s != nil {
		return s
	}
	if runs.IsHook(task.Address) {
		return t.addStep(t.last, task.Address)
	}
	path := runs.CallPath(task.Address)
	phase := task.Phase
	if phase == "" {
		phase = t.phaseAt(path, task.At)
	}
	return t.addStep(t.phaseOf(path, phase), task.Address)
}

func (t *tree) phaseOf(path, name string) *group {
	if g := t.phases[path+name]; g != nil {
		return g
	}
	return t.addPhase(path, name, "")
}

// callOf returns the group of the playbook that has tasks with the path.
func (t *tree) callOf(path string) *group {
	if g := t.calls[path]; g != nil {
		return g
	}
	address := strings.TrimSuffix(path, "/")
	above := runs.CallPath(address)
	first := time.Time{}
	if i := slices.IndexFunc(t.stages, func(st runs.Stage) bool { return strings.HasPrefix(st.Key, path) }); i >= 0 {
		first = t.stages[i].At
	}
	return t.addCall(t.phaseOf(above, t.phaseAt(above, first)), address, address[len(above):], "")
}

// phaseAt returns the name of the phase that a playbook was in at a time.
func (t *tree) phaseAt(path string, at time.Time) string {
	name := ""
	for _, st := range t.stages {
		if !at.IsZero() && st.At.After(at) {
			break
		}
		if runs.CallPath(st.Key) == path {
			name = st.Name
		}
	}
	return name
}

// host, and the next functions, return what is recorded of the step, or else what was planned.
func (s *step) host() string {
	if s.Task.Host == "" && s.Plan != nil {
		return s.Plan.Host
	}
	return s.Task.Host
}

func (s *step) taskType() string {
	if s.Task.Type == "" && s.Plan != nil {
		return s.Plan.Type
	}
	return s.Task.Type
}

func (s *step) role() engine.Role { return engine.RoleOf(s.taskType()) }

func (s *step) effect() engine.Effect {
	if s.Plan != nil {
		return s.Plan.Effect // a skipped task is recorded without its effect
	}
	return s.Task.Effect
}

func (s *step) place() engine.Place {
	if s.Plan != nil {
		return s.Plan.Place
	}
	return s.Task.Place
}

// took returns how long the step has taken, with all attempts.
func (s *step) took() time.Duration {
	var d time.Duration
	for _, t := range s.Tries {
		d += t.Elapsed
	}
	return d
}

// change returns the first attempt that ended well and changed something. After a failure of its
// phase a task runs again, and may find its change still there. Nil if there is none.
func (s *step) change() *runs.RecordedTask {
	return lists.Find(s.Tries, func(t runs.RecordedTask) bool { return t.Changed && t.Status == runs.OK })
}

// changes reports whether the step is there to change something.
func (s *step) changes() bool {
	e := s.effect()
	return e == engine.Change || e == engine.Destroy
}

// willRun reports whether it is planned that the step runs for certain, if no phase fails.
func (s *step) willRun() bool {
	return s.Plan != nil && !s.Plan.Skipped && !s.Plan.Perhaps && s.Plan.Place != engine.InRescue
}

// willChange reports whether the step changes something then.
func (s *step) willChange() bool { return s.willRun() && s.changes() && s.Plan.Needed }

// mayChange reports whether that depends on what the run finds.
func (s *step) mayChange() bool {
	p := s.Plan
	if p == nil || p.Skipped || p.Place == engine.InRescue {
		return false
	}
	return p.Perhaps && p.Needed && s.changes()
}
