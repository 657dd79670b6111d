package page

import (
	"encoding/json"
	"fmt"
	"html/template"
	"strings"
	"time"
	"unicode"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/etcdplay/etcdplay/cmd/internal/rehearsal"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Format is the version of Data.
const Format = 1

// Data is the values of a page for programs. It is the JSON text of the page's element with the
// ID "data". Times are in UTC.
type Data struct {
	Format    int               `json:"etcdplay_page"`
	Etcdplay  string            `json:"etcdplay"`
	Made      time.Time         `json:"made"`
	Run       string            `json:"run,omitempty"` // ID, also of a plan
	State     runs.RunState     `json:"state,omitempty"`
	Playbook  string            `json:"playbook"`
	Cluster   string            `json:"cluster"`
	Hash      string            `json:"plan_hash,omitempty"`
	Approvals []runs.Approval   `json:"approvals,omitempty"`
	Started   *time.Time        `json:"started,omitempty"`
	Ended     *time.Time        `json:"ended,omitempty"`
	Exposed   float64           `json:"exposed_seconds"`
	Processes []DataProcess     `json:"processes,omitempty"`
	Budgets   []DataBudget      `json:"budgets,omitempty"`
	Steps     []DataStep        `json:"steps,omitempty"`
	Outputs   json.RawMessage   `json:"outputs,omitempty"`
	Rehearsal *rehearsal.Result `json:"rehearsal,omitempty"`
}

// DataProcess is a process that has worked on a run.
type DataProcess struct {
	Operation string    `json:"operation"`
	User      string    `json:"user"`
	Began     time.Time `json:"began"`
	Ended     time.Time `json:"ended"`
}

// DataBudget is the cluster's budget from a moment on.
type DataBudget struct {
	At time.Time `json:"at"`
	world.Budget
}

// DataStep is a task.
type DataStep struct {
	Address  string        `json:"address"`
	Type     string        `json:"type,omitempty"`
	Host     string        `json:"host,omitempty"`
	Planned  string        `json:"planned,omitempty"` // what the plan said that it does
	Expected float64       `json:"expected_seconds,omitempty"`
	Attempts []DataAttempt `json:"attempts,omitempty"`
}

// DataAttempt is the end of an attempt.
type DataAttempt struct {
	Status  runs.Status `json:"status"`
	Changed bool        `json:"changed,omitempty"`
	Ended   time.Time   `json:"ended"`
	Seconds float64     `json:"seconds"`
	Message string      `json:"message,omitempty"`
}

func newData(c *Content, t *tree) (*Data, error) {
	d := &Data{Format: Format, Etcdplay: c.Version, Made: c.Made.UTC(), Rehearsal: c.Rehearsal}
	if f := c.Plan; f != nil {
		d.Run, d.Playbook, d.Cluster, d.Hash = f.Plan.Run.ID, f.Plan.Playbook.Name, f.Plan.Cluster.Name, f.Hash
	}
	if r := c.Run; r != nil {
		if err := d.addRun(r); err != nil {
			return nil, err
		}
	}
	if r := c.Rehearsal; r != nil {
		d.Playbook, d.Cluster = r.Playbook, r.Cluster
	}
	for _, s := range t.steps {
		x := DataStep{Address: s.Address, Type: s.taskType(), Host: s.host()}
		if p := s.Plan; p != nil {
			x.Planned = plannedOutcome(p).Word
			if p.Expected != nil {
				x.Expected = p.Expected.Seconds
			}
		}
		for _, a := range s.Tries {
			x.Attempts = append(x.Attempts, DataAttempt{Status: a.Status, Changed: a.Changed, Ended: a.At.UTC(), Seconds: a.Elapsed.Seconds(), Message: a.Message})
		}
		d.Steps = append(d.Steps, x)
	}
	return d, nil
}

func (d *Data) addRun(r *runs.Record) error {
	started, ended := r.Started.UTC(), r.Ended.UTC()
	d.Run, d.State, d.Playbook, d.Cluster, d.Hash = r.Identity.ID, r.State, r.Playbook.Name, r.Cluster, r.PlanHash
	d.Approvals, d.Started, d.Ended, d.Exposed = r.Approvals, &started, &ended, r.Exposed.Seconds()
	for _, p := range r.Processes {
		d.Processes = append(d.Processes, DataProcess{p.Operation, p.User, p.At.UTC(), p.Ended.UTC()})
	}
	for _, b := range r.Budgets {
		d.Budgets = append(d.Budgets, DataBudget{b.At.UTC(), b.Budget})
	}
	if len(r.Outputs) == 0 {
		return nil
	}
	v := cty.ObjectVal(r.Outputs)
	var err error
	d.Outputs, err = ctyjson.Marshal(v, v.Type())
	return err
}

// script returns the data as the content of a script element. Characters that the page shows
// otherwise are escaped, so that the values stay as they are.
func (d *Data) script() (template.JS, error) {
	text, err := json.Marshal(d) // escapes <, > and &
	if err != nil {
		return "", err
	}
	var b strings.Builder
	for _, r := range string(text) {
		if unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) || r == '\ufeff' {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return template.JS(b.String()), nil
}
