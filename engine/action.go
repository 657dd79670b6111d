package engine

import (
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// Actions are what tasks do to members, in the order in which each is done first.
type Actions []actionGroup

type actionGroup = struct {
	Do   string
	Whom []string
}

// Add adds an action; a zero one is left out.
func (as *Actions) Add(a Action) {
	if a.Do == "" {
		return
	}
	if of := lists.Find(*as, func(of actionGroup) bool { return of.Do == a.Do }); of != nil {
		of.Whom = lists.AppendNew(of.Whom, a.Whom)
		return
	}
	*as = append(*as, actionGroup{a.Do, []string{a.Whom}})
}

// Describe returns one text for each kind of action: "start etcd on a, b, c".
func (as Actions) Describe() []string {
	return lists.Map(as, func(a actionGroup) string { return a.Do + " " + strings.Join(a.Whom, ", ") })
}
