package runs

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

const (
	testedDecision  engine.Decision[string]  = "tested"
	testedTransient engine.Transient[string] = "tested_transient"
)

// decider is a task whose plan and run each decide what they are told, and whose Apply fails while isBroken is set.
type decider struct {
	inPlan, inRun string // "" decides nothing
	isBroken      bool
	destroys      bool // so that a run without a plan makes one before the task

	seenByPlan, seenByRun string
}

func describeDecisions(l engine.Look) string {
	decided, isDecided := testedDecision.Get(l, "a")
	_, hasTransient := testedTransient.Get(l, "a")
	if !isDecided {
		decided = "missing"
	}
	return fmt.Sprintf("%s, transient: %t", decided, hasTransient)
}

func (b *bench) deciding(d *decider) *engine.Program {
	ty := b.site.addType(func(s *engine.Spec[addArgs, addState, addResults]) {
		if d.destroys {
			s.Effect = engine.Destroy
		}
		s.Precheck = func(_ context.Context, l engine.Look, _ addArgs, _ *world.World) error {
			d.seenByPlan = describeDecisions(l)
			if d.inPlan != "" {
				testedDecision.Set(l, "a", d.inPlan)
				l.Warn("Decided: "+d.inPlan, "")
			}
			testedTransient.Set(l, "a", "only in the plan")
			return nil
		}
		apply := s.Apply
		s.Apply = func(ctx context.Context, h engine.Hands, a addArgs, st addState) (addResults, error) {
			d.seenByRun = describeDecisions(h.Look)
			if d.inRun != "" {
				testedDecision.Set(h.Look, "a", d.inRun)
			}
			if d.isBroken {
				return addResults{}, engine.Definite(os.ErrInvalid)
			}
			return apply(ctx, h, a, st)
		}
	})
	return b.program(&engine.Phase{Tasks: []*engine.Task{task(ty, "one", map[string]engine.Expr{"key": str("one"), "value": str("v")})}})
}

func wantDecision(t *testing.T, who, got, want string) {
	t.Helper()
	if want += ", transient: false"; got != want {
		t.Errorf("%s: got %q, want %q", who, got, want)
	}
}

func TestDecisionsOutlastTheirProcess(t *testing.T) {
	b, d := newBench(t), &decider{inPlan: "planned", isBroken: true}
	p := b.deciding(d)
	wantCode(t, b.run(p), ExitFailed)
	wantDecision(t, "the run", d.seenByRun, "planned")

	d.inRun, d.seenByRun = "revised", ""
	wantCode(t, b.resume(p), ExitFailed)
	wantDecision(t, "a resume without a plan", d.seenByRun, "planned")

	d.inPlan, d.inRun = "planned again", ""
	rest, err := PlanResume(t.Context(), p, b.env, b.record(), false)
	if err != nil {
		t.Fatal(err)
	}
	wantDecision(t, "the plan of a resume", d.seenByPlan, "revised")
	wantCode(t, Resume(t.Context(), p, b.env, b.record(), ResumeOptions{StateDir: b.state, Plan: rest}), ExitFailed)
	wantDecision(t, "a resume with that plan", d.seenByRun, "planned again")

	d.isBroken, d.seenByRun = false, ""
	wantCode(t, b.resume(p), ExitOK)
	wantDecision(t, "the last resume", d.seenByRun, "planned again")
}

func TestDecisionsBelongToOnePlan(t *testing.T) {
	b, d := newBench(t), &decider{inPlan: "planned"}
	b.env.Kept = &engine.Kept{}
	p := b.deciding(d)
	for range 2 {
		if _, err := MakePlan(t.Context(), p, b.env); err != nil {
			t.Fatal(err)
		}
		wantDecision(t, "a new plan", d.seenByPlan, "missing")
	}
	wantCode(t, Run(t.Context(), p, b.env, nil, RunOptions{StateDir: b.state}), ExitOK)
	wantDecision(t, "a run without a plan", d.seenByRun, "missing")
}

func TestPlanWithinARunAnnouncesItsDecisions(t *testing.T) {
	b, d := newBench(t), &decider{inPlan: "planned", isBroken: true, destroys: true}
	p := b.deciding(d)
	wantCode(t, b.run(p), ExitFailed)
	d.inPlan, d.isBroken, b.events = "planned ahead", false, nil
	wantCode(t, b.resume(p), ExitOK)
	wantDecision(t, "a resume that plans its rest", d.seenByRun, "planned ahead")
	if !slices.ContainsFunc(b.events, func(e Event) bool { return e.Message == "Decided: planned ahead" }) {
		t.Error("the operator has not seen the warning of that plan")
	}
}

func TestRecordedDecisionsHaveNoSecret(t *testing.T) {
	const password = "Xk3-9fQ2-vLp7-Zr41"
	b, d := newBench(t), &decider{inRun: "the key " + password}
	scrub := &Scrubber{}
	scrub.Add(password)
	wantCode(t, Run(t.Context(), b.deciding(d), b.env, nil, RunOptions{StateDir: b.state, Scrub: scrub}), ExitOK)
	lines, err := os.ReadFile(filepath.Join(b.record().Dir, "journal"))
	if text := string(lines); err != nil || !strings.Contains(text, `"tested/a":"the key `) || strings.Contains(text, password) {
		t.Errorf("got %v, want the decision without the password in\n%s", err, lines)
	}
}
