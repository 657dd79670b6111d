package main

import (
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

func (a *app) resumeCommand() *cobra.Command {
	var g continueFlags
	cmd := &cobra.Command{
		Use:   "resume [RUN]",
		Short: "continue an interrupted or failed run",
		Long: `Continues a run that was interrupted or has failed. It shows which tasks are
finished, started and left, and asks before it continues. Finished tasks are not
repeated; for a task that was started but not finished, it checks the live
cluster to find out whether the task took effect. Without RUN it continues the
last run. Sensitive variables that were set with --var must be set again.`,
		Args:              takes(0, 1, "one run"),
		ValidArgsFunction: a.completeRuns,
		RunE: func(_ *cobra.Command, args []string) error {
			return a.continueRun(args, g, resuming)
		},
	}
	g.addFlags(cmd)
	cmd.Flags().BoolVar(&g.dryRun, "dry-run", false, "show the remaining tasks, without running them")
	cmd.Flags().BoolVar(&g.acceptChanges, "accept-changes", false, "continue although the playbook or a template has changed")
	cmd.Flags().BoolVar(&g.acceptDrift, "accept-drift", false, "continue although the members of the cluster have changed since the run stopped")
	return cmd
}

func (a *app) abortCommand() *cobra.Command {
	var g continueFlags
	cmd := &cobra.Command{
		Use:   "abort RUN",
		Short: "clean up after an interrupted or failed run, and close it",
		Long: `Runs the remaining rescue and always tasks of the interrupted phase, then closes
the run, which cannot be resumed any more, and lists what is left to do by hand.
It shows these tasks first and asks; without a terminal it does not ask. Members
that others have added since are left alone.`,
		Args:              takes(1, 1, "the ID of a run, see etcdplay runs"),
		ValidArgsFunction: a.completeRuns,
		RunE: func(_ *cobra.Command, args []string) error {
			return a.continueRun(args, g, aborting)
		},
	}
	g.addFlags(cmd)
	cmd.Flags().BoolVar(&g.dryRun, "dry-run", false, "show what would be done, without doing it")
	cmd.Flags().BoolVar(&g.acceptChanges, "accept-changes", false, "abort although the playbook or a template has changed")
	return cmd
}

// continueFlags are the flags of resume and abort.
type continueFlags struct {
	yes, acceptChanges, acceptDrift bool
	dryRun                          bool // show the plan, without running it
	rehearsal                       bool // in a sandbox, where typed questions answer themselves
	vars, confirmations             []string
}

// continuation is how resume and abort differ.
type continuation struct {
	plan func(context.Context, *engine.Program, runs.Env, *runs.Record, bool) (*runs.Plan, error)
	run  func(context.Context, *engine.Program, runs.Env, *runs.Record, runs.ResumeOptions) runs.Outcome
	// title is printed above the plan, followed by the run's ID.
	title, question string
	closes          bool   // the run is closed, and not continued
	dryRun          string // the command that shows what would be done, without the run's ID
	// needsAnswer is set if the command requires a terminal or --yes: the hint that is
	// shown if both are missing.
	needsAnswer string
}

var (
	resuming = continuation{
		plan: runs.PlanResume, run: runs.Resume, title: "remaining tasks of run ", question: "Continue the run?", dryRun: "etcdplay resume --dry-run ",
		needsAnswer: "--yes continues without asking; etcdplay resume --dry-run shows the remaining tasks.",
	}
	aborting = continuation{
		plan: runs.PlanAbort, run: runs.Abort, title: "cleaning up run ", question: "Do this, and close the run?", closes: true, dryRun: "etcdplay abort --dry-run ",
	}
)

func (g *continueFlags) addFlags(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&g.yes, "yes", false, "answer all ordinary questions with yes")
	cmd.Flags().StringArrayVar(&g.confirmations, "confirm", nil, "`TEXT` to type for a question that --yes does not answer; may be repeated")
	cmd.Flags().StringArrayVar(&g.vars, "var", nil, "set a sensitive variable again, `NAME=VALUE`; may be repeated")
}

// continueRun resumes or aborts a recorded run. Its playbook and values are read again
// from the same files, and it keeps its identity.
func (a *app) continueRun(args []string, g continueFlags, way continuation) (err error) {
	r, state, err := a.openRun(args)
	if err != nil {
		return err
	}
	switch r.State {
	case runs.RunOK:
		a.printNotice("summary", "", "Run "+r.Identity.ID+" was successful. There is nothing to do.")
		return nil
	case runs.RunAborted:
		return usageErrorf("", "Run %s was closed by etcdplay abort and cannot be continued.", r.Identity.ID)
	case runs.RunNotBegun:
		return usageErrorf("", "Run %s was never begun: etcdplay ended before the first task. Run the playbook again.", r.Identity.ID)
	}
	if err := r.RefuseCopy(); err != nil && a.job == nil {
		return err
	}
	op, err := a.prepareRecorded(r, g.vars, way.closes)
	if err != nil {
		return err
	}
	defer func() { op.notices.finish(err) }()
	defer op.hosts.Close()
	held := !g.rehearsal && isHeldToPlan(op, r)
	if held {
		if err := refuseOtherPlaybook(op, r); err != nil {
			return err
		}
	}
	if way.needsAnswer != "" && !g.dryRun && !g.yes && !a.interactive {
		return noTerminal(way.needsAnswer)
	}
	op.hosts.ExpectKeys(r.Contacts)
	if a.json {
		a.printRecord(versionRecord())
	}
	q := &questions{app: a, answerYes: g.yes, confirmations: g.confirmations, rehearsal: g.rehearsal}
	if !g.dryRun {
		op.notices = a.startNotices(op, q, r.Identity.ID, way.dryRun+r.Identity.ID)
	}
	in := a.catchSignals()
	defer in.stopCatching()
	env := a.runEnv(op, state, r.Identity, q)
	if held && !way.closes {
		if err := a.holdToPlan(in, op, &env, r, g.vars); err != nil {
			return err
		}
	}
	var plan *runs.Plan
	if r.State != runs.RunGoing {
		if plan, err = a.planRest(in, op, env, r, g.acceptChanges, way); err != nil || g.dryRun {
			return err
		}
		if way.needsAnswer != "" || a.interactive {
			if err := a.confirmChanges(in.ctx, plan, q, way.question); err != nil {
				return err
			}
		}
	}
	in.startRun()
	op.hosts.AllowChanges()
	return a.showRun(op, plan, &env, func() runs.Outcome {
		return way.run(in.ctx, op.program, env, r, runs.ResumeOptions{
			StateDir: state, AcceptChanges: g.acceptChanges, AcceptDrift: g.acceptDrift, Stop: in.stop, Invocation: op.invocation, Scrub: op.scrub,
		})
	})
}

// planRest makes and prints the plan of the remaining tasks.
func (a *app) planRest(in *interrupts, op *operation, env runs.Env, r *runs.Record, accept bool, way continuation) (*runs.Plan, error) {
	plan, err := a.planContinuation(in, op, env, r, accept, way)
	if err != nil {
		return nil, err
	}
	a.printPlan(plan, way.title+r.Identity.ID, op)
	if len(plan.Failed) > 0 {
		return nil, &exitError{code: plan.ExitCode(), refused: plan.Failed, cause: plan.Err()}
	}
	return plan, nil
}

// planContinuation makes the plan of the remaining tasks.
func (a *app) planContinuation(in *interrupts, op *operation, env runs.Env, r *runs.Record, accept bool, way continuation) (*runs.Plan, error) {
	op.hosts.OnKeyRefused = in.cancel
	plan, err := a.planWithProgress("checking the cluster and its hosts, and planning the remaining tasks", env, func(env runs.Env) (*runs.Plan, error) {
		return way.plan(in.ctx, op.program, env, r, accept)
	})
	if refused := op.hosts.KeyRefused(); refused != nil {
		return nil, refused
	}
	if in.ctx.Err() != nil {
		return nil, runs.ErrInterrupted
	}
	return plan, err
}

// prepareRecorded makes the operation of a recorded run again. The paths of a run are
// relative to the folder where it was started, so the program changes to that folder.
func (a *app) prepareRecorded(r *runs.Record, vars []string, closes bool) (*operation, error) {
	inv := r.Invocation
	a.shippedFS = recordedPlaybooks{a.shippedFS, r}
	if r.Mirrored && a.sent == nil { // for purge: a worker has only the run's copies
		a.sent = r.Source
	}
	if _, missing := os.Stat(inv.Dir); a.job != nil || r.Mirrored && missing != nil {
		inv.Dir = "." // the run may have begun on another machine
	}
	if err := os.Chdir(inv.Dir); err != nil {
		return nil, engine.Tag(fmt.Errorf("cannot change to the folder in which the run was started, %s: %w", inv.Dir, err), runs.ErrInput)
	}
	t := target{
		inventory: inv.Inventory, cluster: r.Cluster, varsFiles: inv.VarsFiles,
		vars: append(append([]string(nil), inv.Vars...), vars...),
	}
	if closes {
		t.closes = r
	}
	op, err := a.prepareOperation(inv.Playbook, t, r.Identity)
	if err != nil || len(inv.Installations) == 0 {
		return op, err
	}
	return op, op.complete(inv.Installations)
}
