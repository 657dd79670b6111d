package report

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Text returns everything that is recorded of a run.
func Text(r *runs.Record) string {
	var b strings.Builder
	b.WriteString(Status(r))
	fmt.Fprintf(&b, "\nWhat was run\n\n")
	fmt.Fprintf(&b, "  tool       etcdplay %s, in %s\n", r.Invocation.Tool, r.Invocation.Dir)
	fmt.Fprintf(&b, "  playbook   %s\n", r.Playbook.Digest)
	fmt.Fprintf(&b, "  inventory  %s (%s)\n", r.Inventory, r.Invocation.Inventory)
	for _, path := range slices.Sorted(maps.Keys(r.Templates)) {
		fmt.Fprintf(&b, "  template   %s (%s)\n", r.Templates[path], path)
	}
	for _, c := range r.Changes {
		fmt.Fprintf(&b, "  site       %s\n", render.Change(c))
	}
	for _, in := range r.Inputs {
		value := "(sensitive)"
		if !in.Sensitive {
			value = render.Value(in.Value, nil)
		}
		fmt.Fprintf(&b, "  variable   %s = %s (%s)\n", in.Name, value, in.Source)
	}
	b.WriteString("\nTasks\n\n")
	b.WriteString(taskTable(r))
	if len(r.Outputs) > 0 {
		b.WriteString("\nOutputs\n\n")
		for _, name := range slices.Sorted(maps.Keys(r.Outputs)) {
			fmt.Fprintf(&b, "  %s = %s\n", name, render.Value(r.Outputs[name], nil))
		}
	}
	return b.String()
}

func taskTable(r *runs.Record) string {
	var b strings.Builder
	for _, t := range r.History {
		place := t.Phase
		if t.Place != engine.InPhase && t.Place != "" {
			place += " (" + string(t.Place) + ")"
		}
		how := string(t.How)
		if t.Changed {
			how += ", changed"
		}
		fmt.Fprintf(&b, "  %s\t%s\t%s\t%s%s\t%s\t%s\t%s\n", t.At.UTC().Format(time.RFC3339), place, t.Address,
			t.Type, prose.OnHost(t.Host), t.Status, how, render.Span(t.Elapsed))
	}
	return Table(b.String()) + listMessages(r)
}

// listMessages returns the playbook's messages and the causes of failures, with the output of commands.
func listMessages(r *runs.Record) string {
	var messages []string
	for _, t := range r.History {
		message := "\n  " + t.Address + ": " + strings.ReplaceAll(t.Message, "\n", "\n    ") + "\n"
		isListed := slices.ContainsFunc(messages, func(earlier string) bool { return strings.HasPrefix(earlier, message) })
		if t.Message != "" && !isListed {
			messages = append(messages, message)
		}
	}
	return strings.Join(messages, "")
}

// Records returns the same as records.
func Records(r *runs.Record) []render.Record {
	all := []render.Record{Record(r)}
	for _, t := range r.History {
		rec := render.Record{
			Message: t.Address + ": " + string(t.Status), Type: "task_end", Run: r.Identity.ID, Phase: t.Phase, Place: string(t.Place),
			Task: t.Address, TaskType: t.Type, Effect: string(t.Effect), Host: t.Host, Status: string(t.Status), How: string(t.How),
			Changed: &t.Changed, Seconds: t.Elapsed.Seconds(),
		}
		data := map[string]any{"at": t.At.UTC(), "results": render.Outputs([]runs.PlannedOutput{{Name: t.Address, Value: t.Results}})[t.Address].Value}
		if t.Message != "" {
			data["message"] = t.Message
		}
		rec.Data = data
		all = append(all, rec)
	}
	var outs []runs.PlannedOutput
	for _, name := range slices.Sorted(maps.Keys(r.Outputs)) {
		outs = append(outs, runs.PlannedOutput{Name: name, Value: r.Outputs[name]})
	}
	return append(all, render.Record{Message: "outputs", Type: "outputs", Run: r.Identity.ID, Outputs: render.Outputs(outs)})
}

// runRecord is a run in the output of --json.
type runRecord struct {
	Run       string        `json:"run"`
	State     runs.RunState `json:"state"`
	Playbook  string        `json:"playbook"`
	Version   string        `json:"version,omitempty"`
	Cluster   string        `json:"cluster"`
	Fleet     string        `json:"fleet,omitempty"`
	User      string        `json:"user"`
	Started   time.Time     `json:"started"`
	Ended     time.Time     `json:"ended"`
	Phase     string        `json:"phase,omitempty"`
	Folder    string        `json:"folder"`
	Open      string        `json:"open_task,omitempty"`
	Failed    string        `json:"failed_task,omitempty"`
	Why       string        `json:"failure,omitempty"`
	Overrides []string      `json:"overrides,omitempty"`
	// LeftHooks have not finished their after tasks.
	LeftHooks []runs.LeftHook `json:"left_hooks,omitempty"`
	// TakenOverBy is set once this machine has learned of a takeover.
	TakenOverBy *runs.Takeover `json:"taken_over_by,omitempty"`
	// Hosts are the machines that the run connected to.
	Hosts []runs.Contact `json:"hosts,omitempty"`
	// Plan is the hash of the plan, and Approvals who has approved it.
	Plan      string          `json:"plan_hash,omitempty"`
	Approvals []runs.Approval `json:"approvals,omitempty"`
}

// Record returns the record of --json about a run.
func Record(r *runs.Record) render.Record {
	rec := runRecord{
		Run: r.Identity.ID, State: r.State, Playbook: r.Playbook.Name, Version: r.Playbook.Version, Cluster: r.Cluster,
		User: r.Identity.User, Started: r.Started, Ended: r.Ended, Phase: r.Phase, Folder: r.Dir, Overrides: r.Overrides, Hosts: r.Contacts,
		Fleet: r.Fleet, Plan: r.PlanHash, Approvals: r.Approvals, LeftHooks: r.LeftHooks, TakenOverBy: r.TakenOverBy,
	}
	if r.Open != nil {
		rec.Open = r.Open.Address
	}
	if r.Failure != nil {
		rec.Failed, rec.Why = r.Failure.Address, r.Failure.Message
	}
	return render.Record{Message: r.Identity.ID + ": " + string(r.State), Type: "run", Run: r.Identity.ID, Data: rec}
}
