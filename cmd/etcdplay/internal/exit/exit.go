// Package exit has the errors that end a command, their exit codes, and their form as diagnostics.
// It prints nothing. It must not know any command.
package exit

import (
	"errors"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/eval"
)

// Partial is the exit code of a salvage with a partial result. All other codes are those of package runs.
const Partial = 10

// UsageError is an error in the command line. Nothing was changed.
type UsageError struct {
	Text string
	Hint string // what to do instead, "" if there is nothing to say
}

func (e *UsageError) Error() string { return e.Text }

// Usagef returns a *UsageError.
func Usagef(hint, format string, args ...any) error {
	return &UsageError{Text: fmt.Sprintf(format, args...), Hint: hint}
}

// RefusedError is an operation that would not be safe now. Nothing was changed.
type RefusedError struct {
	Text string
	// Differences are the points in which the saved plan of the run Run no longer holds, if that is the reason.
	Differences []planfile.Difference
	Run         string
}

func (e *RefusedError) Error() string { return e.Text }

// Refusef returns a *RefusedError.
func Refusef(format string, args ...any) error {
	return &RefusedError{Text: fmt.Sprintf(format, args...)}
}

// FindingsError is diagnostics together with the files that they refer to.
type FindingsError struct {
	Code     int
	Findings engine.Diagnostics
	Sources  map[string][]byte
}

func (e *FindingsError) Error() string { return e.Findings.Error() }

// CheckFindings returns a *FindingsError for wrong input if there is an error among the diagnostics.
// If it returns nil, the caller shows the warnings.
func CheckFindings(ds engine.Diagnostics, sources map[string][]byte) error {
	if !ds.HasErrors() {
		return nil
	}
	return &FindingsError{runs.ExitInput, ds, sources}
}

// ShownError is an error that needs no message: a plan, the events of a run or a report show it.
type ShownError struct {
	Code   int
	Failed engine.Diagnostics // why there was no run, if its plan says so
	Cause  error              // of a plan or a run; nil for other commands
}

func (e *ShownError) Error() string {
	if e.Cause != nil {
		return e.Cause.Error()
	}
	return fmt.Sprintf("exit code %d", e.Code)
}

func (e *ShownError) Unwrap() error { return e.Cause }

// With returns a *ShownError, or nil for code 0.
func With(code int) error {
	if code == 0 {
		return nil
	}
	return &ShownError{Code: code}
}

// Diagnose returns the exit code of err, and the findings that describe it. There are none for nil
// and for a *ShownError.
func Diagnose(err error) FindingsError {
	one := func(code int, summary, detail string) FindingsError {
		return FindingsError{Code: code, Findings: engine.Diagnostics{{Severity: engine.Error, Summary: summary, Detail: detail}}}
	}
	if err == nil {
		return FindingsError{}
	}
	if shown, ok := errors.AsType[*ShownError](err); ok {
		return FindingsError{Code: shown.Code}
	}
	if found, ok := errors.AsType[*FindingsError](err); ok {
		return *found
	}
	if usage, ok := errors.AsType[*UsageError](err); ok {
		return one(runs.ExitInput, "Wrong command line", strings.TrimSuffix(usage.Text+"\n\n"+usage.Hint, "\n\n"))
	}
	if _, ok := errors.AsType[*RefusedError](err); ok {
		return one(runs.ExitRefused, "Refused", Sentence(err))
	}
	return one(runs.ExitCode(err), summaryOf(err), Sentence(err))
}

// FindRefusal returns the finding for which a plan cannot be run; nil if err has none.
func FindRefusal(err error) *engine.Diagnostic {
	var all engine.Diagnostics
	if shown, ok := errors.AsType[*ShownError](err); ok {
		all = shown.Failed
	} else if found, ok := errors.AsType[*FindingsError](err); ok && found.Code == runs.ExitRefused {
		all = found.Findings
	}
	return lists.Find(all, func(d engine.Diagnostic) bool { return d.Severity == engine.Error })
}

// summaryOf names the kind of an error that has no diagnostics.
func summaryOf(err error) string {
	switch runs.ExitCode(err) {
	case runs.ExitInput:
		return "Wrong input"
	case runs.ExitRefused:
		return "Refused"
	case runs.ExitState:
		return "State cannot be used"
	case runs.ExitUnknown:
		return "Effect unknown"
	case runs.ExitLocked:
		return "Locked"
	case runs.ExitUnreachable:
		switch _, isKey := errors.AsType[*ssh.HostKeyError](err); {
		case isKey:
			return "Host key refused"
		case errors.Is(err, conn.ErrNotPermitted):
			return "Permission denied"
		case errors.Is(err, conn.ErrRefused):
			return "Connection failed"
		}
		return "Unreachable"
	case runs.ExitInterrupted:
		return "Interrupted"
	}
	return "Failed"
}

// Sentence returns an error's text as a sentence.
func Sentence(err error) string { return eval.Sentence(err.Error()) }
