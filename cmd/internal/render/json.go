package render

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Record is one line of --json. Level, Message, Timestamp and Type are on every
// line; what else there is depends on Type.
type Record struct {
	Level     string    `json:"@level"` // info, warn, error
	Message   string    `json:"@message"`
	Timestamp time.Time `json:"@timestamp"`
	Type      string    `json:"type"`

	Cluster  string `json:"cluster,omitempty"` // only if a command concerns several
	Run      string `json:"run,omitempty"`
	Phase    string `json:"phase,omitempty"`
	Place    string `json:"place,omitempty"`
	Task     string `json:"task,omitempty"`
	TaskType string `json:"task_type,omitempty"`
	Effect   string `json:"effect,omitempty"`
	Host     string `json:"host,omitempty"`
	Attempt  int    `json:"attempt,omitempty"`
	Status   string `json:"status,omitempty"`
	How      string `json:"how,omitempty"`
	Changed  *bool  `json:"changed,omitempty"`
	// Seconds has passed since the task, the phase or the run began.
	Seconds float64 `json:"seconds,omitempty"`
	// Done and Total are bytes.
	Done  int64 `json:"done,omitempty"`
	Total int64 `json:"total,omitempty"`
	// Exposed is for how many seconds the cluster could not tolerate a failure; it is left
	// out if that is not known.
	Exposed *float64 `json:"exposed_seconds,omitempty"`
	// NoQuorum is the part of Exposed in which the cluster had no quorum.
	NoQuorum float64 `json:"no_quorum_seconds,omitempty"`

	Plan          *EntryRecord            `json:"plan,omitempty"`
	Before        *BudgetRecord           `json:"quorum_before,omitempty"`
	After         *BudgetRecord           `json:"quorum_after,omitempty"`
	Outputs       map[string]OutputRecord `json:"outputs,omitempty"`
	Counts        map[string]int          `json:"counts,omitempty"`
	Headline      map[string][]string     `json:"headline,omitempty"` // the top of a plan: will, tolerates, if_it_fails
	Warnings      []string                `json:"warnings,omitempty"` // of a plan's summary: their titles
	Failure       *FailureRecord          `json:"failure,omitempty"`
	CarryOver     []runs.CarriedValue     `json:"carry_over,omitempty"` // of summary: changes of managed files
	Diagnostic    json.RawMessage         `json:"diagnostic,omitempty"`
	Diagnostics   json.RawMessage         `json:"diagnostics,omitempty"`
	Data          any                     `json:"data,omitempty"` // of commands that print something of their own
	SchemaVersion string                  `json:"ui,omitempty"`   // of type version: the edition of these records
	Tool          string                  `json:"etcdplay,omitempty"`
	Commit        string                  `json:"commit,omitempty"` // of type version: what etcdplay was built from, if known
}

// EntryRecord is a task of a plan.
type EntryRecord struct {
	Number  int               `json:"number,omitempty"`
	Depth   int               `json:"depth,omitempty"`
	Name    string            `json:"name"`
	Needed  bool              `json:"needed"`
	Skipped bool              `json:"skipped,omitempty"`
	Perhaps bool              `json:"perhaps,omitempty"`
	ByModel bool              `json:"by_model,omitempty"`
	Later   bool              `json:"told_during_run,omitempty"`
	Done    bool              `json:"done,omitempty"`
	Open    bool              `json:"open,omitempty"`
	Doubt   string            `json:"would_fail,omitempty"`
	Others  string            `json:"left_as_it_is,omitempty"`
	Summary string            `json:"summary,omitempty"`
	Details map[string]string `json:"details,omitempty"`
	Diff    *DiffRecord       `json:"diff,omitempty"`
	Diffs   []*DiffRecord     `json:"diffs,omitempty"` // of a task that writes several files
	Waits   []string          `json:"waits_for,omitempty"`
	Checks  []string          `json:"checks,omitempty"`
	Verdict []world.Check     `json:"verdict,omitempty"`

	Lists map[string][]string `json:"lists,omitempty"`

	Outline []string `json:"outline,omitempty"` // what a step may do whose rounds, host or member are not known

	AtOnce   int    `json:"at_once,omitempty"`           // how many rounds run at the same time, if several do
	Unjudged bool   `json:"tolerance_unknown,omitempty"` // it is a command on a member's host, or changes unknown members
	LeftOut  string `json:"left_out,omitempty"`          // what it would do, if a rehearsal leaves it out
}

// DiffRecord is a file that a task would write or remove, with only the lines that change.
type DiffRecord struct {
	Path    string `json:"path"`
	Action  string `json:"action"`
	Before  string `json:"before,omitempty"`
	After   string `json:"after,omitempty"`
	Exists  bool   `json:"exists"`
	Removed bool   `json:"removed,omitempty"`
}

// FailureRecord is why a run stopped, and how to continue it.
type FailureRecord struct {
	Task   string        `json:"task,omitempty"`
	Host   string        `json:"host,omitempty"`
	Range  *engine.Range `json:"range,omitempty"`
	Cause  string        `json:"cause"`
	Undone []string      `json:"undone,omitempty"`
	Owing  []string      `json:"owing,omitempty"`
	Spared []string      `json:"spared,omitempty"`
	GoOn   string        `json:"go_on,omitempty"`

	WayBack string `json:"way_back,omitempty"`     // "done" or "unfinished" if the run has turned back
	IsDown  bool   `json:"cluster_down,omitempty"` // no quorum answered when the run stopped
}

// BudgetRecord is the cluster's voters and quorum at one moment.
type BudgetRecord struct {
	world.Budget
	Tolerates int `json:"tolerates"`
}

// OutputRecord is one output; Value is absent if it is sensitive or not known yet.
type OutputRecord struct {
	Value      json.RawMessage `json:"value,omitempty"`
	Sensitive  bool            `json:"sensitive,omitempty"`
	KnownAfter []string        `json:"known_after,omitempty"`
}

// Line is the record as its line, with the line break.
func (r Record) Line() string {
	text, err := prose.JSON(r)
	if err != nil {
		// Every field is a plain value of ours, but Data is a command's.
		panic(fmt.Sprintf("render: record of type %s: %v", r.Type, err))
	}
	return string(text) + "\n"
}

// EventRecord is an event as a record. findings encodes diagnostics.
func EventRecord(ev runs.Event, findings func(engine.Diagnostics) json.RawMessage) Record {
	r := Record{
		Level: "info", Message: eventMessage(ev), Timestamp: ev.Time, Type: string(ev.Kind),
		Run: ev.RunID, Phase: ev.Phase, Place: string(ev.Place), Task: ev.Address, TaskType: ev.Type,
		Effect: string(ev.Effect), Host: ev.Host, Attempt: ev.Attempt, Status: string(ev.Status), How: string(ev.How),
		Seconds: ev.Elapsed.Seconds(), Done: ev.Done, Total: ev.Total,
		Before: budgetRecord(ev.Before), After: budgetRecord(ev.After),
	}
	switch ev.Status {
	case runs.Failed, runs.UnknownEnd, runs.Interrupted, runs.Refused:
		r.Level = "error"
	}
	switch ev.Kind {
	case runs.TaskEnd:
		r.Changed = &ev.Changed
		if ev.How == runs.Ignored {
			r.Level = "warn"
		}
	case runs.Summary:
		r.CarryOver = ev.CarryOver
		if exposed := ev.Exposed.Seconds(); exposed > 0 || !ev.Blind {
			r.Exposed, r.NoQuorum = &exposed, ev.NoQuorum.Seconds()
		}
	case runs.Finding:
		if ev.Status == runs.OK { // a playbook's message
			r.Type = "message"
			break
		}
		r.Level = "warn"
		if ev.Diagnostics.HasErrors() {
			r.Level = "error"
		}
	}
	if f := ev.Failure; f != nil {
		r.Failure = &FailureRecord{Task: f.Address, Host: f.Host, Range: f.Subject, Cause: f.Cause, Undone: f.Undone, Owing: f.Owing, Spared: f.Spared, GoOn: f.GoOn, WayBack: f.WayBack, IsDown: f.IsDown}
	}
	if ev.Entry != nil {
		r.Plan = entryRecord(ev.Entry)
	}
	if len(ev.Outputs) > 0 {
		r.Outputs = Outputs(ev.Outputs)
	}
	if len(ev.Diagnostics) > 0 {
		r.Diagnostics = findings(ev.Diagnostics)
	}
	return r
}

func eventMessage(ev runs.Event) string {
	if ev.Message != "" {
		return ev.Message
	}
	switch ev.Kind {
	case runs.PhaseStart:
		return "phase " + ev.Phase
	case runs.PhaseEnd:
		return fmt.Sprintf("phase %s: %s", ev.Phase, ev.Status)
	case runs.TaskEnd:
		return fmt.Sprintf("%s: %s", ev.Address, ev.Status)
	case runs.Summary:
		return fmt.Sprintf("run %s: %s", ev.RunID, ev.Status)
	case runs.OutputsKnown:
		return "outputs"
	case runs.RunStart:
		return "run " + ev.RunID
	}
	return cmp.Or(ev.Address, string(ev.Kind))
}

// PlanRecords is a plan: its tasks, its outputs, its counts.
func PlanRecords(p *runs.Plan, now time.Time) []Record {
	var rs []Record
	if read := p.Program.Read; read != "" {
		rs = append(rs, Record{Level: "info", Message: readFromHosts(read), Timestamp: now, Type: "installation", Run: p.Identity.ID})
	}
	for _, c := range p.Program.Changes {
		rs = append(rs, Record{Level: "info", Message: Change(c), Timestamp: now, Type: "site_change", Run: p.Identity.ID, Task: c.Task, Data: c})
	}
	phase := ""
	for i := range p.Entries {
		e := &p.Entries[i]
		if e.Kind == runs.PhaseEntry {
			phase = e.Name
			continue
		}
		rs = append(rs, Record{
			Level: "info", Message: plannedMessage(e), Timestamp: now, Type: "task_planned",
			Run: p.Identity.ID, Phase: phase, Place: string(e.Place), Task: e.Address, TaskType: e.Type,
			Effect: string(e.Effect), Host: e.Host, Plan: entryRecord(e),
			Before: budgetRecord(e.Before), After: budgetRecord(e.After),
		})
		if e.Own || e.Parallel > 1 {
			if n := p.AtOnce(e); n > 1 {
				rs[len(rs)-1].Plan.AtOnce = n
			}
		}
	}
	if len(p.Failed) == 0 {
		rs = append(
			rs,
			Record{Level: "info", Message: "outputs", Timestamp: now, Type: "outputs", Run: p.Identity.ID, Outputs: Outputs(p.Outputs)},
			Record{Level: "info", Message: Counts(p.Counts), Timestamp: now, Type: "summary", Run: p.Identity.ID, Status: "planned", Counts: countsRecord(p.Counts), Headline: headlineRecord(p), Warnings: listWarnings(p)},
		)
	}
	return rs
}

// RefusedResume is the end of a resume that its plan has refused.
func RefusedResume(p *runs.Plan, now time.Time) Record {
	return Record{
		Level: "error", Message: p.Advice + " " + p.GoOn, Timestamp: now, Type: "summary", Run: p.Identity.ID, Status: string(runs.Refused),
		Failure: &FailureRecord{Task: p.Failed[0].Task, Range: p.Failed[0].Subject, Cause: p.Failed[0].Detail, GoOn: p.GoOn},
	}
}

func headlineRecord(p *runs.Plan) map[string][]string {
	m := map[string][]string{}
	for _, f := range Headline(p) {
		m[strings.ReplaceAll(strings.ToLower(f.Label), " ", "_")] = f.Texts
	}
	if len(p.Later) > 0 {
		m["checks"] = p.Later
	}
	if p.Headline.Text != "" {
		m["text"] = []string{Lead(p)}
	}
	return m
}

func countsRecord(c runs.Counts) map[string]int {
	m := map[string]int{
		"reads": c.Reads, "checks": c.Checks, "changes": c.Changes,
		"destructive": c.Destructive, "questions": c.Questions,
	}
	if c.Done+c.Open > 0 {
		m["done"], m["open"] = c.Done, c.Open
	}
	return m
}

func plannedMessage(e *runs.Entry) string {
	s := effectWord(e) + " " + e.Address + prose.OnHost(e.Host)
	if e.Summary != "" {
		s += ": " + sourceOf(e) + e.Summary
	}
	return s
}

func entryRecord(e *runs.Entry) *EntryRecord {
	r := &EntryRecord{
		Number: e.Number, Depth: e.Depth, Name: e.Name, Needed: e.Needed, Skipped: e.Skipped, Perhaps: e.Perhaps,
		ByModel: e.ByModel, Done: e.Recorded, Open: e.Open, Doubt: e.Doubt, Others: e.Others, Later: e.Later, Summary: e.Summary, Waits: e.Waits, Checks: e.Checks, Verdict: e.Verdict.Checks,
		Outline: outlineLines(e), Unjudged: e.Unjudged || hasUnknownTolerance(*e), LeftOut: e.LeftOut, Lists: e.Lists,
	}
	for _, d := range e.Details {
		if r.Details == nil {
			r.Details = map[string]string{}
		}
		r.Details[d.Name] = d.Value
	}
	if e.Diff != nil {
		r.Diff = diffRecord(*e.Diff)
	}
	r.Diffs = lists.Map(e.Diffs, diffRecord)
	return r
}

func diffRecord(d engine.Diff) *DiffRecord {
	d, _ = d.Changes()
	return &DiffRecord{Path: d.Path, Action: d.Action, Before: d.Before, After: d.After, Exists: d.Exists, Removed: d.Removed}
}

func budgetRecord(b *world.Budget) *BudgetRecord {
	if b == nil {
		return nil
	}
	return &BudgetRecord{Budget: *b, Tolerates: b.Tolerance()}
}

// Outputs is the outputs of a plan or a run, by name.
func Outputs(outs []runs.PlannedOutput) map[string]OutputRecord {
	m := map[string]OutputRecord{}
	for _, o := range outs {
		r := OutputRecord{Sensitive: o.Sensitive, KnownAfter: o.Waits}
		if !o.Sensitive {
			r.Value = valueJSON(o.Value)
		}
		m[o.Name] = r
	}
	return m
}

// valueJSON is nil where any part of v is sensitive or not known.
func valueJSON(v cty.Value) json.RawMessage {
	if v == cty.NilVal || v.ContainsMarked() || !v.IsWhollyKnown() {
		return nil
	}
	raw, err := ctyjson.SimpleJSONValue{Value: v}.MarshalJSON()
	if err != nil {
		return nil
	}
	return raw
}
