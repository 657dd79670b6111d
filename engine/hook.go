package engine

import "github.com/zclconf/go-cty/cty"

// Hook is tasks that the inventory has a run carry out before something happens, and after it.
type Hook struct {
	Name  string
	Kind  HookKind
	Range Range // of the block's header
	// Inputs are the values of the variables that the hook declares.
	Inputs []Input
	// Warnings are as in Program.
	Warnings Diagnostics
	// Bind returns the tasks as a program of two phases, before and after; either may be empty. host is
	// that of the member, and "" for a hook of the run. status says how the run stands, and may be unknown.
	Bind func(host string, status cty.Value) (*Program, Diagnostics)
}

// HookKind says what a hook surrounds.
type HookKind string

const (
	MemberHook HookKind = "member" // the time in which a task keeps a member from serving
	RunHook    HookKind = "run"    // the changes of a run
)
