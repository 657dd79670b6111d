package check

import (
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// The checker calls three functions of a task type, which may be a site's own code.

func (c *checker) effectOf(t *Task, args cty.Value) engine.Effect {
	defer c.reportPanic(t, "EffectOf")
	return t.Type.EffectOf(args)
}

func (c *checker) sensitiveOf(t *Task, args cty.Value) []string {
	defer c.reportPanic(t, "SensitiveOf")
	return t.Type.SensitiveOf(args)
}

func (c *checker) checkByType(t *Task, args cty.Value) error {
	defer c.reportPanic(t, "Check")
	return t.Type.Check(args)
}

// reportPanic turns a panic into a finding. It must be deferred directly.
func (c *checker) reportPanic(t *Task, function string) {
	if cause := recover(); cause != nil {
		c.add(diag.New(diag.UnsuitableValue, "Task type panicked", t.Range, t.Place,
			"The function %s of the task type %s panicked on the arguments of task.%s: %v. Report this bug to the author of the task type.",
			function, t.Type.Name, t.Name, cause))
	}
}
