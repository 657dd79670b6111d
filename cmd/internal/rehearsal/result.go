// Package rehearsal runs a playbook on a copy of a cluster, measures each step, and tries what
// happens if the run stops there. It must not know how results are shown.
//
// Begin with Result.
package rehearsal

import (
	"time"

	"github.com/etcdplay/etcdplay/engine/runs"
)

// Format is the version of the JSON form of a Result.
const Format = 1

// Result is what a rehearsal has found.
type Result struct {
	Format   int       `json:"etcdplay_rehearsal"`
	Etcdplay string    `json:"etcdplay"`
	Playbook string    `json:"playbook"`
	Cluster  string    `json:"cluster"`
	Began    time.Time `json:"began"`
	Hosts    []string  `json:"hosts"`
	// Data says what the members began with: "snapshot 20261224T021500Z-48c6, 1.2 GiB"; "" for none.
	Data string `json:"data,omitempty"`
	// Findings are what has to be corrected before the real run.
	Findings []Finding `json:"findings,omitempty"`

	Status  runs.Status `json:"status"`            // of the run without faults
	Message string      `json:"message,omitempty"` // why it did not succeed
	Seconds float64     `json:"seconds"`
	Exposed float64     `json:"exposed_seconds"` // in which the cluster tolerated no failure
	Stall   float64     `json:"stall_seconds"`   // the longest time in which no write was accepted
	Steps   []Step      `json:"steps"`
	// LeftOut is the tasks that were not run, and RanOutside those that ran although the sandbox cannot contain them.
	LeftOut    []Outside `json:"left_out,omitempty"`
	RanOutside []Outside `json:"ran_outside,omitempty"`
	Stops      []Stop    `json:"stops,omitempty"` // with --faults
}

// Finding is a fault of the real hosts, or one that showed in the rehearsal.
type Finding struct {
	Host string `json:"host,omitempty"`
	Task string `json:"task,omitempty"` // at which it shows
	Text string `json:"text"`
	Help string `json:"help,omitempty"`
	// Note says that the run would not fail because of it, such as a lost host that it leaves alone.
	Note bool `json:"note,omitempty"`
}

// Step is one task of the run without faults.
type Step struct {
	Number  int     `json:"number"`
	Address string  `json:"address"`
	Type    string  `json:"type"`
	Host    string  `json:"host,omitempty"`
	Changed bool    `json:"changed"`
	Seconds float64 `json:"seconds"`
	Exposed float64 `json:"exposed_seconds"`
	Stall   float64 `json:"stall_seconds"`
}

// Stop is what happened when the run ended at a step, its process killed and with it a member.
type Stop struct {
	Address string `json:"address"`
	Host    string `json:"host,omitempty"` // of the task
	Killed  string `json:"killed,omitempty"`
	// Status is how the run ended that was resumed after it, and Seconds how long that took. It is
	// "skipped" if that could not be tried.
	Status  runs.Status `json:"status"`
	Seconds float64     `json:"seconds"`
	// Commands is what the operator has to do, in order.
	Commands []string `json:"commands"`
	Message  string   `json:"message,omitempty"` // why resume was not enough; "" if it was
}
