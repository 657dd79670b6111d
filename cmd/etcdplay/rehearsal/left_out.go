package rehearsal

import (
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine/runs"
)

// Outside is a task that a sandbox cannot contain.
type Outside struct {
	Address string `json:"address"`
	Type    string `json:"type"`
	Host    string `json:"host,omitempty"`
	Does    string `json:"does"` // "runs a command"
}

// String returns the task as a line of a list.
func (o Outside) String() string {
	on := ""
	if o.Host != "" {
		on = " on " + o.Host
	}
	return fmt.Sprintf("%s (%s%s): %s", o.Address, o.Type, on, o.Does)
}

// OutsideOf returns the tasks that a run in a sandbox has left out, and those that it has run because
// they ask for it.
func OutsideOf(run *runs.Record) (leftOut, ran []Outside) {
	for _, t := range run.Outside {
		list := &leftOut
		if t.Ran {
			list = &ran
		}
		if o := (Outside{Address: t.Task, Type: t.Type, Host: t.Host, Does: t.Does}); !slices.Contains(*list, o) {
			*list = append(*list, o)
		}
	}
	return leftOut, ran
}
