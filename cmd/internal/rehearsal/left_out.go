package rehearsal

import (
	"fmt"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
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
	return fmt.Sprintf("%s (%s%s): %s", o.Address, o.Type, prose.OnHost(o.Host), o.Does)
}

// OutsideOf returns the tasks that a run in a sandbox has left out, and those that it has run because
// they ask for it.
func OutsideOf(run *runs.Record) (leftOut, ran []Outside) {
	for _, t := range run.Outside {
		list := &leftOut
		if t.Ran {
			list = &ran
		}
		*list = lists.AppendNew(*list, Outside{Address: t.Task, Type: t.Type, Host: t.Host, Does: t.Does})
	}
	return leftOut, ran
}
