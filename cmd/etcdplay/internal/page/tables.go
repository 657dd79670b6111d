package page

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// table is a table with a heading.
type table struct {
	Title string
	Open  bool
	Head  []string
	Rows  [][]string
}

func tablesOf(c *Content, plan *planfile.Plan) []table {
	var all []table
	add := func(title string, open bool, head []string, rows [][]string) {
		if len(rows) > 0 {
			all = append(all, table{title, open, head, rows})
		}
	}
	r := c.Run
	if r != nil {
		add("Outputs", true, []string{"Output", "Value"}, outputRows(r, plan))
	} else if plan != nil {
		add("Outputs", true, []string{"Output", "Value"}, plannedOutputRows(plan))
	}
	add("Variables", false, []string{"Variable", "Value", "From"}, inputRows(r, plan))
	if r != nil {
		var rows [][]string
		for _, a := range r.Answers {
			answer := "no"
			if a.Yes {
				answer = "yes"
			}
			if a.Answer != "" && a.Answer != answer {
				answer += fmt.Sprintf(" (%q)", a.Answer)
			}
			rows = append(rows, []string{utc(a.At), a.Question, answer, a.By})
		}
		add("Questions and answers", true, []string{"Time", "Question", "Answer", "By"}, rows)
		rows = nil
		for _, o := range r.Overrides {
			rows = append(rows, []string{o})
		}
		add("Accepted on the operator's responsibility", true, []string{"What"}, rows)
		rows = nil
		for i, p := range r.Processes {
			how := "ended"
			if i == len(r.Processes)-1 && r.State == runs.RunGoing {
				how = "last record"
			}
			rows = append(rows, []string{p.Operation, p.User, utc(p.At), utc(p.Ended) + " (" + how + ")", span(p.Ended.Sub(p.At))})
		}
		add("Processes that worked on the run", len(rows) > 1, []string{"Command", "By", "Started", "Ended", "Took"}, rows)
		rows = nil
		for _, h := range r.Contacts {
			rows = append(rows, []string{h.Host, h.Address, h.Key})
		}
		add("Machines contacted", false, []string{"Host", "Address", "Host key"}, rows)
	}
	add("Members as the plan found them", false, []string{"Member", "ID", "State", "Release", "Peer URLs"}, memberRows(plan))
	add("Versions and digests", false, []string{"What", "Version or digest"}, originRows(r, plan, hashOf(c)))
	return all
}

func outputRows(r *runs.Record, plan *planfile.Plan) [][]string {
	sensitive := map[string]bool{}
	if plan != nil {
		for _, o := range plan.Outputs {
			sensitive[o.Name] = o.Sensitive
		}
	}
	var rows [][]string
	for _, name := range slices.Sorted(maps.Keys(r.Outputs)) {
		rows = append(rows, []string{name, formatValue(r.Outputs[name], sensitive[name], nil)})
	}
	return rows
}

func plannedOutputRows(plan *planfile.Plan) [][]string {
	var rows [][]string
	for _, o := range plan.Outputs {
		v, err := o.Value.Decode()
		rows = append(rows, []string{o.Name, formatValue(v, err != nil || o.Sensitive, o.Waits)})
	}
	return rows
}

func inputRows(r *runs.Record, plan *planfile.Plan) [][]string {
	var rows [][]string
	if r != nil {
		for _, in := range r.Inputs {
			rows = append(rows, []string{in.Name, formatValue(in.Value, in.Sensitive, nil), in.Source})
		}
		return rows
	}
	if plan == nil {
		return nil
	}
	for _, in := range plan.Inputs {
		v, err := in.Value.Decode()
		rows = append(rows, []string{in.Name, formatValue(v, err != nil || in.Sensitive, nil), in.Source})
	}
	return rows
}

func memberRows(plan *planfile.Plan) [][]string {
	if plan == nil {
		return nil
	}
	var rows [][]string
	for _, m := range plan.Cluster.Members {
		state := "healthy"
		if !m.Healthy {
			state = "not healthy"
		}
		if m.Learner {
			state += ", learner"
		}
		rows = append(rows, []string{m.Name, m.ID, state, m.Version, strings.Join(m.PeerURLs, " ")})
	}
	return rows
}

func originRows(r *runs.Record, plan *planfile.Plan, hash string) [][]string {
	var rows [][]string
	add := func(what, value string) {
		if value != "" {
			rows = append(rows, []string{what, value})
		}
	}
	add("Hash of the plan", hash)
	var templates map[string]string
	switch {
	case r != nil:
		add("etcdplay", r.Invocation.Tool)
		add("Playbook "+r.Playbook.File, r.Playbook.Digest)
		add("Inventory "+r.Invocation.Inventory, r.Inventory)
		templates = r.Templates
		for _, c := range r.Changes {
			add("Site", render.Change(c))
		}
	case plan != nil:
		add("etcdplay", plan.Etcdplay)
		add("Playbook "+plan.Playbook.File, plan.Playbook.Digest)
		add("Inventory "+plan.Invocation.Inventory, plan.Inventory)
		templates = plan.Templates
		for _, c := range plan.Changes {
			add("Site", render.Change(c))
		}
	}
	for _, path := range slices.Sorted(maps.Keys(templates)) {
		add("Template "+path, templates[path])
	}
	return rows
}

// hashOf returns the whole hash of the plan; the top of the page has its beginning.
func hashOf(c *Content) string {
	switch {
	case c.Run != nil:
		return c.Run.PlanHash
	case c.Plan != nil:
		return c.Plan.Hash
	}
	return ""
}
