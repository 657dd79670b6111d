package engine

import (
	"context"
	"encoding/json"

	"github.com/zclconf/go-cty/cty"
)

// Step is one change of a plan or of a run, as another task sees it. Its values have no marks.
type Step struct {
	Type, Host string
	Purpose    Purpose         // of the type
	Deed       Deed            // in a plan
	Args       cty.Value       // in a plan, perhaps partly unknown or a draft; cty.NilVal in a run, and for a task that is done
	Sensitive  []string        // in a plan: the names of the arguments that have a sensitive value
	Results    cty.Value       // in a run, once the task is done; else cty.NilVal
	State      json.RawMessage // in a run: what the task observed before its change; nil if it had nothing to change
	Idle       bool            // in a plan: the state is as wanted already
	Perhaps    bool            // in a plan: it is not known yet whether the task runs
	Interrupts string          // in a plan: the host of a serving member that the change takes out of service
}

// StartProbe is a trial start of etcd on the host of a new member, before the old member is removed.
type StartProbe struct {
	Host   string // "" means that no probe is needed
	Edits  []Step // the tasks that are going to write the files of the new member, in their order
	WhyNot string // why no safe probe exists; "" if one does
}

// StartProber plans and makes start probes. It belongs to the run and not to a task, so that no playbook can forget it.
type StartProber interface {
	// Plan returns the probes for the changes of a plan, by the index of the change that each has to precede.
	Plan(c Cluster, changes []Step) map[int]StartProbe
	// Probe makes one on the host of h, whose member does not serve, and puts everything back. An error that wraps
	// conn.ErrOutcomeUnknown says that something may be left for Withdraw.
	Probe(ctx context.Context, h Hands, p StartProbe) error
	// Withdraw puts back what an interrupted probe has left on the host, if anything.
	Withdraw(ctx context.Context, h Hands) error
}
