// Package planfile is the saved form of a plan: a JSON document that people approve, that a run
// is held to, and that reports compare with what was done. It has no secrets. It must not know
// how a plan is shown.
//
// Begin with File. New makes the plan of one from what the engine has planned, Read and File.Write
// are for the document, and Compare finds how two plans differ.
package planfile

import (
	"encoding/json"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Version is the format of the documents that this package writes. It reads all up to this one.
const Version = 1

// File is a plan with its approvals.
type File struct {
	Version int `json:"etcdplay_plan"`
	// Hash is "sha256:" and the digest of Plan as the document has it, without white space.
	Hash      string      `json:"hash"`
	Plan      Plan        `json:"plan"`
	Approvals []Signature `json:"approvals,omitempty"`

	// written is Plan as the document has it, with which the hash agrees.
	written json.RawMessage
}

// Signature is one person's approval: an SSH signature over the hash, as ssh-keygen -Y sign makes it.
type Signature struct {
	Key       string `json:"key"`       // the public key, as in an authorized_keys file
	Signature string `json:"signature"` // armored
}

// Plan is what a run is going to do.
type Plan struct {
	Etcdplay   string              `json:"etcdplay"` // the version that made it
	Made       time.Time           `json:"made"`
	Run        Run                 `json:"run"`
	Playbook   Playbook            `json:"playbook"`
	Invocation runs.Invocation     `json:"invocation"`
	StateDir   string              `json:"state_dir,omitempty"` // which paths in arguments may be in
	Inventory  string              `json:"inventory"`           // its digest
	Templates  map[string]string   `json:"templates,omitempty"`
	Inputs     []Input             `json:"inputs,omitempty"`
	Changes    []engine.SiteChange `json:"changes,omitempty"` // by site playbooks
	Read       string              `json:"read,omitempty"`    // what the hosts had to tell; see engine.Program
	Cluster    Cluster             `json:"cluster"`
	IfStopped  string              `json:"if_stopped,omitempty"` // what holds at whichever step the run ends
	Steps      []Step              `json:"steps"`
	Outputs    []Output            `json:"outputs,omitempty"`
	Counts     runs.Counts         `json:"counts"`
	Notes      []string            `json:"notes,omitempty"` // warnings
	Headline   runs.Headline       `json:"headline,omitzero"`
	// Decisions are not compared, because they depend on the moment, such as on a page cache. The run of a saved plan
	// is planned again, and takes the decisions of that plan.
	Decisions engine.Decided `json:"decisions,omitempty"`
}

// Run is the identity that the run will have. A plan is carried out once.
type Run struct {
	ID        string    `json:"id"`
	StartedAt time.Time `json:"started_at"`
	User      string    `json:"user"` // who made the plan
}

// Playbook names the playbook.
type Playbook struct {
	Name     string `json:"name"`
	Version  string `json:"version,omitempty"`
	Language int    `json:"language"`
	File     string `json:"file"`
	Digest   string `json:"digest"`
}

// Input is the value of a variable; null if it is sensitive.
type Input struct {
	Name      string `json:"name"`
	Value     Value  `json:"value"`
	Source    string `json:"source"`
	Sensitive bool   `json:"sensitive,omitempty"`
}

// Cluster is the cluster as the plan found it.
type Cluster struct {
	Name    string       `json:"name"`
	ID      string       `json:"id,omitempty"`
	Members []Member     `json:"members,omitempty"`
	Budget  world.Budget `json:"budget"`
}

// Member is a member of it.
type Member struct {
	ID       string   `json:"id"`
	Name     string   `json:"name"`
	Host     string   `json:"host,omitempty"`
	PeerURLs []string `json:"peer_urls"`
	Learner  bool     `json:"learner,omitempty"`
	Healthy  bool     `json:"healthy"`
	Version  string   `json:"version,omitempty"`
}

// Step is one task or heading, in the order in which they run.
type Step struct {
	Kind     runs.EntryKind `json:"kind"`
	Depth    int            `json:"depth,omitempty"`
	Number   int            `json:"number,omitempty"`
	Address  string         `json:"address"`
	Name     string         `json:"name"`
	Place    engine.Place   `json:"place,omitempty"`
	Type     string         `json:"type,omitempty"`
	Effect   engine.Effect  `json:"effect,omitempty"`
	Role     engine.Role    `json:"role,omitempty"`
	Host     string         `json:"host,omitempty"`
	Perhaps  bool           `json:"perhaps,omitempty"`
	Parallel int            `json:"parallel,omitempty"` // how many rounds of the task run at the same time
	Skipped  bool           `json:"skipped,omitempty"`
	Needed   bool           `json:"needed,omitempty"`
	ByModel  bool           `json:"by_model,omitempty"`
	Later    bool           `json:"later,omitempty"`
	// Adapts says that what the step does depends on what changes by itself, such as who leads.
	Adapts        bool    `json:"adapts,omitempty"`
	Summary       string  `json:"summary,omitempty"`
	Action        *Action `json:"action,omitempty"`
	Also          string  `json:"also,omitempty"`
	IsPreparation bool    `json:"preparation,omitempty"`
	// Own marks a command, or a step that a site has added. Unjudged marks a command on a member's host.
	Own      bool `json:"own,omitempty"`
	Unjudged bool `json:"tolerance_unknown,omitempty"`
	// Evidence marks a read whose answer the operator needs to decide on the run.
	Evidence bool          `json:"evidence,omitempty"`
	Details  []Detail      `json:"details,omitempty"`
	Diffs    []Diff        `json:"diffs,omitempty"`
	Waits    []string      `json:"waits,omitempty"`
	Checks   []string      `json:"checks,omitempty"`
	Rules    []world.Check `json:"rules,omitempty"`
	Before   *world.Budget `json:"before,omitempty"`
	After    *world.Budget `json:"after,omitempty"`
	During   *world.Budget `json:"during,omitempty"`
	Outline  *Outline      `json:"outline,omitempty"`
	// Args and Results are objects without the attributes that are null.
	Args    *Value `json:"args,omitempty"`
	Results *Value `json:"results,omitempty"` // as predicted

	Expected *Expected `json:"expected,omitempty"` // nil for a heading, and for what does not run
	// IfStopped says what state the cluster is in if the run ends at this step, and how to go on.
	IfStopped string `json:"if_stopped,omitempty"`

	varying   []string // see evaluate.ListVarying; none in a plan that was read from a file
	mayDiffer bool     // see evaluate.MayDifferFromPlan; false in a plan that was read from a file
}

// Action is what a step does to a member or to the cluster's data: "remove member", "b".
type Action struct {
	Do   string `json:"do"`
	Whom string `json:"whom"`
}

// Detail is a further item about a step.
type Detail struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// Diff is a file before and after, with only the lines that change: see engine.Diff.Changes.
type Diff struct {
	Path    string `json:"path"`
	Action  string `json:"action"`
	Before  string `json:"before"`
	After   string `json:"after"`
	Exists  bool   `json:"exists"`
	Removed bool   `json:"removed,omitempty"`
	// Rest is a checksum of the lines that stay, without what may be a secret in them.
	Rest string `json:"rest,omitempty"`
	// OfSeveral says that the type of the task can write several files at once.
	OfSeveral bool `json:"of_several,omitempty"`
}

// Value is a value of which parts may not be known yet. These are null, as sensitive ones are.
type Value struct {
	journal.Value
	Unknown []string `json:"unknown,omitempty"` // paths, as in Sensitive

	// whole returns the value with its sensitive parts, of a plan that was made in this process; else it is nil.
	// It is a function, so that printing a plan cannot show it.
	whole func() cty.Value
}

// Output is one output of the playbook.
type Output struct {
	Name      string   `json:"name"`
	Value     Value    `json:"value"`
	Sensitive bool     `json:"sensitive,omitempty"`
	Waits     []string `json:"waits,omitempty"`
	// Varies says that it depends on what was read, which may change by itself: on a size, say.
	Varies bool `json:"varies,omitempty"`
}

// Expected is how long a step is expected to take.
type Expected struct {
	Seconds float64 `json:"seconds"`
	// Runs is the number of earlier runs on this machine whose median this is; zero if it is what
	// such a task usually takes.
	Runs int     `json:"runs,omitempty"`
	Most float64 `json:"most"` // seconds after which the task is given up
	// WithoutProgress says that Most counts only the time without progress.
	WithoutProgress bool `json:"without_progress,omitempty"`
	// Bytes is the size of the data from which it was estimated, and Unsure says that it takes
	// longer, by the size of data that the plan does not know.
	Bytes  int64 `json:"bytes,omitempty"`
	Unsure bool  `json:"unsure,omitempty"`
}

// Difference is a point in which two plans differ.
type Difference struct {
	What string // "members of the cluster", `task.add: argument peer_urls`
	Then string // in the first plan
	Now  string // in the second
}

// Origin is what a plan needs besides the one of the engine.
type Origin struct {
	Invocation runs.Invocation
	StateDir   string // see engine.Look
	Version    string // of etcdplay
	Made       time.Time
	// Scrub knows the secrets that must not be in the document. It may be nil.
	Scrub *runs.Scrubber
	// Expect returns how long an entry is expected to take. It may be nil.
	Expect func(e *runs.Entry) *Expected
}
