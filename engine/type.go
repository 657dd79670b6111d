package engine

import (
	"context"
	"net"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Effect is what a task may do to the world.
type Effect string

const (
	Read    Effect = "read"    // nothing; carried out in a plan too
	Change  Effect = "change"  // something that can be undone
	Destroy Effect = "destroy" // something that cannot be undone
	Control Effect = "control" // nothing outside the run: asks, checks, calls
)

// Where is the place a task runs at.
type Where string

const (
	OnHost     Where = "host"       // needs on or on_each
	Controller Where = "controller" // runs where etcdplay runs; takes neither
	Either     Where = "either"     // on is optional
)

// Role marks the few types that the engine itself gives their meaning.
type Role string

const (
	Plain   Role = ""
	Assert  Role = "assert"  // holds or stops the run
	Confirm Role = "confirm" // asks the operator
	Calls   Role = "call"    // runs another playbook
)

// TypeName returns the name of the one type that has the role; "" for Plain.
func (r Role) TypeName() string {
	if r == Calls {
		return "playbook"
	}
	return string(r)
}

// RoleOf returns the role of the type with this name. Readers of a journal, which has only the names of
// types, use it. They need no list of types, so they can show the run of another build.
func RoleOf(typeName string) Role {
	for _, r := range []Role{Assert, Confirm, Calls} {
		if r.TypeName() == typeName {
			return r
		}
	}
	return Plain
}

// Purpose is the kind of a type's Deed. It also tells the commands that prepare a run what the type needs of them.
// Most types have none.
type Purpose string

const (
	// KeepsBackups types write to the inventory's places for backups, and use their host for nothing else.
	// A schedule copies the settings of these places.
	KeepsBackups Purpose = "keeps backups"
	// FetchesBackup types read from these places. A rehearsal gives the playbook its own snapshot.
	FetchesBackup Purpose = "fetches a backup"
	// InstallsEtcd types give a host its first etcd.
	InstallsEtcd Purpose = "installs etcd"
	// InstallsTimer types schedule a job on a host.
	InstallsTimer Purpose = "installs a timer"
	// ReplacesProgram types install another version of etcd. A rehearsal needs both programs.
	ReplacesProgram Purpose = "replaces the program"
	// FormsCluster types work on the hosts of a new cluster. A run is reproduced in a sandbox without members.
	FormsCluster Purpose = "forms a cluster"
	// IssuesCertificates types get certificates from a source. A rehearsal gives the playbook an authority of its own.
	IssuesCertificates Purpose = "issues certificates"
)

// Start probes and the proofs of restarts recognize the steps of a playbook by these purposes.
const (
	AddsMember      Purpose = "adds a member"
	RemovesMember   Purpose = "removes a member"
	RunsUnit        Purpose = "runs a unit"
	EditsSettings   Purpose = "edits settings"
	RevertsSettings Purpose = "reverts settings" // to those before the run
	MovesData       Purpose = "moves data"
	SetsOwner       Purpose = "sets an owner"
	RebootsHost     Purpose = "reboots a host"
)

// A plan recognizes a playbook's job by these purposes too, and refuses it where another tool has its own way for that job.
const (
	RecoversCluster      Purpose = "recovers a cluster" // from the data of a surviving member
	RestoresData         Purpose = "restores data"
	ChecksUpgrade        Purpose = "checks an upgrade"
	DowngradesCluster    Purpose = "downgrades a cluster"
	ChangesTrust         Purpose = "changes trusted CAs"
	SwitchesCertificates Purpose = "switches certificates"
	SwitchesAuth         Purpose = "switches authentication"
	WritesDropin         Purpose = "writes a drop-in"
)

// The note of a run also needs these purposes, to say whether the old settings of a host would still fit.
const (
	UpdatesMember Purpose = "updates a member" // in the member list
	RelocatesData Purpose = "relocates data"   // to the directory that the member uses from then on
)

// Informs is the purpose of a read that only has a message for the operator, in its argument msg. The run shows and
// records the message, which may differ from that of the plan.
const Informs Purpose = "informs the operator"

// Usual is how long a task takes that reads or changes something. A plan shows it until earlier runs give
// a better figure. TestUsualTimes in package tasks says how the shipped types were measured.
type Usual struct {
	Seconds float64
	PerGiB  float64 // seconds more for each GiB of the database
	Unsure  bool    // it may take much longer, for a reason that no plan knows, such as the size of a download
}

// Type is one task type, as the engine, the checker and the reference see it.
// Define makes it from a Spec; the functions then take and yield cty values.
type Type struct {
	Name      string
	Doc       string // one paragraph
	Example   string // whole task blocks; may be ""
	Effect    Effect
	Where     Where
	Role      Role
	Retryable bool
	Timeout   time.Duration // for the whole task, retries included
	// EffectVaries says that the arguments decide on the effect. A task that they make a read may be retried.
	EffectVaries bool
	// Volatile results (health, free space) are read again when a resumed run
	// still needs them; others come from the journal.
	Volatile bool
	// Opaque types run something that the engine cannot judge, such as a command: it
	// may also change the cluster's members, unless it KeepsMembers. The top of a plan names each such
	// task. If Where is Either, a task without a host runs on localhost.
	Opaque bool
	// Surveyed types have the cluster read anew immediately before their Guard.
	Surveyed bool
	// Independent types change neither members nor anything that belongs to one. A run that changes
	// nothing else may work beside another run on the same cluster: a backup is no reason to wait for.
	Independent bool
	// KeepsMembers says that the type changes the cluster, and leaves its members as they are: none
	// joins, leaves, starts or stops.
	KeepsMembers bool
	// Together says that no round of a task makes its change until all rounds have passed their guards. A refusal on one
	// host then leaves all hosts unchanged. This applies only to a task that runs on all its hosts at once.
	Together bool
	// Thorough types read files of any size in Settle, which then may take as long as
	// the task. For all others Settle has three minutes.
	Thorough bool
	// Adapts says that what the type does depends on what changes by itself, such as which
	// member leads or how large a database is. A run is then held to the arguments in the
	// plan, but not to whether there was something to do, nor to its predicted results.
	Adapts bool
	// SeesPlan says that a plan observes a read also behind its changes, on the host as they leave it.
	SeesPlan bool
	// Writes is the arguments that together name the one file, on the task's host,
	// that a type writes whole; none if it writes another way, or nothing.
	Writes []string
	// Sets is the arguments that together name what, on the task's host, a type
	// brings into a state: of two tasks that set the same, the later one counts.
	Sets []string
	// Declares is the arguments that together name what, in the cluster's data, a type brings into a
	// state or reads, such as a key. A plan observes such a task also behind changes that leave that alone.
	// An argument with the name prefix stands for all keys that begin with it.
	Declares []string
	// Aside is the results that are paths on the task's host to which it has moved old data; of an Independent
	// type, snapshots with the size in the result size. The command purge removes those whose name has the run's ID. If the task
	// has not ended, it takes the field of its state with that name, or else the argument.
	Aside   []string
	Purpose Purpose
	Remedy  string   // what to do about the result problems, if these do not say it
	Args    []Arg    // in the order of documentation
	Results []Result // without status, which every task has

	impl taskImpl // nil exactly for types whose Role is not Plain
}

// Arg is one argument of a type.
type Arg struct {
	Name       string
	Type       cty.Type
	Required   bool
	Nullable   bool // it may be null although it is required
	OfCluster  bool // if it is not written, it is the attribute of cluster with its name; it is never null
	Kind       Kind
	Enum       []string // allowed values; nil means any
	Whole      bool     // its numbers are whole, and fit 64 bits with a sign
	Default    string   // in words, for the reference
	Varies     bool     // it is a reading that changes by itself, so a run is not held to its value in the plan
	NoSecret   bool     // a sensitive value here is an error
	Secret     bool     // a value that is not sensitive is an error here
	Deprecated string   // what to use instead; "" means it is not
	Doc        string
}

// Kind narrows what a string argument may hold.
type Kind string

const (
	AnyString Kind = ""
	Duration  Kind = "duration" // "90s", "5m": Go syntax, above zero
	Lifetime  Kind = "lifetime" // a Duration that may be years, as of a certificate
	Mode      Kind = "mode"     // "0644": four octal digits
	AbsPath   Kind = "abspath"  // absolute, clean, not "/"
	URL       Kind = "url"
	SHA256    Kind = "sha256"   // 64 hex digits
	UnitName  Kind = "unit"     // a systemd unit name with its suffix
	FileName  Kind = "filename" // one path element
	MemberID  Kind = "member"   // hex
)

// Result is one result of a type.
type Result struct {
	Name      string
	Type      cty.Type
	Sensitive bool
	// Temporary says that the result is the path of a file on this machine, which is removed when the command ends.
	// If a resume still needs the file, it calls Observe again, which has to bring back the same content.
	Temporary bool
	Doc       string

	nullable bool // its field is a pointer
}

// UsualOf returns how long a task with these arguments takes. They need not be known, and may be cty.NilVal.
func (t *Type) UsualOf(args cty.Value) Usual {
	if t.impl == nil {
		return Usual{}
	}
	return t.impl.usual(args)
}

// ResultType is the object type of a task's results, status included.
func (t *Type) ResultType() cty.Type {
	attrs := map[string]cty.Type{"status": cty.String}
	for _, r := range t.Results {
		attrs[r.Name] = r.Type
	}
	return cty.Object(attrs)
}

// Look is a task's read-only access to its host and cluster. Observe, Verify and
// Settle get nothing else, so a plan cannot change anything.
type Look struct {
	Host    conn.Reader // the task's host; nil for a task that has none
	Cluster Cluster
	RunID   string
	Task    string // its address; "" in a plan
	// StateDir is the folder of etcdplay's own on the machine that it runs on: absolute, and
	// perhaps not there yet. It is "" for a command that has none.
	StateDir string
	Version  string // of etcdplay
	// Began is when the first process of the run began to work on it; zero in a plan. The time in
	// RunID may be days before, when the plan was made.
	Began time.Time
	// Quiet is since when the command has done nothing to the cluster or on a host. A survey that was
	// begun since then, and has only just ended, need not be made again. Zero means that this is not known.
	Quiet time.Time
	// Silence says whether a survey waits again for an endpoint that is known to be silent. A task that needs proof
	// that a member does not answer sets it to AwaitSilent.
	Silence SilencePolicy
	// Dial connects to an address of the cluster, if necessary through a host.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// DialFrom connects to an address as seen from a host of the inventory.
	DialFrom func(ctx context.Context, host, addr string) (net.Conn, error)
	// At is another host of the inventory. An error may wrap conn.ErrUnreachable.
	At func(ctx context.Context, host string) (conn.Reader, error)
	// AtNow is At without the changes that a plan has in mind. What it returns may be used after the task.
	// It may be nil.
	AtNow func(ctx context.Context, host string) (conn.Reader, error)
	// Failed is closed when the task fails on another host, so that a joint wait can
	// stop. Nil for a task with one host.
	Failed <-chan struct{}
	// Kept holds the connections and readings of earlier tasks; it may be nil.
	Kept *Kept
	// Decisions holds what the plan and earlier tasks have decided: see Decision. If it is nil, every decision is missing.
	Decisions *Decisions
	// Say shows the operator what the task is waiting for. It may be called
	// often; the last text is shown.
	Say func(format string, args ...any)
	// Progress reports how much of something long is done, in bytes; total is 0 if unknown.
	Progress func(done, total int64)

	// Warn shows the operator a warning that stays on the screen. It is nil outside a run, except in a Precheck,
	// where it adds a warning to the plan and must not be called by several goroutines at once.
	Warn func(summary, detail string)
	// Postpone leaves a long check to the run. It is nil except in the Precheck and the Loses of a plan.
	Postpone func(LongWork)
	// Extend leaves the task at least d for work that grows with the database, and whose progress cannot be seen. It
	// does not extend a timeout that an operator or a site has set. It may be nil outside a run.
	Extend func(d time.Duration)
	// Earlier returns what the run journal has of the changes on the task's host, oldest first. Once the task has
	// begun its own change, that is the last one. It is nil outside a run.
	Earlier func() ([]Step, error)
	// Consent is, in a run and in Loses, which writes the operator has given up. It is nil if that has no limit so far: the
	// question is still to come, or this process has got an answer that covers all its time.
	Consent *Consent
	// Sensitive holds, in Precheck and Apply, the names of the arguments that have a sensitive value.
	Sensitive map[string]bool
	// RollsBack says, in a run, that the task belongs to a rescue, an always block or a way back, or to a playbook that
	// one of them calls.
	RollsBack bool
	// Resumes says, in a Precheck, that the plan is for a run that has begun, and may have changed the host.
	// In a Settle, it says that an earlier process began the change, so that NotDone does not fail the task.
	Resumes bool
}

// Apart returns the Look for another cluster, or for another way to this one. It has no connection, reading or decision
// of l, and keeps its own in kept, which may be nil.
func (l Look) Apart(kept *Kept) Look {
	l.Kept, l.Decisions = kept, nil
	return l
}

// Hands is what Apply gets: Look, and a host that can be changed.
type Hands struct {
	Look
	Host conn.Host // nil for a task that has none
	// Guard is what GuardAgain calls; nil outside a run.
	Guard func(ctx context.Context) error
	// Stop is closed when the operator has asked to stop after this task. A long change that can be resumed may end
	// earlier, with an error that wraps runs.ErrInterrupted. It may be nil.
	Stop <-chan struct{}
	// Afterwards postpones work that only informs the operator until the last task has ended, so that it does not
	// prolong an outage. The work is not recorded, and is dropped if the run is interrupted. It is nil outside a run.
	Afterwards func(inform func(ctx context.Context))
	// ShowOutput takes all the whole lines that a command has written to one stream so far, and shows the last one
	// without secrets. It may be nil.
	ShowOutput func(output []byte)
}

// GuardAgain asks the task's guard again, if the survey that it has judged has become old. An Apply that has
// other work to do first calls it right before it takes a member out of service, and returns its error.
func (h Hands) GuardAgain(ctx context.Context) error {
	if h.Guard == nil {
		return nil
	}
	return h.Guard(ctx)
}

// Planning is what Plan gets besides arguments and state.
type Planning struct {
	World   *world.World // the model as it is before this task; not to be changed
	Host    string       // the task's host; "" if it has none
	Cluster Cluster
	RunID   string
	// Unknown holds the names of the arguments whose value is not known yet.
	// Their fields are zero.
	Unknown map[string]bool
	// Sensitive holds the names of the arguments that have a sensitive value, which a plan must not show.
	Sensitive map[string]bool
	// Observed is false where Observe could not be carried out, because an
	// argument is unknown or the model cannot answer it; the state is then zero.
	Observed bool
	Address  string // of the task
	// Behind says, for an Opaque type in a plan, that an earlier change of its host or of the cluster is
	// planned. What a command has answered may then be another answer in the run.
	Behind bool
}

// Planned is what Plan says a task would do.
type Planned struct {
	Needed  bool   // false: the state is already as wanted, nothing would be changed
	Summary string // one line: `etcd-member.service: failed -> stopped`
	// Action is what the task does to a member, to the cluster's data or to the operator's files. It gets a line of
	// the summary.
	Action Action
	// Also is a few words for a change that has no Action, without the host: "promote the learner". The summary
	// lists these in one line. Without either, it names the task.
	Also string
	// IsPreparation says that a change without an Action only prepares other tasks or tidies up after them. It stops
	// nothing, and removes or overwrites nothing but etcdplay's own files. A short plan leaves it out.
	IsPreparation bool
	// Evidence says that the operator needs what a read found to decide on the run, such as
	// the state of each member before a restore. The short form of the plan has it too.
	Evidence bool
	Details  []Detail // further items, in order
	Diff     *Diff    // of a file that would be written or removed
	// Diffs has one for each file, for a task that writes several; Diff is then nil. The
	// later tasks of a plan read these files as they are After.
	Diffs []Diff
	// Lists has what is too long for Details, such as each key, under a word for each list. A plan shows
	// them with --verbose and --json, and they are not saved.
	Lists map[string][]string
	// Unknown names the results that are known only during the run; the others are
	// predictions that the run is held to.
	Unknown []string
	// Secrets are texts that must be in no output and no record, such as the checksum of a password file.
	Secrets []string
	// Warnings are shown above the tasks and named in the summary. Equal ones of several tasks are shown once.
	// Summary and Detail suffice.
	Warnings Diagnostics
	// Unused says, by the name of an argument, why the task does not use it on this host, and how to force that.
	// A plan shows these sentences if the argument comes from a template of the site.
	Unused map[string]string
	// Usual replaces that of the type, unless it is zero. Its share for the database is expected even if earlier runs
	// were faster, since they may have had less data.
	Usual Usual
}

// Action is a few words for the top of a plan. Actions with the same Do are shown together:
// "start etcd on a, b, c".
type Action struct {
	Do   string // "remove member", "start etcd on"
	Whom string // "b"
}

// Detail is one `name = value` line below a planned task.
type Detail struct {
	Name, Value string
}

// Diff is a file before and after.
type Diff struct {
	Path          string
	Action        string // "create", "update, then daemon-reload", …
	Before, After string
	Exists        bool // there is a file now
	Removed       bool // there would be none after
	Overrides     bool // a new file takes precedence over existing settings, so a short plan shows its content
}

// Settlement is what Settle finds of an effect whose outcome was unknown.
type Settlement string

const (
	Done     Settlement = "done"     // the effect is there
	NotDone  Settlement = "not done" // it is not there, and the request that was sent can no longer cause it
	Partial  Settlement = "partial"  // a part of it is there; Apply may be called again and will complete it
	Conflict Settlement = "conflict" // somebody else changed the same thing; a person must decide
)
