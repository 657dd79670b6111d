package history

import (
	"encoding/json"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/engine/world"
)

// The lines of a run's journal. "t" is the kind of a line. An older release skips kinds
// and fields that it does not know, so a new one must be safe to skip.

// runLine is the first line.
type runLine struct {
	V          int                 `json:"v"`
	T          string              `json:"t"` // "run"
	ID         string              `json:"id"`
	StartedAt  time.Time           `json:"started_at"`
	User       string              `json:"user"`
	Rehearsal  bool                `json:"rehearsal,omitempty"`
	Invocation Invocation          `json:"invocation"`
	Playbook   playbookLine        `json:"playbook"`
	Cluster    string              `json:"cluster"`
	Inventory  string              `json:"inventory"`
	Templates  map[string]string   `json:"templates,omitempty"`
	Inputs     []InputLine         `json:"inputs,omitempty"`
	Changes    []engine.SiteChange `json:"changes,omitempty"` // by site playbooks
	Apart      bool                `json:"apart,omitempty"`   // it changes nothing that another run depends on
	Fleet      string              `json:"fleet,omitempty"`
	Mirrored   bool                `json:"mirrored,omitempty"` // see Fleet.Mirror
	PlanHash   string              `json:"plan_hash,omitempty"`
	Approvals  []Approval          `json:"approvals,omitempty"` // of that plan
	Key        []byte              `json:"key"`                 // for the hashes of sensitive inputs
	// ConfirmsLosses says that the run asks before each engine.Loss. Losses are those of the plan.
	ConfirmsLosses bool          `json:"confirms_losses,omitempty"`
	Losses         []engine.Loss `json:"losses,omitempty"`
	// RemovesAsFailed has the IDs of the members that the plan may remove only because they did not serve.
	RemovesAsFailed []string `json:"removes_as_failed,omitempty"`
	// TakesOver has the IDs of the runs that this run was told to take over.
	TakesOver []string `json:"takes_over,omitempty"`
}

type playbookLine struct {
	Name     string `json:"name"`
	Version  string `json:"version,omitempty"`
	Language int    `json:"language"`
	File     string `json:"file"`
	Digest   string `json:"digest"`
}

// InputLine is the value of a variable; of a sensitive one, only a keyed hash.
type InputLine struct {
	Name      string        `json:"name"`
	Value     journal.Value `json:"value"`
	Source    string        `json:"source"`
	Sensitive bool          `json:"sensitive,omitempty"`
	HMAC      []byte        `json:"hmac,omitempty"`
}

// IncarnationLine is the first line of each process that works on the run.
type IncarnationLine struct {
	T         string    `json:"t"` // "incarnation"
	N         int       `json:"n"`
	Operation string    `json:"operation"` // run, resume, abort
	PID       int       `json:"pid"`
	User      string    `json:"user"`
	At        time.Time `json:"at"`
	// RecordsReadings says that the process writes a ReadingLine for each reading that it repeats. See Record.IsOfEarlyBuild.
	RecordsReadings bool `json:"records_readings,omitempty"`
}

// PhaseLine is the state of a phase. "failed" is written after its rescue and always
// have run: from then on the tasks that it names count as not run.
type PhaseLine struct {
	T       string     `json:"t"` // "phase"
	Key     string     `json:"key"`
	Name    string     `json:"name,omitempty"`
	State   PhaseState `json:"state"`
	Task    string     `json:"task,omitempty"`    // which failed
	Message string     `json:"message,omitempty"` // why
	Tasks   []string   `json:"tasks,omitempty"`   // addresses without keys
	At      time.Time  `json:"at"`
	// Remembers has those of Tasks whose changes the next attempt remembers.
	Remembers []string `json:"remembers,omitempty"`
	// Keeps has the tasks and rounds up to the last achievement of a phase that begins again. They stay done, apart from
	// those in Repeats, and so do the choices that they have made. See next/achievements.go.
	Keeps   []string `json:"keeps,omitempty"`
	Repeats []string `json:"repeats,omitempty"`
}

// PhaseState is how far a phase has come.
type PhaseState string

const (
	PhaseBegun    PhaseState = "begun"
	PhaseRescuing PhaseState = "rescuing"
	PhaseFailed   PhaseState = "failed"
	PhaseOK       PhaseState = "ok"
	PhaseSkipped  PhaseState = "skipped"
)

// IntentLine is on disk before the first byte of an effect is sent.
type IntentLine struct {
	T       string          `json:"t"` // "intent"
	Task    string          `json:"task"`
	Type    string          `json:"type"`
	Effect  engine.Effect   `json:"effect"`
	Host    string          `json:"host,omitempty"`
	Phase   string          `json:"phase,omitempty"`
	Place   engine.Place    `json:"place"`
	Attempt int             `json:"attempt"`
	Args    journal.Value   `json:"args"`
	State   json.RawMessage `json:"state"`
	Verdict world.Verdict   `json:"verdict"`
	Budget  world.Budget    `json:"budget"`
	// Probe is the host on which a start probe precedes the change.
	Probe string `json:"probe,omitempty"`
	// Meanwhile is the budget while the change is made, if that stops a member.
	Meanwhile *world.Budget `json:"meanwhile,omitempty"`
	At        time.Time     `json:"at"`
}

// DoneLine is on disk before the task is reported as done.
type DoneLine struct {
	T       string         `json:"t"` // "done"
	Task    string         `json:"task"`
	Type    string         `json:"type"`
	Effect  engine.Effect  `json:"effect"`
	Host    string         `json:"host,omitempty"`
	Phase   string         `json:"phase,omitempty"`
	Place   engine.Place   `json:"place"`
	Status  outcome.Status `json:"status"`
	How     outcome.How    `json:"how,omitempty"`
	Changed bool           `json:"changed"`
	Attempt int            `json:"attempt,omitempty"`
	Results journal.Value  `json:"results"`
	Elapsed time.Duration  `json:"elapsed_ns"`
	Budget  *world.Budget  `json:"budget,omitempty"`  // afterwards, if the task changed it
	Members *MembersLine   `json:"members,omitempty"` // expected afterwards, if the task changed them
	At      time.Time      `json:"at"`
	// Sums has salted checksums of the sensitive results.
	Sums map[string]secret.Sum `json:"sums,omitempty"`
	// Message is the cause of an ignored failure, or a message for the operator.
	Message string `json:"message,omitempty"`
}

// HasResults reports whether the task has run, and so has results beside its status.
func (l DoneLine) HasResults() bool { return l.Status == outcome.OK || l.How == outcome.Ignored }

// FailLine ends an attempt that failed. If its effect is unknown, the intent before it
// stays open.
type FailLine struct {
	T       string       `json:"t"` // "fail"
	Task    string       `json:"task"`
	Host    string       `json:"host,omitempty"`
	Effect  FailEffect   `json:"effect"`
	Message string       `json:"message"`
	Members *MembersLine `json:"members,omitempty"` // expected after, where they changed
	At      time.Time    `json:"at"`
	// Killed says that the task's command was killed and is seen to have ended, although its effect is unknown.
	Killed bool `json:"killed,omitempty"`
}

// FailEffect is what a failed attempt has left.
type FailEffect string

const (
	EffectNone    FailEffect = "none"
	EffectPartial FailEffect = "partial"
	EffectThere   FailEffect = "there" // the change was made, and a check after it failed
	EffectUnknown FailEffect = "unknown"
)

// LoopLine is the keys of a loop when it began.
type LoopLine struct {
	T    string   `json:"t"` // "loop"
	Task string   `json:"task"`
	Keys []string `json:"keys"`
}

// AskLine is on disk before the operator is asked.
type AskLine struct {
	T        string    `json:"t"` // "ask"
	Task     string    `json:"task"`
	Question string    `json:"question"`
	Typed    string    `json:"typed,omitempty"` // what has to be typed
	At       time.Time `json:"at"`
}

// AnswerLine is the operator's answer to a question.
type AnswerLine struct {
	T        string    `json:"t"` // "answer"
	Task     string    `json:"task"`
	Question string    `json:"question"`
	Answer   string    `json:"answer"`
	Yes      bool      `json:"yes"`
	By       string    `json:"by"`
	At       time.Time `json:"at"`

	Covers *world.Cover `json:"covers,omitempty"` // nil unless a yes gives up the writes of a cluster
}

// OverrideLine is a warning or difference that the operator accepted.
type OverrideLine struct {
	T    string    `json:"t"` // "override"
	Text string    `json:"text"`
	Vars []string  `json:"vars,omitempty"` // timeouts, as NAME=VALUE, that replace those of the run's Invocation
	By   string    `json:"by"`
	At   time.Time `json:"at"`
}

// StopLine is the last line of a process; the run can be resumed.
type StopLine struct {
	T       string         `json:"t"` // "stop"
	Status  outcome.Status `json:"status"`
	Task    string         `json:"task,omitempty"`
	Host    string         `json:"host,omitempty"`
	Message string         `json:"message"`
	Exposed time.Duration  `json:"exposed_ns"`
	Outage  time.Duration  `json:"no_quorum_ns,omitempty"`
	Exit    int            `json:"exit,omitempty"` // the exit code of the process
	At      time.Time      `json:"at"`

	NeedsAbort bool `json:"needs_abort,omitempty"` // see engine.ErrNeedsAbort
}

// EndLine closes the run for good.
type EndLine struct {
	T       string         `json:"t"` // "end"
	State   RunState       `json:"state"`
	Outputs *journal.Value `json:"outputs,omitempty"`
	Exposed time.Duration  `json:"exposed_ns"`
	Outage  time.Duration  `json:"no_quorum_ns,omitempty"`
	At      time.Time      `json:"at"`
}

// SpareLine says that a survey between the tasks found the cluster unable to tolerate a
// failure, still unable, or able again.
type SpareLine struct {
	T      string       `json:"t"` // "spare"
	Budget world.Budget `json:"budget"`
	At     time.Time    `json:"at"`
}

// GoneLine says that finished tasks have lost their effects: they count as not run from
// then on.
type GoneLine struct {
	T     string    `json:"t"` // "gone"
	Tasks []string  `json:"tasks"`
	At    time.Time `json:"at"`
	// Discards says that the run itself is about to remove the effects, which are staged copies. A DiscardedLine follows.
	Discards bool `json:"discards,omitempty"`
}

// FoundLine is the cluster of a run that began without a quorum: its ID was known, but its
// members were not certain.
type FoundLine struct {
	T       string    `json:"t"` // "found"
	Cluster string    `json:"cluster"`
	Members []string  `json:"members,omitempty"` // the IDs that the members have listed
	At      time.Time `json:"at"`
}

// OutsideLine is written before such a task begins.
type OutsideLine struct {
	T string `json:"t"` // "outside"
	OutsideTask
}
