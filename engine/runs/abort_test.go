package runs

import (
	"errors"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

func TestAbortNamesSkippedCleanup(t *testing.T) {
	b := newBench(t)
	blind := b.typed(func(s *engine.Spec[addArgs, addState, addResults]) { s.Settle = nil })
	off := b.add("off", "off")
	off.When = lit(cty.False)
	p := b.program(&engine.Phase{Name: "patch", Tasks: []*engine.Task{blind}, Always: []*engine.Task{off, b.add("undrain", "undrain")}})
	b.cutOff(t, p)
	o := b.abort(p)
	wantCode(t, o, ExitCode(ErrUnknownEffect))
	if !strings.Contains(o.Failure.Cause, "skipped: task.undrain") || o.Failure.GoOn != "" || b.record().State != RunAborted {
		t.Errorf("got %+v and the state %s, want a closed run that names task.undrain", o.Failure, b.record().State)
	}
	if !errors.Is(o.Err, ErrCleanupSkipped) {
		t.Errorf("got %v, which does not tell callers that the run is closed", o.Err)
	}
	want(t, "effects", b.effects("undrain"), "undrain=0")
}
