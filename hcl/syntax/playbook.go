package syntax

import (
	"bytes"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine/sourcename"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// Playbook is the content of one playbook file.
type Playbook struct {
	File      *File
	Header    Header
	Variables []*Variable
	Locals    []*Local
	Phases    []*Phase // in source order; tasks outside any phase are in phases without a name
	Outputs   []*Output
	Headline  *Headline // nil if it has none
	Site      *Site     // what a site playbook changes in its base; nil in any other

	// Base is the playbook that a site playbook extends, merged with its own base if it
	// has one. Extend sets it, and Changes and Dropped: those of this playbook and of
	// all its bases.
	Base    *Playbook
	Changes []Change
	Dropped []*Drop
}

// Header is the playbook block.
type Header struct {
	Name            string
	Language        int
	RequiredVersion string // a constraint on the tool, "" for none
	Version         string // of the playbook, "" for none
	Description     string
	Range           hcl.Range
	VersionRange    hcl.Range // of the required version
}

// Expr is an expression, with the argument and the block that it belongs to.
type Expr struct {
	hclsyntax.Expression
	File      *File     // in which it is written
	Name      string    // of the argument
	NameRange hcl.Range // of the argument's name
	Place     diag.Place
}

// Variable is a variable block. Type and Default are nil if they are not written.
type Variable struct {
	Name          string
	File          *File
	Block         *hclsyntax.Block
	Type          *Expr
	Default       *Expr
	Preset        bool // the default is from the presets of a site playbook
	Description   string
	Sensitive     bool
	Nullable      bool
	NeedsElements bool            // if a person gives it
	Source        sourcename.Kind // "" unless it names one
	Deprecated    string
	Validations   []*Condition
	Range         hcl.Range
	NameRange     hcl.Range
	Place         diag.Place
}

// Local is one argument of a locals block.
type Local struct {
	Name string
	Expr *Expr
}

// IsForExtensions reports whether the line above the block of the local is "# For extensions.". Such a local is
// promised to extensions, and its own playbook need not use it. A comment changes no digest, and stays in a copy.
func (l *Local) IsForExtensions() bool {
	f := l.Expr.File
	return slices.ContainsFunc(f.Body.Blocks, func(b *hclsyntax.Block) bool {
		isMarked := bytes.HasSuffix(f.Source[:b.TypeRange.Start.Byte], []byte("# For extensions.\n"))
		return isMarked && b.Range().ContainsPos(l.Expr.NameRange.Start)
	})
}

// Phase is a phase block.
type Phase struct {
	Name        string           // "" for the tasks between phases
	Block       *hclsyntax.Block // nil for those
	Description string
	When        *Expr
	Hosts       *Expr // on, on_each or on_all, for its tasks; or nil
	Tasks       []*Task
	Rescue      []*Task
	Always      []*Task
	Anchor      *Anchor  // where a site playbook adds the phase; else nil
	Kept        []string // names of the tasks that stay done after a failure; see engine.Task
	Range       hcl.Range
	NameRange   hcl.Range
	Place       diag.Place
}

// All returns the phase's tasks in the order in which they are written.
func (p *Phase) All() []*Task {
	all := make([]*Task, 0, len(p.Tasks)+len(p.Rescue)+len(p.Always))
	return append(append(append(all, p.Tasks...), p.Rescue...), p.Always...)
}

// Task is a task block. Args are the arguments of its task type, in the order in which
// they are written; those that every task has are fields of their own.
type Task struct {
	Type, Name  string
	File        *File
	Block       *hclsyntax.Block
	Description string
	Locked      bool
	KeepGoing   bool
	Anchor      *Anchor     // where a site playbook adds the task; nil in any other playbook
	Overrides   []*Override // by site playbooks, those of the lowest base first

	On, OnEach, Parallel, Become, ForEach, When, Timeout *Expr

	Args  []*Expr
	Pre   []*Condition
	Post  []*Condition
	Retry *Retry

	Range     hcl.Range // of the header
	TypeRange hcl.Range
	NameRange hcl.Range
	Place     diag.Place

	phaseHosts *Expr // see TakePhaseHosts
}

// Arg returns the argument of that name, or nil if it is not written.
func (t *Task) Arg(name string) *Expr {
	for _, a := range t.Args {
		if a.Name == name {
			return a
		}
	}
	return nil
}

// Condition is a validation, precondition or postcondition block. A part is nil if it is
// missing, which Decode has reported.
type Condition struct {
	Condition *Expr
	Message   *Expr
	Range     hcl.Range
}

// Retry is a retry block.
type Retry struct {
	Attempts, Interval, Backoff, MaxInterval, Until *Expr

	TypeRange hcl.Range
	Place     diag.Place
}

// Output is an output block.
type Output struct {
	Name        string
	File        *File
	Block       *hclsyntax.Block
	Description string
	Value       *Expr
	Sensitive   bool
	Range       hcl.Range
	NameRange   hcl.Range
	Place       diag.Place
}

// Language is the version of the playbook language that this package reads.
const Language = 1
