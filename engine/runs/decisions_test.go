package runs

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// These tests hold the decisions of package next against both the plan and the run of a resume or an abort.

// story is a bench whose changes are named like their keys.
type story struct {
	*bench
	p      *engine.Program
	broken []string // keys whose changes fail
	tried  []string // keys, in order
	stopAt string   // the key after whose change the operator presses Ctrl-C
	stop   chan struct{}
	leader string // what the task leader reads
}

func newStory(t *testing.T) *story {
	s := &story{bench: newBench(t), leader: "a"}
	s.site.before = func(key string) error {
		s.tried = append(s.tried, key)
		if key == s.stopAt {
			close(s.stop)
		}
		if slices.Contains(s.broken, key) {
			return engine.Definite(errors.New("no room"))
		}
		return nil
	}
	return s
}

func (s *story) tasks(keys string) []*engine.Task {
	return lists.Map(strings.Fields(keys), func(key string) *engine.Task { return s.add(key, key) })
}

func (s *story) phase(name, tasks, rescue, always string) *engine.Phase {
	return &engine.Phase{Name: name, Tasks: s.tasks(tasks), Rescue: s.tasks(rescue), Always: s.tasks(always)}
}

// withWayBack gives a phase a way back whose first phase has no rescue, so that it commits.
func (s *story) withWayBack(ph *engine.Phase) *engine.Phase {
	back := task(callType, "back", map[string]engine.Expr{"source": str("back.hcl"), "way_back": str("go back")})
	back.Call = &engine.Call{Source: "back.hcl", Bind: func(cty.Value, *engine.Scope) (*engine.Program, engine.Diagnostics) {
		return s.program(s.phase("back", "halt old", "", "")), nil
	}}
	ph.Rescue = append(ph.Rescue, back)
	return ph
}

type nameResults struct {
	Name string `play:"name"`
}

// readLeader returns a reading, and a change whose key is "drain-" and its result.
func (s *story) readLeader() (reading, drain *engine.Task) {
	ty := engine.Define(engine.Spec[struct{}, string, nameResults]{
		Name: "leader", Doc: "Reads.", Effect: engine.Read, Where: engine.Controller, Volatile: true,
		Observe: func(context.Context, engine.Look, struct{}) (string, error) { return s.leader, nil },
		Plan: func(engine.Planning, struct{}, string) (engine.Planned, nameResults) {
			return engine.Planned{}, nameResults{}
		},
		Report: func(_ struct{}, name string) nameResults { return nameResults{name} },
	})
	return task(ty, "leader", nil), s.changeLeader("drain")
}

func (s *story) changeLeader(name string) *engine.Task {
	key := ofLeader(func(leader string) cty.Value { return cty.StringVal(name + "-" + leader) })
	return task(s.site.addType(nil), name, map[string]engine.Expr{"key": key, "value": str("v")})
}

func ofLeader(f func(name string) cty.Value) engine.Expr {
	return expr{tasks: []string{"leader"}, f: func(s *engine.Scope) cty.Value { return f(s.Tasks["leader"].GetAttr("name").AsString()) }}
}

// play runs one process, in which the changes with these keys fail. A key that ends with ^C is followed by Ctrl-C instead.
func (s *story) play(operation, faults string) Outcome {
	s.tried, s.broken, s.stopAt, s.stop = nil, nil, "", make(chan struct{})
	for fault := range strings.FieldsSeq(faults) {
		if key, stops := strings.CutSuffix(fault, "^C"); stops {
			s.stopAt = key
		} else {
			s.broken = append(s.broken, fault)
		}
	}
	ctx, options := s.t.Context(), ResumeOptions{StateDir: s.state, Stop: s.stop}
	switch operation {
	case "resume":
		return Resume(ctx, s.p, s.env, s.record(), options)
	case "abort":
		return Abort(ctx, s.p, s.env, s.record(), options)
	}
	return Run(ctx, s.p, s.env, nil, RunOptions{StateDir: s.state, Stop: s.stop})
}

// planChanges returns the keys of the changes that the plan names as certain.
func (s *story) planChanges(operation string) string {
	makePlan := map[string]func() (*Plan, error){
		"resume": func() (*Plan, error) { return PlanResume(s.t.Context(), s.p, s.env, s.record(), false) },
		"abort":  func() (*Plan, error) { return PlanAbort(s.t.Context(), s.p, s.env, s.record(), false) },
	}
	plan, err := makePlan[operation]()
	if err != nil {
		return ""
	}
	certain := lists.Filter(plan.Entries, func(e Entry) bool { return e.Kind == TaskEntry && e.Needed && !e.Perhaps && e.Doubt == "" })
	return strings.Join(lists.Map(certain, func(e Entry) string { return e.Args.GetAttr("key").AsString() }), " ")
}

func TestPlanAndRunDecideAlike(t *testing.T) {
	plain := func(s *story) []*engine.Phase {
		return []*engine.Phase{s.phase("first", "a", "", ""), s.phase("second", "b c", "undo", "tidy"), s.phase("third", "d e", "", "")}
	}
	withWayBack := func(s *story) []*engine.Phase {
		phases := plain(s)
		s.withWayBack(phases[1])
		return phases
	}
	skippedWayBack := func(s *story) []*engine.Phase {
		phases := withWayBack(s)
		phases[1].When = lit(cty.False)
		return phases
	}
	emptyLoop := func(s *story) []*engine.Phase {
		phases := plain(s)
		phases[0].Tasks[0].OnEach = lit(cty.ListValEmpty(cty.Object(map[string]cty.Type{"name": cty.String})))
		return phases
	}
	lostAnswer := func(s *story) []*engine.Phase {
		s.site.after = func(string) error { return conn.ErrOutcomeUnknown }
		return []*engine.Phase{{Tasks: []*engine.Task{s.lostCommand()}, Always: s.tasks("tidy")}}
	}
	chooseByArgument := func(s *story) []*engine.Phase {
		reading, drain := s.readLeader()
		return []*engine.Phase{{Tasks: []*engine.Task{reading, drain, s.changeLeader("enable")}}}
	}
	chooseByCondition := func(s *story) []*engine.Phase {
		reading, drain := s.readLeader()
		enable := s.add("enable", "enable-b")
		enable.When = ofLeader(func(leader string) cty.Value { return cty.BoolVal(leader == "b") })
		return []*engine.Phase{{Tasks: []*engine.Task{reading, drain, enable}}}
	}
	waitForChange := func(s *story) []*engine.Phase {
		phases := chooseByCondition(s)
		phases[0].Tasks[1] = s.add("drain", "drain-a")
		return phases
	}
	cleanUpByCondition := func(s *story) []*engine.Phase {
		reading, drain := s.readLeader()
		enable := s.add("enable", "enable-a")
		enable.When = ofLeader(func(leader string) cty.Value { return cty.BoolVal(leader == "a") })
		return []*engine.Phase{{Tasks: []*engine.Task{reading}}, {Name: "work", Tasks: []*engine.Task{drain}, Always: []*engine.Task{enable}}}
	}
	rescuedByCondition := func(s *story) []*engine.Phase {
		reading, drain := s.readLeader()
		work := s.phase("work", "c", "undo", "")
		work.Tasks = slices.Insert(work.Tasks, 0, drain)
		work.When = ofLeader(func(leader string) cty.Value { return cty.BoolVal(leader == "a") })
		return []*engine.Phase{{Tasks: []*engine.Task{reading}}, work, s.phase("last", "d", "", "")}
	}
	takeOver := func(s *story) { history.RememberTakeover(s.record().Dir, &Takeover{RunID: "20261122T095600Z-0002"}) }
	elect := func(s *story) { s.leader = "b" }
	const asks = "a question" // the operation is not tried
	for name, c := range map[string]struct {
		phases        func(*story) []*engine.Phase
		faults        []string     // of the run, and of each resume before the last process
		meanwhile     func(*story) // before the last process; may be nil
		resume, abort string       // the changes of the last process
	}{
		"a phase without cleanup":       {plain, []string{"e"}, nil, "e", ""},
		"a rescued phase":               {plain, []string{"c"}, nil, "b c tidy d e", ""},
		"a failed rescue":               {plain, []string{"c undo"}, nil, "undo b c tidy d e", "undo"},
		"a rescue that fails again":     {plain, []string{"b undo", "undo b"}, nil, "undo b c tidy d e", "undo"},
		"a failed always":               {plain, []string{"tidy"}, nil, "tidy d e", "undo tidy"},
		"before the way back":           {withWayBack, []string{"a"}, nil, "a b c tidy d e", ""},
		"Ctrl-C behind a way back":      {withWayBack, []string{"d^C"}, nil, "e", "halt old"},
		"Ctrl-C and a failed rescue":    {withWayBack, []string{"b^C undo"}, nil, "undo b c tidy d e", "undo halt old"},
		"a finished way back":           {withWayBack, []string{"e"}, nil, "", ""},
		"an unfinished way back":        {withWayBack, []string{"e old"}, nil, "old", "old"},
		"a skipped way back":            {skippedWayBack, []string{"d^C"}, nil, "e", ""},
		"a run that was taken over":     {plain, []string{"c undo"}, takeOver, "", ""},
		"an empty loop":                 {emptyLoop, []string{"c undo"}, nil, "undo b c tidy d e", "undo"},
		"a command that may be running": {lostAnswer, []string{""}, nil, asks, ""},
		"an argument has chosen":        {chooseByArgument, []string{"drain-a^C"}, elect, "enable-a", ""},
		"a condition may choose":        {chooseByCondition, []string{"drain-a^C"}, elect, "", ""},
		"a cleanup keeps its host":      {cleanUpByCondition, []string{"enable-a"}, elect, "enable-a", "enable-a"},
		"a rescued phase chooses anew":  {rescuedByCondition, []string{"c"}, elect, "d", ""},
		"a condition sees the present":  {waitForChange, []string{"drain-a^C"}, elect, "enable-b", ""},
	} {
		for operation, changes := range map[string]string{"resume": c.resume, "abort": c.abort} {
			if changes == asks {
				continue
			}
			t.Run(name+"/"+operation, func(t *testing.T) {
				s := newStory(t)
				s.p = s.program(c.phases(s)...)
				s.play("run", c.faults[0])
				for _, faults := range c.faults[1:] {
					s.play("resume", faults)
				}
				if c.meanwhile != nil {
					c.meanwhile(s)
				}
				want(t, "the plan", s.planChanges(operation), changes)
				s.play(operation, "")
				want(t, "the run", strings.Join(s.tried, " "), changes)
			})
		}
	}
}

func TestMissingAnswerCausesNoRollback(t *testing.T) {
	s := newStory(t)
	s.site.after = func(string) error { return conn.ErrOutcomeUnknown }
	ph := s.withWayBack(&engine.Phase{Name: "only", Tasks: []*engine.Task{s.lostCommand()}})
	s.p = s.program(ph)
	wayBack := ph.Rescue[0]
	wayBack.When = lit(cty.False) // so that the command stays open, as after a kill
	s.play("run", "")
	wayBack.When, s.env.Ask = nil, nil
	wantCode(t, s.play("resume", ""), ExitUnknown)
	want(t, "the resume", strings.Join(s.tried, " "), "")
}

// newTwiceFailed returns a story whose rescue has a task that is needed only if b was made in that attempt.
func newTwiceFailed(t *testing.T) *story {
	s := newStory(t)
	ph := s.phase("only", "a b c", "undo", "")
	ph.Rescue[0].When = expr{tasks: []string{"b"}, f: func(scope *engine.Scope) cty.Value {
		return scope.Tasks["b"].GetAttr("status").Equals(cty.StringVal("ok"))
	}}
	s.p = s.program(ph)
	wantCode(t, s.play("run", "c undo"), ExitFailed)
	return s
}

func (s *story) hasWarned(text string) bool {
	return slices.ContainsFunc(s.events, func(e Event) bool { return len(e.Diagnostics) > 0 && strings.Contains(e.Diagnostics[0].Detail, text) })
}

// wantSkipped aborts the run, and expects that both the plan and the abort name a task as skipped.
func (s *story) wantSkipped(t *testing.T, task string) {
	t.Helper()
	plan, err := PlanAbort(s.t.Context(), s.p, s.env, s.record(), false)
	if err != nil || !slices.ContainsFunc(plan.Notes, func(d engine.Diagnostic) bool { return strings.Contains(d.Detail, task) }) {
		t.Errorf("got the error %v, want a plan that names %s", err, task)
	}
	o := s.play("abort", "")
	wantCode(t, o, ExitUnknown)
	if !errors.Is(o.Err, ErrCleanupSkipped) || !strings.Contains(o.Failure.Cause, task) {
		t.Errorf("got %v, want that the abort names %s", o.Err, task)
	}
}

func TestFailedCleanupOfLeftCallIsNamed(t *testing.T) {
	for name, addWayBack := range map[string]bool{"after a rescue": false, "after a way back": true} {
		t.Run(name, func(t *testing.T) {
			s := newStory(t)
			call := task(callType, "call", map[string]engine.Expr{"source": str("called.hcl")})
			call.Call = &engine.Call{Source: "called.hcl", Bind: func(cty.Value, *engine.Scope) (*engine.Program, engine.Diagnostics) {
				return s.program(s.phase("called", "a", "", "tidy")), nil
			}}
			ph := s.phase("only", "", "undo", "")
			ph.Tasks = []*engine.Task{call}
			if addWayBack {
				s.withWayBack(ph)
			}
			s.p = s.program(ph)
			o := s.play("run", "a tidy")
			want(t, "not retried", strings.Join(o.Failure.NotRetried, " "), "task.call/task.tidy")
			s.wantSkipped(t, "task.call/task.tidy")
		})
	}
}

func TestCleanupThatFailedTwiceStaysDue(t *testing.T) {
	t.Run("the next attempt fails earlier", func(t *testing.T) {
		s := newTwiceFailed(t)
		wantCode(t, s.play("resume", "undo a"), ExitFailed)
		s.wantSkipped(t, "task.undo")
	})
	t.Run("the next attempt succeeds", func(t *testing.T) {
		s := newTwiceFailed(t)
		wantCode(t, s.play("resume", "undo"), ExitOK)
		if !s.hasWarned("their phase has since begun again: task.undo.") {
			t.Error("the run has ended without a word about task.undo")
		}
	})
	t.Run("a later rescue is for another host", func(t *testing.T) {
		s := newStory(t)
		reading, drain := s.readLeader()
		work := &engine.Phase{Name: "work", Tasks: []*engine.Task{drain, s.add("c", "c")}, Rescue: []*engine.Task{s.changeLeader("enable")}}
		s.p = s.program(&engine.Phase{Tasks: []*engine.Task{reading}}, work)
		wantCode(t, s.play("run", "c enable-a"), ExitFailed)
		s.leader = "b"
		wantCode(t, s.play("resume", "enable-a c"), ExitFailed)
		want(t, "the resume", strings.Join(s.tried, " "), "enable-a drain-b c enable-b")
		s.wantSkipped(t, "task.enable")
	})
	t.Run("a later rescue does it", func(t *testing.T) {
		s := newTwiceFailed(t)
		wantCode(t, s.play("resume", "undo c"), ExitFailed)
		wantCode(t, s.play("resume", ""), ExitOK)
		if s.hasWarned("their phase has since begun again") {
			t.Error("got a warning about a cleanup that is done")
		}
	})
}
