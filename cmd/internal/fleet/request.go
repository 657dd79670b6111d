package fleet

import "time"

// WorkerProgram is the name of the program that speaks to Temporal, whose SDK etcdplay does not link.
// etcdplay runs it with the argument "request", writes a Request to its stdin and reads a Reply. To start a
// worker, etcdplay replaces itself with that program, with the arguments "worker" and a Request.
const WorkerProgram = "etcdplay-fleet"

// CurrentProtocol changes with the meaning of requests, jobs and events. Both programs must have the same.
const CurrentProtocol = 2

// FromEnvironment is the address that stands for the one in the configuration of Temporal's SDK.
const FromEnvironment = "env"

// Temporal says where fleet runs are kept.
type Temporal struct {
	Address   string
	Namespace string // "" means the one in the SDK's configuration
	Queue     string
}

// Verb is what a Request asks for.
type Verb string

// The verbs, with the fields of Request that they use.
const (
	VerbStart      Verb = "start"      // Fleet, Inputs
	VerbSchedule   Verb = "schedule"   // ID of the schedule, Fleet, Inputs, Cron
	VerbUnschedule Verb = "unschedule" // ID of the schedule
	VerbList       Verb = "list"
	VerbRead       Verb = "read"   // ID
	VerbResume     Verb = "resume" // ID, Decision; Inputs if they have changed
	VerbStop       Verb = "stop"   // ID
)

// Request is what etcdplay wants of WorkerProgram.
type Request struct {
	Protocol int
	Temporal Temporal
	Verb     Verb      `json:",omitempty"`
	ID       string    `json:",omitempty"`
	Fleet    *Fleet    `json:",omitempty"`
	Inputs   *Inputs   `json:",omitempty"`
	Decision *Decision `json:",omitempty"`
	Cron     *Cron     `json:",omitempty"`
	Worker   *Worker   `json:",omitempty"`
}

// Worker is the settings of a worker.
type Worker struct {
	Name string
	Machine
	Parallel int
	JSON     bool
}

// Reply is the answer to a Request.
type Reply struct {
	Error string
	Exit  int // with Error
	Fleet *Fleet
	List  []Summary
	// IdleQueue is the queue of the fleet run if no worker has asked it for work lately.
	IdleQueue string
	Schedules []Schedule // for VerbList
}

// Schedule is one of Temporal that starts fleet runs.
type Schedule struct {
	ID     string    `json:"id"`
	Queue  string    `json:"queue"`
	Last   time.Time `json:"last,omitzero"`
	Next   time.Time `json:"next,omitzero"`
	Paused bool      `json:"paused"`
	Idle   bool      `json:"idle"` // no worker has asked its queue for work lately
}
