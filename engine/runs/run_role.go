package runs

import (
	"context"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
)

func (x *taskRun) runByRole(ctx context.Context) (cty.Value, error) {
	switch x.t.Type.Role {
	case engine.Assert:
		return x.runAssert()
	case engine.Confirm:
		return x.runConfirm(ctx)
	case engine.Calls:
		return x.runCall(ctx)
	}
	return x.runAttempts(ctx)
}

func (x *taskRun) runAssert() (cty.Value, error) {
	x.emitStart(engine.Planned{})
	holds, known := evaluate.Bool(x.plain.GetAttr("condition"))
	if !known || !holds {
		return cty.NilVal, engine.Diagnostics{evaluate.AssertFinding(x.t, x.args, x.address, x.scope)}
	}
	return x.finishTask(cty.EmptyObjectVal, nil)
}

// runCall runs the called playbook. It shares the run, the journal and the model with this
// one, but no names.
func (x *taskRun) runCall(ctx context.Context) (cty.Value, error) {
	x.emitStart(engine.Planned{Summary: x.t.Call.Source})
	w, err := x.enterCall()
	if err != nil {
		return cty.NilVal, err
	}
	if x.edits.Playbook {
		if err := x.checkDoneTasks(w.program, w.prefix); err != nil {
			return cty.NilVal, engine.Tag(err, errOtherPlaybook)
		}
	}
	s := evaluate.NewScope(x.env.Identity)
	if err := w.runPhases(ctx, s); err != nil {
		return cty.NilVal, err
	}
	results, err := w.evalCallResults(s)
	if err != nil {
		return cty.NilVal, err
	}
	return x.finishTask(results, nil)
}

// enterCall returns the walk through the playbook that the task calls.
func (x *taskRun) enterCall() (*runWalk, error) {
	program, ds := evaluate.BindCall(x.t, x.args, x.scope)
	if ds.HasErrors() {
		return nil, ds
	}
	for _, in := range program.Inputs {
		x.scrub.AddValue(in.Value)
	}
	return &runWalk{runner: x.runner, program: program, prefix: x.address + "/", back: x.back, caller: x.position().Call(x.t, x.place)}, nil
}

// evalCallResults returns the outputs of a called playbook as the results of its call.
func (w *runWalk) evalCallResults(s *engine.Scope) (cty.Value, error) {
	outs, err := w.evalOutputs(s)
	return planner.OutputsValue(outs), err
}
