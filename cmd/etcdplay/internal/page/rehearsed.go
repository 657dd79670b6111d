package page

import (
	"fmt"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/internal/rehearsal"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// rehearsalView is what only a rehearsal has.
type rehearsalView struct {
	Findings []rehearsal.Finding
	Changes  []rehearsedStep // the steps that changed something
	Stops    []stopView
}

type rehearsedStep struct {
	Number               int
	Address, Host        string
	Took, Exposed, Stall string
}

// stopView is what an operator does if the run stops at a step.
type stopView struct {
	Number   int
	Step     string
	Host     string
	Killed   string
	Class    string
	Result   string
	Commands []string
	Message  string
}

func newRehearsalView(r *rehearsal.Result) *rehearsalView {
	faults := lists.Filter(r.Findings, func(f rehearsal.Finding) bool { return !f.Note })
	notes := lists.Filter(r.Findings, func(f rehearsal.Finding) bool { return f.Note })
	v := &rehearsalView{Findings: append(faults, notes...)} // notes last
	numbers := map[string]int{}
	for _, s := range r.Steps {
		numbers[s.Address] = s.Number
		if !s.Changed {
			continue
		}
		v.Changes = append(v.Changes, rehearsedStep{
			Number: s.Number, Address: s.Address, Host: s.Host, Took: span(seconds(s.Seconds)),
			Exposed: dash(s.Exposed), Stall: dash(s.Stall),
		})
	}
	for _, s := range r.Stops {
		x := stopView{Number: numbers[s.Address], Step: s.Address, Host: s.Host, Killed: s.Killed, Commands: s.Commands, Message: s.Message, Class: "good"}
		x.Result = "succeeded after " + span(seconds(s.Seconds))
		if s.Status != runs.OK {
			x.Class, x.Result = "bad", string(s.Status)+" after "+span(seconds(s.Seconds))
		}
		v.Stops = append(v.Stops, x)
	}
	return v
}

// dash formats seconds; none are a dash.
func dash(s float64) string {
	if s <= 0 {
		return "–"
	}
	return span(seconds(s))
}

func rehearsalTop(r *rehearsal.Result) top {
	playbook := strings.TrimSuffix(path.Base(r.Playbook), ".hcl")
	x := top{Kind: "Rehearsal", Class: "good", State: "succeeded", Name: nameOf(playbook, r.Cluster), Why: r.Message}
	data := "without data"
	if r.Data != "" {
		data = "with " + r.Data
	}
	took := ""
	if r.Seconds > 0 {
		took = " after " + span(seconds(r.Seconds))
	}
	x.Lead = fmt.Sprintf("%s was rehearsed on a copy of cluster %s %s, and succeeded there%s.", playbook, r.Cluster, data, took)
	if r.Status != runs.OK {
		x.Class, x.State = "bad", string(r.Status)
		x.Lead = fmt.Sprintf("%s was rehearsed on a copy of cluster %s %s, and %s there%s.", playbook, r.Cluster, data, endOf(r.Status), took)
	}
	if n := r.Faults(); n > 0 {
		x.Class = "bad"
		x.Lead += fmt.Sprintf(" Correct %s before the real run.", prose.Count(n, "finding"))
	}
	enough := lists.Count(r.Stops, func(s rehearsal.Stop) bool { return s.Status == runs.OK })
	switch n := len(r.Stops); {
	case n == 0:
	case enough == n:
		x.Lead += fmt.Sprintf(" It was stopped at each of its %d changes, and could be resumed every time.", n)
	default:
		x.Class = "bad"
		x.Lead += fmt.Sprintf(" It was stopped at each of its %d changes. At %d of them resuming was not enough: see what to do there.", n, n-enough)
	}
	x.addOutside("Left out", r.LeftOut)
	x.addOutside("Really run", r.RanOutside)
	if n := len(r.LeftOut); n > 0 {
		x.Lead += fmt.Sprintf(" It left out %s that a sandbox cannot isolate.", prose.Count(n, "step"))
	}
	x.add("Cluster", r.Cluster)
	x.add("Hosts", strings.Join(r.Hosts, ", "))
	x.add("Data", r.Data)
	x.add("Tolerated no failure", dash(r.Exposed))
	x.add("Longest time without a write", dash(r.Stall))
	x.add("Started", utc(r.Began))
	return x
}

// addOutside adds a list of tasks that the sandbox could not contain, unless it is empty.
func (x *top) addOutside(label string, tasks []rehearsal.Outside) {
	if len(tasks) > 0 {
		x.Lists = append(x.Lists, render.Fact{Label: label, Texts: lists.Map(tasks, rehearsal.Outside.String)})
	}
}

func endOf(s runs.Status) string {
	if s == runs.Interrupted || s == runs.Refused {
		return "was " + string(s)
	}
	return "failed"
}
