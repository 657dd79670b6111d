package main

import (
	"errors"
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/eval"
)

// usageError is an error in the command line. Nothing was changed.
type usageError struct {
	text string
	hint string // what to do instead, "" if there is nothing to say
}

func (e *usageError) Error() string { return e.text }

func usageErrorf(hint, format string, args ...any) error {
	return &usageError{text: fmt.Sprintf(format, args...), hint: hint}
}

// refusedError is an operation that would not be safe now. Nothing was changed.
type refusedError struct{ text string }

func (e *refusedError) Error() string { return e.text }

// exitError ends the program with a code. Its cause was printed before.
type exitError struct {
	code    int
	refused engine.Diagnostics // why there was no run, if its plan says so
	cause   error              // of a plan or a run; nil for other commands
}

func (e *exitError) Error() string { return fmt.Sprintf("exit code %d", e.code) }

// exitWith returns an *exitError, or nil for code 0.
func exitWith(code int) error {
	if code == 0 {
		return nil
	}
	return &exitError{code: code}
}

// findingsError is diagnostics together with the files that they refer to.
type findingsError struct {
	findings engine.Diagnostics
	sources  map[string][]byte
}

func (e *findingsError) Error() string { return e.findings.Error() }

// checkFindings returns a *findingsError if there is an error among the diagnostics.
// If it returns nil, the caller prints the warnings.
func checkFindings(ds engine.Diagnostics, sources map[string][]byte) error {
	if !ds.HasErrors() {
		return nil
	}
	return &findingsError{ds, sources}
}

// reportError prints err and returns the exit code.
func (a *app) reportError(err error) int {
	var usage *usageError
	var code *exitError
	var wrongFile *findingsError
	var refused *refusedError
	switch {
	case err == nil:
		return runs.ExitOK
	case errors.As(err, &code):
		return code.code
	case errors.As(err, &wrongFile):
		a.printFindings(wrongFile.findings, wrongFile.sources)
		return runs.ExitInput
	case errors.As(err, &usage):
		d := engine.Diagnostic{Severity: engine.Error, Summary: "Wrong command line", Detail: usage.text}
		if usage.hint != "" {
			d.Detail += "\n\n" + usage.hint
		}
		a.printFindings(engine.Diagnostics{d}, nil)
		return runs.ExitInput
	case errors.Is(err, runs.ErrInterrupted) && !a.json:
		a.screen.Tell("Interrupted.\n")
		return runs.ExitInterrupted
	case errors.As(err, &refused):
		a.printFindings(engine.Diagnostics{{Severity: engine.Error, Summary: "Refused", Detail: sentence(err)}}, nil)
		return runs.ExitRefused
	}
	a.printFindings(engine.Diagnostics{{Severity: engine.Error, Summary: summaryOf(err), Detail: sentence(err)}}, nil)
	return runs.ExitCode(err)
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
		var key *ssh.HostKeyError
		switch {
		case errors.As(err, &key):
			return "Host key refused"
		case errors.Is(err, conn.ErrNotPermitted):
			return "Permission denied"
		case errors.Is(err, conn.ErrRefused):
			return "Connection not made"
		}
		return "Unreachable"
	case runs.ExitInterrupted:
		return "Interrupted"
	}
	return "Failed"
}

// sentence returns an error's text as a sentence.
func sentence(err error) string { return eval.Sentence(err.Error()) }
