package main

import (
	"fmt"
	"maps"
	"path/filepath"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Nobody has to approve a resume or an abort, so both may only do what was approved. They use the
// playbook and the inventory with which the run began, and the engine compares each change with the
// plan of the run.

// isHeldToPlan reports whether a recorded run was approved, or would need approval now.
func isHeldToPlan(op *operation, r *runs.Record) bool {
	return runs.ChangesCluster(op.program) && (len(r.Approvals) > 0 || op.program.Approval.Required > 0)
}

// refuseOtherPlaybook returns an error if the playbook or a template is not the one of the run.
func refuseOtherPlaybook(op *operation, r *runs.Record) error {
	if op.program.Digest == r.Playbook.Digest && maps.Equal(op.program.Templates, r.Templates) {
		return nil
	}
	return &refusedError{fmt.Sprintf("the playbook or a template has changed since run %s was begun. The change needs approval, so --accept-changes does not accept it. "+
		"Put the original files back; there are copies in %s. Then resume the run; or abort it, and have a new plan approved",
		r.Identity.ID, filepath.Join(r.Dir, "sources"))}
}

// holdToPlan prepares op and env to resume a run as it was approved. A changed inventory is refused if
// it asks for other changes, since the operator would expect these. Otherwise only its ways to connect
// are used: it may also affect what no plan can know.
func (a *app) holdToPlan(in *interrupts, op *operation, env *runs.Env, r *runs.Record, vars []string) error {
	saved, err := planfile.OfRun(r)
	if err == nil && saved != nil {
		env.Approved, err = saved.Plan.RestoreIn(env.StateDir)
	}
	if err != nil {
		return engine.Tag(fmt.Errorf("the plan of run %s cannot be read: %w. To close the run: `etcdplay abort %[1]s`", r.Identity.ID, err), runs.ErrState)
	}
	if op.program.Inventory == r.Inventory {
		return nil
	}
	if _, err := a.planContinuation(in, op, *env, r, false, resuming); err != nil {
		return err
	}
	began, err := a.prepareRecorded(r, vars, true)
	if err != nil {
		return err
	}
	defer began.hosts.Close()
	a.screen.Scrub(op.scrub.String)
	op.program, op.sources = began.program, began.sources
	op.hosts.SetHosts(op.program.Hosts)
	a.printFindings(engine.Diagnostics{{
		Severity: engine.Warning, Summary: "The inventory has changed",
		Detail: "Nobody has approved that, so the run continues with the inventory with which it began. Only addresses, logins and notices are taken from the present one.",
	}}, nil)
	return nil
}
