package planfile

import (
	"fmt"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Identity returns the identity that the run of the plan has.
func (p *Plan) Identity() engine.Identity {
	return engine.Identity{ID: p.Run.ID, StartedAt: p.Run.StartedAt, User: p.Run.User}
}

// Restore returns the plan as the engine had made it, to show it in the same way. Its program has no
// tasks, so it cannot be run.
func (p *Plan) Restore() (*runs.Plan, error) {
	plan := &runs.Plan{
		Program: &engine.Program{
			Name: p.Playbook.Name, Version: p.Playbook.Version, Language: p.Playbook.Language, File: p.Playbook.File, Digest: p.Playbook.Digest,
			Inventory: p.Inventory, Templates: p.Templates, Changes: p.Changes, Read: p.Read, Cluster: engine.Cluster{Name: p.Cluster.Name},
		},
		Identity: p.Identity(), Before: p.Cluster.Budget, Counts: p.Counts, Headline: p.Headline, Decisions: p.Decisions,
	}
	for i := range p.Steps {
		e, err := p.Steps[i].entry()
		if err != nil {
			return nil, fmt.Errorf("the plan is damaged: %s: %w", p.Steps[i].Address, err)
		}
		plan.Entries = append(plan.Entries, e)
	}
	for _, out := range p.Outputs {
		v, err := out.Value.Decode()
		if err != nil {
			return nil, fmt.Errorf("the plan is damaged: output %s: %w", out.Name, err)
		}
		plan.Outputs = append(plan.Outputs, runs.PlannedOutput{Name: out.Name, Value: v, Sensitive: out.Sensitive, Waits: out.Waits})
	}
	for _, text := range p.Notes {
		plan.Notes = append(plan.Notes, engine.Diagnostic{Severity: engine.Warning, Summary: text})
	}
	return plan, nil
}

// RestoreIn is Restore for a run that has etcdplay's own files in stateDir, which may be another folder
// than when the plan was made.
func (p *Plan) RestoreIn(stateDir string) (*runs.Plan, error) { return p.inState(stateDir).Restore() }

// Outlook returns what the document says of the run besides what it does. restored is what Restore
// has returned.
func (p *Plan) Outlook(restored *runs.Plan) *Outlook {
	o := &Outlook{IfStopped: p.IfStopped}
	for i := range p.Steps {
		o.Expected = append(o.Expected, p.Steps[i].Expected)
		o.Stops = append(o.Stops, p.Steps[i].IfStopped)
	}
	o.Total = SumUp(restored, o.Expected, func(*runs.Entry) bool { return false })
	return o
}

func (s *Step) entry() (runs.Entry, error) {
	e := runs.Entry{
		Kind: s.Kind, Depth: s.Depth, Number: s.Number, Address: s.Address, Name: s.Name, Place: s.Place, Type: s.Type,
		Effect: s.Effect, Role: s.Role, Adapts: s.Adapts, Host: s.Host, Perhaps: s.Perhaps, Parallel: s.Parallel, Skipped: s.Skipped, Needed: s.Needed, ByModel: s.ByModel,
		Later: s.Later, Summary: s.Summary, Evidence: s.Evidence, Waits: s.Waits, Checks: s.Checks, Verdict: world.Verdict{Checks: s.Rules},
		Before: s.Before, After: s.After, During: s.During, Own: s.Own, Unjudged: s.Unjudged, Also: s.Also, IsPreparation: s.IsPreparation,
	}
	if s.Action != nil {
		e.Action = engine.Action{Do: s.Action.Do, Whom: s.Action.Whom}
	}
	for _, d := range s.Details {
		e.Details = append(e.Details, engine.Detail{Name: d.Name, Value: d.Value})
	}
	for _, d := range s.Diffs {
		e.Diffs = append(e.Diffs, engine.Diff{Path: d.Path, Action: d.Action, Before: d.Before, After: d.After, Exists: d.Exists, Removed: d.Removed})
	}
	if len(s.Diffs) == 1 && !s.Diffs[0].OfSeveral {
		e.Diff, e.Diffs = &e.Diffs[0], nil
	}
	var err error
	if e.Outline, err = s.Outline.restore(); err != nil {
		return runs.Entry{}, err
	}
	if e.Args, err = decodeOptional(s.Args); err != nil {
		return runs.Entry{}, err
	}
	e.Results, err = decodeOptional(s.Results)
	return e, err
}

func decodeOptional(v *Value) (cty.Value, error) {
	if v == nil {
		return cty.NilVal, nil
	}
	return v.Decode()
}
