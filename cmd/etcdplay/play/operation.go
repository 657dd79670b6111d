package play

import (
	"context"
	"errors"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Operation is one run, from its files to its end. It is planned once and run once. Only Stop may be
// called while another method is at work.
type Operation struct {
	op    *operation.Operation
	view  *view
	event func(runs.Event)
}

// ID returns the ID of the run, by which it is resumed or aborted.
func (o *Operation) ID() string { return o.op.Identity.ID }

// Plan reads the cluster and its hosts, changes nothing, and returns what a run would do. If the run
// would fail or be refused, the error says why.
func (o *Operation) Plan(ctx context.Context) (*Plan, error) {
	p, err := o.op.Plan(ctx, nil)
	if err != nil {
		return nil, o.view.explain(o.locate(err))
	}
	if p.Plan == nil { // another process works on the run
		return nil, &runs.LockedError{Cluster: o.op.Program.Cluster.Name}
	}
	o.view.Findings(operation.ListNewNotes(p.Plan), o.op.Sources)
	return &Plan{plan: p, text: o.view.clean(render.Paint{}.Plan(p.Plan, "run "+o.ID(), p.Outlook))}, nil
}

// locate returns the error of a plan that has failed with its findings, which name the place.
func (o *Operation) locate(err error) error {
	if shown, ok := errors.AsType[*exit.ShownError](err); ok {
		return errors.Join(&exit.FindingsError{Code: shown.Code, Findings: shown.Failed, Sources: o.op.Sources}, shown.Cause)
	}
	return err
}

// Run carries out the plan that Plan has returned. It does not ask whether it should. The end of ctx
// stops it at once, like the second Ctrl-C. After an error, the run can be resumed if it has begun.
func (o *Operation) Run(ctx context.Context, p *Plan) (Result, error) {
	if p == nil {
		p = &Plan{} // which is refused
	}
	end, err := o.op.Run(ctx, p.plan, func(ev runs.Event) {
		if o.event != nil {
			ev.Entry, ev.Outputs = nil, nil // they have values and diffs as they are, with secrets
			o.event(ev)
		}
	})
	return Result{Outputs: end.Outputs, Members: end.Members}, o.view.explain(err)
}

// Stop is the first Ctrl-C: the running task finishes, rescue and always are run, and Run returns.
// After Stop, Run begins nothing.
func (o *Operation) Stop() { o.op.Stop() }

// Close ends the connections, and waits until the notices of the inventory are sent.
func (o *Operation) Close() { o.view.Findings(o.op.Close(), nil) }

// Plan is what a run would do.
type Plan struct {
	plan *operation.Plan
	text string
}

// String returns the plan as etcdplay plan prints it.
func (p *Plan) String() string { return p.text }

// MayChange reports whether the run may change something. If not, etcdplay run does not ask.
func (p *Plan) MayChange() bool { return p.plan.MayChange() }

// Save writes the plan of a new run to a file, as etcdplay plan -o does. People can approve that, and
// Open takes it in place of the playbook.
func (p *Plan) Save(path string) error {
	if p.plan.File == nil {
		return errors.New("only the plan of a new run can be saved")
	}
	data, err := p.plan.File.Write()
	if err != nil {
		return err
	}
	return site.ReplaceFile(path, data)
}

// Result is what a run has left.
type Result struct {
	// Outputs are those of the playbook. Sensitive ones have the mark engine.Sensitive, and their true
	// values: do not log them.
	Outputs map[string]cty.Value
	// Members are the hosts that are members now, if the inventory has others and needs correcting.
	Members []string
}
