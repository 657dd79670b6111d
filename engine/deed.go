package engine

import (
	"cmp"
	"slices"

	"github.com/zclconf/go-cty/cty"
)

// Deed is what a task does to a member, or to its unit, settings or data. Run notes, start probes, forecasts, the
// refusals of jobs and the summary of a plan read only this value, and no arguments. Each field says for which
// Purpose it counts.
type Deed struct {
	Purpose Purpose // that of the type; Type.DeedOf sets it

	// Unit is the unit that the task runs or configures; "" for that of the member on the task's host.
	Unit string
	// IsVague says that the unit, or the member that the task adds, is known only during the run.
	IsVague bool

	State UnitState // RunsUnit: "" if it is known only during the run
	// AllowsDowntime lets a stop, a restart or a reboot cost the cluster its quorum.
	AllowsDowntime bool
	// HasOwnRules says that the type's Plan, Guard and Advance follow the member, for example because they know
	// whether it runs. Otherwise the engine names a start, stop, restart or reboot in the summary, refuses it if the
	// quorum needs the member, and applies it to the model.
	HasOwnRules bool

	Edit          Edit   // EditsSettings
	Member        string // AddsMember: its name
	EvenIfHealthy bool   // RemovesMember: also a member that serves
	Path          string // SetsOwner
	Undoes        bool   // RestoresData: it undoes an earlier restore
	Enables       bool   // SwitchesAuth

	// File is the file that the task writes whole from its argument content, or removes if that is null; "" if there is
	// none, or its path is not known. A start probe writes the file too, with the arguments mode, owner and group if the type
	// has them. In a plan, Check, Observe and Guard may get a draft as the content: see UnknownText.
	File string

	// IsEmpty says that the task only stands for a change that a site may supply, such as a file without content.
	IsEmpty bool
}

// UnknownText stands in the draft of a file for each value that is known only during the run. It is one word that needs
// no quotes. Alone in its line, it may stand for any number of lines.
const UnknownText = "etcdplay_not_known_yet"

// Edit is a change of a member's settings.
type Edit struct {
	Settings []string // the names of flags, without those that the next fields imply
	// SetsMember says that it writes the member's name and URLs. A start probe repeats such an edit with
	// etcd_configure, and so needs the arguments of that type. In a plan, Observe and Plan may get drafts of these.
	SetsMember   bool
	Bootstraps   bool // for a member of a new cluster
	Moves        bool // to other addresses
	FitsVersion  bool // for another etcd version
	SwitchesHTTP bool // to HTTPS
}

// UnitState is the state into which a task brings a unit.
type UnitState string

const (
	UnitStarted   UnitState = "started"
	UnitStopped   UnitState = "stopped"
	UnitRestarted UnitState = "restarted"
	UnitMasked    UnitState = "masked" // stopped, and nothing can start it
	UnitUnmasked  UnitState = "unmasked"
)

// Starts reports whether a new process runs afterwards.
func (s UnitState) Starts() bool { return s == UnitStarted || s == UnitRestarted }

// Stops reports whether no process runs afterwards.
func (s UnitState) Stops() bool { return s == UnitStopped || s == UnitMasked }

// IsOnUnit reports whether the task is certain to work on memberUnit, which runs the member of its host.
func (d Deed) IsOnUnit(memberUnit string) bool {
	return !d.IsVague && cmp.Or(d.Unit, memberUnit) == memberUnit
}

// StateOf returns the state into which the task brings memberUnit; "" if it does not, or if that is not known.
func (d Deed) StateOf(memberUnit string) UnitState {
	if d.Purpose != RunsUnit || !d.IsOnUnit(memberUnit) {
		return ""
	}
	return d.State
}

// TouchesUnit reports whether the task may start or stop any unit, or change what a unit starts.
func (d Deed) TouchesUnit() bool {
	return d.Unit != "" || slices.Contains([]Purpose{RunsUnit, EditsSettings, RevertsSettings, WritesDropin, ReplacesProgram}, d.Purpose)
}

// DeedOf returns what a task with these arguments does. They need not be known, and are cty.NilVal if none is.
func (t *Type) DeedOf(args cty.Value) Deed {
	if args == cty.NilVal {
		return Deed{Purpose: t.Purpose, IsVague: true}
	}
	if t.impl == nil {
		return Deed{Purpose: t.Purpose}
	}
	return t.impl.deed(args)
}

func (d defined[A, S, R]) deed(args cty.Value) Deed {
	if d.spec.DeedOf == nil {
		return Deed{Purpose: d.spec.Purpose}
	}
	deed := d.spec.DeedOf(d.in(args))
	deed.Purpose = d.spec.Purpose
	if hasSensitiveMap(args) { // its keys would end up in run notes
		deed.Edit.Settings = nil
	}
	return deed
}

// needsDeed reports whether the engine would misjudge a task with this purpose by an empty Deed.
func (p Purpose) needsDeed() bool {
	switch p {
	case RunsUnit, RebootsHost, EditsSettings, RevertsSettings, WritesDropin, AddsMember, RemovesMember, SetsOwner, RestoresData, SwitchesAuth:
		return true
	}
	return false
}

func hasSensitiveMap(args cty.Value) bool {
	if args.IsMarked() || !args.IsKnown() || args.IsNull() {
		return args.IsMarked()
	}
	return slices.ContainsFunc(args.AsValueSlice(), func(v cty.Value) bool { return v.IsMarked() && v.Type().IsMapType() })
}
