package runs

import (
	"context"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// An abort runs its rescue, unless that would undo a later run of the same job.
func TestAbortAfterLaterRun(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(b *bench, later *engine.Program)
		effects string
	}{
		"same job":       {func(*bench, *engine.Program) {}, "undone=0"},
		"other default":  {func(_ *bench, p *engine.Program) { p.Inputs[1].Value = cty.False }, "undone=0"},
		"other value":    {func(_ *bench, p *engine.Program) { p.Inputs[0].Value = cty.StringVal("b") }, "undone=1"},
		"other playbook": {func(_ *bench, p *engine.Program) { p.Name = "other" }, "undone=1"},
		"other cluster":  {func(_ *bench, p *engine.Program) { p.Cluster.Name = "other" }, "undone=1"},
		"failed":         {func(b *bench, _ *engine.Program) { b.failStep("again") }, "undone=1"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			job := func(key string, rescue ...*engine.Task) *engine.Program {
				p := b.program(&engine.Phase{Name: "all", Tasks: []*engine.Task{b.add("one", key)}, Rescue: rescue})
				p.Inputs = []engine.Input{{Name: "host", Value: cty.StringVal("a"), Source: "--var"}, {Name: "wait", Value: cty.True, Source: "default"}}
				return p
			}
			first, later := job("one", b.add("undo", "undone")), job("again")
			ctx, cancel := context.WithCancel(t.Context())
			b.site.after = func(string) error {
				cancel()
				return ctx.Err()
			}
			wantCode(t, Run(ctx, first, b.env, nil, RunOptions{StateDir: b.state}), ExitInterrupted)
			interrupted := b.record()

			b.site.after, b.env.Identity.ID = nil, "20261122T095600Z-0002"
			c.change(b, later)
			if o := b.run(later); (o.Err != nil) != (name == "failed") {
				t.Fatalf("the later run: got %v", o.Err)
			}
			wantCode(t, Abort(t.Context(), first, b.env, interrupted, ResumeOptions{StateDir: b.state}), ExitOK)
			want(t, "effects", b.effects("undone"), c.effects)
		})
	}
}
