package runs

import (
	"encoding/json"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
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
	Inputs     []inputLine         `json:"inputs,omitempty"`
	Changes    []engine.SiteChange `json:"changes,omitempty"` // by site playbooks
	Apart      bool                `json:"apart,omitempty"`   // it changes nothing that another run depends on
	Fleet      string              `json:"fleet,omitempty"`
	Mirrored   bool                `json:"mirrored,omitempty"` // see Fleet.Mirror
	PlanHash   string              `json:"plan_hash,omitempty"`
	Approvals  []Approval          `json:"approvals,omitempty"` // of that plan
	Key        []byte              `json:"key"`                 // for the hashes of sensitive inputs
}

type playbookLine struct {
	Name     string `json:"name"`
	Version  string `json:"version,omitempty"`
	Language int    `json:"language"`
	File     string `json:"file"`
	Digest   string `json:"digest"`
}

type inputLine struct {
	Name      string        `json:"name"`
	Value     journal.Value `json:"value"`
	Source    string        `json:"source"`
	Sensitive bool          `json:"sensitive,omitempty"`
	HMAC      []byte        `json:"hmac,omitempty"`
}

// incarnationLine is the first line of each process that works on the run.
type incarnationLine struct {
	T         string    `json:"t"` // "incarnation"
	N         int       `json:"n"`
	Operation string    `json:"operation"` // run, resume, abort
	PID       int       `json:"pid"`
	User      string    `json:"user"`
	At        time.Time `json:"at"`
}

// phaseLine is the state of a phase. "failed" is written after its rescue and always
// have run: from then on the tasks that it names count as not run.
type phaseLine struct {
	T       string     `json:"t"` // "phase"
	Key     string     `json:"key"`
	Name    string     `json:"name,omitempty"`
	State   phaseState `json:"state"`
	Task    string     `json:"task,omitempty"`    // which failed
	Message string     `json:"message,omitempty"` // why
	Tasks   []string   `json:"tasks,omitempty"`   // addresses without keys
	At      time.Time  `json:"at"`
}

type phaseState string

const (
	phaseBegun    phaseState = "begun"
	phaseRescuing phaseState = "rescuing"
	phaseFailed   phaseState = "failed"
	phaseOK       phaseState = "ok"
	phaseSkipped  phaseState = "skipped"
)

// intentLine is on disk before the first byte of an effect is sent.
type intentLine struct {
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
	// Meanwhile is the budget while the change is made, if that stops a member.
	Meanwhile *world.Budget `json:"meanwhile,omitempty"`
	At        time.Time     `json:"at"`
}

// doneLine is on disk before the task is reported as done.
type doneLine struct {
	T       string        `json:"t"` // "done"
	Task    string        `json:"task"`
	Type    string        `json:"type"`
	Effect  engine.Effect `json:"effect"`
	Host    string        `json:"host,omitempty"`
	Phase   string        `json:"phase,omitempty"`
	Place   engine.Place  `json:"place"`
	Status  Status        `json:"status"`
	How     How           `json:"how,omitempty"`
	Changed bool          `json:"changed"`
	Attempt int           `json:"attempt,omitempty"`
	Results journal.Value `json:"results"`
	Elapsed time.Duration `json:"elapsed_ns"`
	Budget  *world.Budget `json:"budget,omitempty"`  // afterwards, if the task changed it
	Members *membersLine  `json:"members,omitempty"` // expected afterwards, if the task changed them
	At      time.Time     `json:"at"`
}

// failLine ends an attempt that failed. If its effect is unknown, the intent before it
// stays open.
type failLine struct {
	T       string       `json:"t"` // "fail"
	Task    string       `json:"task"`
	Host    string       `json:"host,omitempty"`
	Effect  failEffect   `json:"effect"`
	Message string       `json:"message"`
	Members *membersLine `json:"members,omitempty"` // expected after, where they changed
	At      time.Time    `json:"at"`
}

type failEffect string

const (
	effectNone    failEffect = "none"
	effectPartial failEffect = "partial"
	effectThere   failEffect = "there" // the change was made, and a check after it failed
	effectUnknown failEffect = "unknown"
)

// loopLine is the keys of a loop when it began.
type loopLine struct {
	T    string   `json:"t"` // "loop"
	Task string   `json:"task"`
	Keys []string `json:"keys"`
}

// askLine is on disk before the operator is asked.
type askLine struct {
	T        string    `json:"t"` // "ask"
	Task     string    `json:"task"`
	Question string    `json:"question"`
	Typed    string    `json:"typed,omitempty"` // what has to be typed
	At       time.Time `json:"at"`
}

// answerLine is the operator's answer to a question.
type answerLine struct {
	T        string    `json:"t"` // "answer"
	Task     string    `json:"task"`
	Question string    `json:"question"`
	Answer   string    `json:"answer"`
	Yes      bool      `json:"yes"`
	By       string    `json:"by"`
	At       time.Time `json:"at"`
}

// overrideLine is a warning or difference that the operator accepted.
type overrideLine struct {
	T    string    `json:"t"` // "override"
	Text string    `json:"text"`
	By   string    `json:"by"`
	At   time.Time `json:"at"`
}

// stopLine is the last line of a process; the run can be resumed.
type stopLine struct {
	T       string        `json:"t"` // "stop"
	Status  Status        `json:"status"`
	Task    string        `json:"task,omitempty"`
	Host    string        `json:"host,omitempty"`
	Message string        `json:"message"`
	Exposed time.Duration `json:"exposed_ns"`
	Outage  time.Duration `json:"no_quorum_ns,omitempty"`
	Exit    int           `json:"exit,omitempty"` // the exit code of the process
	At      time.Time     `json:"at"`
}

// endLine closes the run for good.
type endLine struct {
	T       string         `json:"t"` // "end"
	State   RunState       `json:"state"`
	Outputs *journal.Value `json:"outputs,omitempty"`
	Exposed time.Duration  `json:"exposed_ns"`
	Outage  time.Duration  `json:"no_quorum_ns,omitempty"`
	At      time.Time      `json:"at"`
}
