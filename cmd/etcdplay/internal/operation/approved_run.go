package operation

import (
	"fmt"
	"maps"
	"path/filepath"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Nobody has to approve a resume or an abort, so both may only do what was approved. They use the
// playbook and the inventory with which the run began, and the engine compares each change with the
// plan of the run.

// isHeldToPlan reports whether the past run was approved, or would need approval now.
func (op *Operation) isHeldToPlan() bool {
	return !op.Rehearsal && runs.ChangesCluster(op.Program) && (len(op.Past.Approvals) > 0 || op.Program.Approval.Required > 0 && !LeavesCluster(op.Program))
}

// refuseOtherPlaybook returns an error if the playbook or a template is not the one of the past run.
func (op *Operation) refuseOtherPlaybook() error {
	r := op.Past
	if op.Program.Digest == r.Playbook.Digest && maps.Equal(op.Program.Templates, r.Templates) {
		return nil
	}
	return exit.Refusef("the playbook or a template has changed since run %s was started. "+
		"The change needs approval, so --accept-changes does not accept it. Put the original files back; there are copies in %s. "+
		"Then resume the run; or abort it, and have a new plan approved",
		r.Identity.ID, filepath.Join(r.Dir, "sources"))
}

// holdToPlan prepares to resume the past run as it was approved. A changed inventory is refused if
// it asks for other changes, since the operator would expect these; plan finds that. Otherwise only its
// ways to connect are used: it may also affect what no plan can know.
func (op *Operation) holdToPlan(plan func() (*runs.Plan, error)) error {
	r := op.Past
	saved, err := planfile.OfRun(r)
	if err == nil && saved != nil {
		op.approved, err = saved.Plan.RestoreIn(op.state)
	}
	if err != nil {
		return engine.Tag(fmt.Errorf("the plan of run %s cannot be read: %w. To close the run: %s", r.Identity.ID, err, advice.Inline("abort", r.Identity.ID)), runs.ErrState)
	}
	if op.Program.Inventory == r.Inventory {
		return nil
	}
	if _, err := plan(); err != nil {
		return err
	}
	began, err := Bind(op.site, Source{Past: r, Target: op.Target, timeouts: op.Timeouts, asBegun: true, skipsHooks: op.SkipHooks, job: op.Job})
	if err != nil {
		return err
	}
	defer began.Close()
	op.site.View.Scrub(op.Scrub.String)
	op.Program, op.Sources, op.Invocation.SkipHooks = began.Program, began.Sources, began.Invocation.SkipHooks
	op.scrubHookValues()
	op.Hosts.SetCluster(op.Program.Cluster, op.Program.Hosts)
	if op.Program.Inventory != r.Inventory && op.Bound.Digest == began.Bound.Digest {
		return nil // only the files of skipped hooks are missing in its digest
	}
	op.warn("The inventory has changed",
		"Nobody has approved the change, so the run continues with the inventory that it started with. "+
			"Only addresses, credentials and notification settings are taken from the current inventory.")
	return nil
}
