package play

import (
	"errors"
	"strings"
	"sync/atomic"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// view turns findings and errors into texts without secrets.
type view struct {
	warn  func(string) // may be nil
	scrub atomic.Pointer[func(string) string]
}

// Select does nothing: the caller has no command line that a further command could repeat.
func (v *view) Select(advice.Selection) {}

func (v *view) Scrub(clean func(string) string) { v.scrub.Store(&clean) }

func (v *view) clean(text string) string {
	if clean := v.scrub.Load(); clean != nil {
		return (*clean)(text)
	}
	return text
}

func (v *view) Notice(_, _, text string) {
	if v.warn != nil {
		v.warn(v.clean(text))
	}
}

func (v *view) Findings(ds engine.Diagnostics, sources map[string][]byte) {
	if len(ds) > 0 {
		v.Notice("", "", strings.TrimSpace(report.FindingsText(ds, sources, diag.Options{})))
	}
}

// explain returns err with the text that the command line would print; nil for nil.
func (v *view) explain(err error) error {
	if err == nil {
		return nil
	}
	d, text := exit.Diagnose(err), err.Error()
	if _, ok := errors.AsType[*exit.FindingsError](err); ok {
		text = report.FindingsText(d.Findings, d.Sources, diag.Options{})
	} else if refused, ok := errors.AsType[*exit.RefusedError](err); ok && len(refused.Differences) > 0 {
		text += "\n" + render.Paint{}.Differences(refused.Differences)
	} else if _, ok := errors.AsType[*exit.UsageError](err); ok {
		text = d.Findings[0].Detail
	}
	return &explained{v.clean(strings.TrimSpace(text)), d.Code, err}
}

// explained is an error of this package. It cannot be unwrapped, since its cause may quote a secret.
type explained struct {
	text  string
	code  int
	cause error
}

func (e *explained) Error() string { return e.text }

func (e *explained) Is(target error) bool { return errors.Is(e.cause, target) }

// ExitCode returns the exit code with which the command line would end after an error of this package,
// such as runs.ExitRefused or runs.ExitLocked.
func ExitCode(err error) int {
	if errors.Is(err, ErrDone) {
		return runs.ExitOK
	}
	if e, ok := errors.AsType[*explained](err); ok {
		return e.code
	}
	return runs.ExitCode(err)
}
