package evaluate

import (
	"fmt"
	"runtime"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// panicFrames is how many calls the report of a panic lists.
const panicFrames = 5

// OnPanic ends a panic in the work for a task, and passes a finding about it to handle. It must be deferred directly,
// in every goroutine that calls functions of the task's type.
func OnPanic(t *engine.Task, address string, handle func(engine.Diagnostic)) {
	cause := recover()
	if cause == nil {
		return
	}
	detail := fmt.Sprintf("The task type %s panicked in %s: %s. This is a bug in Go code, not in the playbook. Report it to the author of the task type.",
		t.Type.Name, address, prose.OneLine(fmt.Sprint(cause)))
	finding := TaskFinding(t, outcome.CodeTask, "Task type panicked", detail, address, nil)
	finding.Notes = listPanicFrames()
	handle(finding)
}

// listPanicFrames returns the innermost calls that have led to the panic.
func listPanicFrames() (lines []string) {
	const own = 3 // Callers, this function and OnPanic
	var counters [32]uintptr
	frames := runtime.CallersFrames(counters[:runtime.Callers(own, counters[:])])
	for more := true; more && len(lines) < panicFrames; {
		var f runtime.Frame
		f, more = frames.Next()
		isRuntime := strings.HasPrefix(f.Function, "runtime.") || strings.HasPrefix(f.Function, "internal/runtime/")
		if !isRuntime {
			lines = append(lines, fmt.Sprintf("at %s:%d", f.File, f.Line))
		}
	}
	return lines
}
