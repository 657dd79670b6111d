package operation

import (
	"context"
	"sync"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/approval"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Operation is one request on its way through Plan, Check, Run and Close. Each is called once, in
// this order; Check may be left out.
type Operation struct {
	*Binding
	Request
	// Saved is the plan that is to be carried out or checked; nil if the request names a playbook.
	Saved *planfile.File

	signers   *approval.Signers // nil if the run needs no approval
	signed    *planfile.File    // has the approvals: Saved, or those of a fleet run's plan
	approved  *runs.Plan        // see runs.Env
	approvals []runs.Approval
	notices   *notices
	planned   bool  // Plan or Close was called
	plan      *Plan // that may be run; nil before Plan and after Run
	failure   error // why the run has not begun
	stop      chan struct{}
	stopOnce  sync.Once
}

// Open reads and checks all that the request names. It contacts hosts only to look up a member ID. The caller has to call Close.
func Open(s site.Site, req Request) (_ *Operation, err error) {
	op := &Operation{Request: req, stop: make(chan struct{})}
	if req.Job != nil {
		s.Sent = site.ReaderOf(req.Job.Files)
	}
	if req.Past != nil {
		err = op.openPast(s)
	} else {
		err = op.openNew(s)
	}
	if err == nil && req.Rehearsal && !op.Identity.Rehearsal {
		err = exit.Refusef("cluster %s is not the sandbox of a rehearsal", op.Program.Cluster.Name)
	}
	if err != nil {
		if op.Binding != nil {
			op.Binding.Close()
		}
		if req.Yes && !req.Dry && !req.Rehearsal && req.Past == nil && (req.Job == nil || op.Binding != nil) {
			op.reportUnopened(s, err)
		}
		return nil, err
	}
	if req.Job != nil {
		context.AfterFunc(req.Job.Owned, op.end)
	}
	return op, nil
}

// openNew opens a playbook, or a saved plan.
func (op *Operation) openNew(s site.Site) (err error) {
	if err := op.checkTakeovers(); err != nil {
		return err
	}
	src := Source{Playbook: op.Playbook, Target: op.Target, Advised: op.Advised, timeouts: op.Timeouts, skipsHooks: op.SkipHooks, leavesCluster: op.NeedsNoApproval, job: op.Job, askValues: op.AskValues}
	switch {
	case op.Job == nil:
		op.Saved, err = ReadPlan(op.Playbook)
		op.signed = op.Saved
		src.takesMemberIDs = true
	case op.Job.Saved != nil:
		err = op.openPlanOfJob()
	default:
		src.id = op.Job.Identity
	}
	if err != nil {
		return err
	}
	if op.Saved != nil {
		if src, err = op.openSavedPlan(&s); err != nil {
			return err
		}
		src.job = op.Job
	}
	if op.Binding, err = Bind(s, src); err != nil {
		return err
	}
	if op.Saved != nil {
		if err := op.refuseOtherValues(); err != nil {
			return err
		}
	} else if op.AskValues != nil {
		op.Vars = op.values.Vars
	}
	exempt := op.NeedsNoApproval && op.Program.File == site.ShippedDir+src.Playbook+".hcl" // not a site's file of that name
	if !op.Rehearsal && !exempt && op.Program.Approval.Required > 0 && !LeavesCluster(op.Program) {
		op.signers, err = ReadSigners(s.View, op.Program.Approval, op.Sources)
	}
	return err
}

// openPast opens a recorded run. Its playbook and values are read again from the same files, and it
// keeps its identity.
func (op *Operation) openPast(s site.Site) (err error) {
	r := op.Past
	switch finishesHooks := len(r.LeftHooks) > 0 && !op.Abort && op.Job == nil; {
	case finishesHooks:
	case r.State == runs.RunOK:
		return ErrDone
	case r.State == runs.RunAborted:
		return exit.Usagef("", "Run %s was closed by etcdplay abort and cannot be continued.", r.Identity.ID)
	case r.State == runs.RunNotBegun: // the run before is not taken instead: its good end could be mistaken for this one's
		return exit.Usagef("", "Run %s was never started: etcdplay exited before the first task. Run the playbook again.", r.Identity.ID)
	}
	if err := r.RefuseCopy(); err != nil && op.Job == nil {
		return err
	}
	if err := refuseEarlyRun(r); err != nil {
		return err
	}
	src := Source{Past: r, Target: op.Target, timeouts: op.Timeouts, asBegun: op.Abort, skipsHooks: op.SkipHooks, job: op.Job}
	src.usesCopies = op.Abort && !op.AcceptChanges && !hasAcceptedChanges(r)
	if op.Binding, err = Bind(s, src); err != nil {
		return err
	}
	op.Hosts.ExpectKeys(r.Contacts)
	if op.isHeldToPlan() {
		return op.refuseOtherPlaybook()
	}
	return nil
}

// Close ends the connections, removes the cluster's plain data from this machine, and waits until the notices are
// sent. It returns warnings about notices that were not delivered, and about data that stays.
func (op *Operation) Close() engine.Diagnostics {
	op.planned, op.plan = true, nil
	op.Binding.Close()
	return append(op.notices.finish(op.failure), op.tidyState()...)
}
