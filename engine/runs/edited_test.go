package runs

import (
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// TestTypoAfterTasksThatDidNotRun corrects the last task. The journal has no line of the first one.
func TestTypoAfterTasksThatDidNotRun(t *testing.T) {
	skip := func(ph *engine.Phase) { ph.When = lit(cty.False) }
	empty := func(ph *engine.Phase) { ph.Tasks[0].ForEach = lit(cty.MapValEmpty(cty.String)) }
	for name, c := range map[string]struct {
		before, after func(*engine.Phase)
		code          int
		effects       string
	}{
		"a skipped phase":            {skip, skip, ExitOK, "first=0 second=1 right=1"},
		"an empty loop":              {empty, empty, ExitOK, "first=0 second=1 right=1"},
		"its when was removed":       {skip, func(*engine.Phase) {}, ExitRefused, "first=0 second=1 right=0"},
		"its loop was removed":       {empty, func(*engine.Phase) {}, ExitRefused, "first=0 second=1 right=0"},
		"another phase in its place": {skip, func(ph *engine.Phase) { ph.Name, ph.When = "new", lit(cty.True) }, ExitRefused, "first=0 second=1 right=0"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			write := func(edit func(*engine.Phase), key string) *engine.Program {
				p := b.program(
					&engine.Phase{Name: "early", Tasks: []*engine.Task{b.add("first", "first")}},
					&engine.Phase{Name: "late", Tasks: []*engine.Task{b.add("second", "second"), b.add("last", key)}},
				)
				edit(p.Phases[0])
				p.Digest = key
				return p
			}
			b.failing(new("typo"))
			wantCode(t, b.run(write(c.before, "typo")), ExitFailed)
			wantCode(t, Resume(t.Context(), write(c.after, "right"), b.env, b.record(), ResumeOptions{StateDir: b.state, AcceptChanges: true}), c.code)
			want(t, "effects", b.effects("first", "second", "right"), c.effects)
		})
	}
}
