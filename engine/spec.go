package engine

import (
	"context"
	"time"

	"github.com/etcdplay/etcdplay/engine/world"
)

// Spec is how a task type is written: its name, its arguments, and the functions that
// observe, plan, guard, apply and verify, in the order in which they are called. A is
// the struct of the arguments, S of the observed state, R of the results. Define
// derives schema, checks and reference from the tags of A and R:
//
//	type Args struct {
//		Path  string  `play:"path,required,abspath,nosecret" doc:"The directory."`
//		Mode  *string `play:"mode,mode" doc:"Its permission bits." default:"left as it is"`
//		State string  `play:"state,required" enum:"started stopped restarted" doc:"…"`
//	}
//	type Results struct {
//		Changed bool `play:"changed" doc:"Whether anything had to be done."`
//	}
//
// Field types: string, bool, int, int64, uint64, float64, []string, []int,
// map[string]string, structs and slices of structs of these (attributes named
// by their play tags), and pointers to any of them for what may be null. S goes
// to the journal as JSON before the effect, and comes back to Settle.
//
// The flag varies marks an argument whose value may differ between a plan and its run, such as the end of a WAL.
//
// A few names have the same meaning in every type. The result problems is a list of sentences that say
// what is wrong; a retry and a rehearsal show them. The result size of a read is in bytes, and stands in
// for the size of the database when no member answers. The arguments shell and unless are scripts, which
// are checked for values without quotes. Tasks that differ in the argument state are timed apart.
//
// A nil function means: Observe — there is nothing to read; Plan — the task is shown by
// its name alone and its results are unknown; Guard — always safe, but see Deed; Settle — the effect
// cannot be seen, so the operator is asked; Verify — Apply's success is enough; Advance
// — the model does not change; Model — it cannot answer.
type Spec[A, S, R any] struct {
	Name      string
	Doc       string
	Example   string // whole task blocks, for the command explain; "" means one with only the required arguments
	Effect    Effect
	Where     Where
	Role      Role
	Retryable bool
	Timeout   time.Duration // zero means one minute
	Volatile  bool
	Opaque    bool // it runs a program of the author's, which may do anything, also to the members
	Surveyed  bool
	Thorough  bool     // Settle may take as long as the task, for example to read a large file
	Adapts    bool     // what it does depends on the moment, not on the plan; see Type
	SeesPlan  bool     // a plan observes this read also behind its changes; see Type
	Writes    []string // the arguments that together name the one file that it writes, if it does
	Sets      []string // the arguments that together name what it brings into a state; with Gone
	Declares  []string // the arguments that together name what it declares in the cluster's data; see Type
	// Together says that parallel rounds change nothing until all have passed their guards; see Type.
	Together bool
	// Independent says that the type changes nothing of the cluster; see Type.
	Independent bool
	// KeepsMembers says that no member joins, leaves, starts or stops; see Type.
	KeepsMembers bool

	Purpose Purpose  // the kind of its Deed, and what commands such as schedule and rehearse must provide for it
	Usual   Usual    // how long it takes; zero means a second or more
	Aside   []string // the results that are paths to which it has moved old data; see Type
	Remedy  string   // what to do about the result problems, if these do not say it

	// UsualOf replaces Usual for particular arguments, unless it returns zero. Unknown arguments are zero.
	UsualOf func(a A) Usual

	// DeedOf says what the task does to which member, unit, settings or data. The arguments that unknown names are
	// zero. A type needs it if its Purpose is RunsUnit, RebootsHost, EditsSettings, RevertsSettings, WritesDropin,
	// AddsMember, RemovesMember, SetsOwner, RestoresData or SwitchesAuth.
	DeedOf func(a A, unknown map[string]bool) Deed

	// EffectOf narrows Effect for particular arguments (exec with read_only). A task that
	// only reads may have a retry block.
	EffectOf func(a A) Effect

	// ReachOf says what the task does that a sandbox cannot contain. Unknown arguments are zero. It is not
	// needed for arguments of the kind url, nor for the paths of a type that needs a host.
	ReachOf func(a A) Reach

	// Check finds what is wrong with arguments that are all known, beyond what
	// the tags say. It observes nothing. Its error names the argument:
	// &ArgError{Arg, Text}.
	Check func(a A) error

	// Prepare does slow work of Observe ahead, and leaves the result in Look.Kept. A plan calls it at its start, beside
	// its other reads, for a task without a host that runs for certain. Arguments that need results of tasks are zero.
	// A read that may run without a host also gets none for on = localhost.
	Prepare func(ctx context.Context, l Look, a A)

	// Observe reads the present state. For a read type, Report makes R from S.
	Observe func(ctx context.Context, l Look, a A) (S, error)

	// Report turns what a read observed into its results. Only and always for
	// effect Read, and for a type whose EffectOf may say Read.
	Report func(a A, s S) R

	// SensitiveOf names the results that are sensitive with these arguments. Unknown arguments are zero.
	// A map among them is taken to have mostly ordinary texts, such as "true" or a host's name. These are not
	// removed from other output, until a task or an output gets them.
	SensitiveOf func(a A) []string

	// Recall returns the results of a finished read to a resumed run. The run journal does not keep sensitive
	// results, so these are zero in recorded. Nil means that the task is run again, if a later task needs it.
	Recall func(ctx context.Context, l Look, a A, recorded R) (R, error)

	// Await says why the results of a read are not yet what its argument wait_for asks for; nil if they are. A
	// run repeats the task until its timeout, or as its retry block says. An error that wraps ErrStop ends that.
	Await func(a A, r R) error

	// Watch returns a new Watcher if the task waits for work whose progress can be seen; else nil. Unknown arguments
	// are zero.
	Watch func(a A) Watcher

	// Plan says what would be done and yields the results it predicts. It is
	// pure. For a read type it only says what will be read (Summary).
	Plan func(p Planning, a A, s S) (Planned, R)

	// Precheck asks the live cluster, in a plan, for what the task will need, such as a permission.
	// Unlike Observe it is also called behind planned changes, with their model in w. Arguments that
	// are not known yet are zero. An error stops the plan; a *world.Refusal is shown like a guard's,
	// and one from Definite like a precondition. The Look has the task's host, if that is known, as the planned changes leave it.
	// A check that Precheck leaves to the run is a Decision.
	Precheck func(ctx context.Context, l Look, a A, w *world.World) error

	// Footprint says where the task changes the files of its host. It is called in a plan, also with
	// arguments that are not known and a state that was not observed; these are zero. It may read the
	// host, which is as it was before the plan. Nil means: only the files in its diffs.
	Footprint func(ctx context.Context, l Look, a A, s S) Footprint

	// Loses finds data that the cluster as a whole loses by the change. The run asks for its typed confirmation at
	// the start, whatever the playbook asks. It is called in a plan, and again before Guard. The hosts are as they
	// really are, w is the model, and arguments that are not known yet are zero.
	Loses func(ctx context.Context, l Look, a A, w *world.World) Loss
	// Guard says whether the change is safe. It is pure, and called with the
	// world as surveyed a moment before (in a plan: with the model).
	Guard func(host string, a A, s S, w *world.World) world.Verdict

	// Apply makes the change and returns its results. Called again after a crash, with
	// a newly observed state, it must do what is missing and no more.
	Apply func(ctx context.Context, h Hands, a A, s S) (R, error)

	// Settle decides from the live state whether an Apply took effect that was begun
	// with state s and whose outcome is unknown. It may wait, until its context ends,
	// for an effect that may still arrive. An error that wraps ErrBlind says that this
	// can never be seen; a resumed run then asks the operator.
	Settle func(ctx context.Context, l Look, a A, s S) (Settlement, R, error)

	// AnswerOf makes the type a command, like exec and http. It names the results that only Apply can know, and that are
	// lost if Settle finds the task done. The operator may declare an interrupted command done, or have it run again for
	// a lost result; Plan and Apply then get a zero state. A command may have the arguments repeatable and
	// ignore_errors, as exec does.
	AnswerOf func(a A) []string

	// Longer is how much more than 30 s an effect that was sent may take to arrive. It
	// is called after these 30 s. Nil means no more.
	Longer func(l Look) time.Duration

	// Verify checks the result on the live system. It waits with Poll, bounded by ctx.
	Verify func(ctx context.Context, l Look, a A, r R) error

	// Gone says how the effect of a finished task was lost, such as by a reboot; "" if
	// it is still there, or if somebody has changed it on purpose. A resumed run then
	// does the task again, so Gone is only for an effect that is a state, with an Apply
	// that changes nothing where that state is present. Nil for any other type.
	Gone func(ctx context.Context, l Look, a A) (string, error)

	// Staged lists the copies of the cluster's data that a change may have left on its host, whether it has succeeded,
	// failed or was killed. s is the state before the change; it may be zero. The engine permanently removes those that
	// exist, in this order, when the run stops or is aborted. So Staged must leave out what a member uses or has ever used, and
	// give each usable copy its Source. If it lists a path that is an argument, a resumed run may repeat the task, and those after it.
	Staged func(ctx context.Context, l Look, a A, s S) ([]StagedCopy, error)

	// Remains is for a change that cannot be made twice, such as a rename. When its phase begins again, Remains
	// reports whether the change that was made from the state before is still in place now, and returns its results.
	// The task is then not repeated. wasRescued says that a rescue has changed the host since. It may be nil.
	Remains func(a A, before, now S, wasRescued bool) (R, bool)

	// Advance applies this task's effect to the model: after Plan with the predicted
	// results, after Apply with the real ones.
	Advance func(host, address string, a A, r R, w *world.World)

	// Model answers a read from the model, after a change was planned. unknown names
	// the results that it does not know; ok is false if it knows none. Of a list of objects
	// that can be one attribute, "members.version": it is unknown where it is empty.
	Model func(host string, a A, w *world.World) (r R, unknown []string, ok bool)
}

// ArgError is a wrong argument found by Check.
type ArgError struct {
	Arg  string
	Text string // a sentence: what is wrong, and what to write instead
}

func (e *ArgError) Error() string { return "argument " + e.Arg + ": " + e.Text }
