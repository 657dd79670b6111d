package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/user"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks"
	"github.com/etcdplay/etcdplay/tasks/backup"
)

func (a *app) runCommand() *cobra.Command {
	var t target
	var yes, dry, drift bool
	var given []string
	cmd := &cobra.Command{
		Use:   "run PLAYBOOK|PLAN",
		Short: "plan a playbook, show the plan, ask, and run it",
		Long: `Makes a plan, shows it, asks for confirmation, and runs it. PLAYBOOK is a file,
or the name of a playbook that comes with the program.

PLAN is a file that etcdplay plan -o has written. It has the playbook, the
inventory and all values but sensitive ones. The run does what is in the plan: if
anything differs by now, it shows that and changes nothing. A plan is carried out
once.`,
		Args:              takes(1, 1, "one playbook or plan"),
		ValidArgsFunction: completePlaybooks,
		RunE: func(_ *cobra.Command, args []string) error {
			return a.runPlaybook(args[0], t, &questions{app: a, answerYes: yes, confirmations: given}, mode{dry: dry, acceptDrift: drift})
		},
	}
	a.addTargetFlags(cmd, &t)
	cmd.Flags().BoolVar(&yes, "yes", false, "answer all ordinary questions with yes")
	cmd.Flags().StringArrayVar(&given, "confirm", nil, "`TEXT` to type for a question that --yes does not answer; may be repeated")
	cmd.Flags().BoolVar(&dry, "dry-run", false, "show the plan, without running it")
	cmd.Flags().BoolVar(&drift, "accept-drift", false, "continue although the cluster has changed since the plan")
	return cmd
}

// noTerminal is the error of a command that cannot ask for confirmation.
func noTerminal(hint string) error {
	return usageErrorf(hint, "This needs confirmation, but stdin is not a terminal. Nothing was done.")
}

// mode is what runPlaybook does with its plan.
type mode struct {
	dry          bool // show it, and no more
	tellsChanges bool // with dry: end with runs.ExitChanges if it would change something
	acceptDrift  bool
	out, html    string // files for the plan and for its page; "" for none
	// needsNoApproval is set for a command that does not change the cluster itself.
	needsNoApproval bool
}

// savesPlan reports whether somebody may want to compare the plan with another one by its hash.
func (m mode) savesPlan() bool { return !m.dry || m.out != "" || m.html != "" }

// runPlaybook makes a plan and shows it. Unless the mode is dry, it then asks and runs the plan.
// playbook may be a saved plan.
func (a *app) runPlaybook(playbook string, t target, q *questions, m mode) (err error) {
	state, err := a.stateDir()
	if err != nil {
		return err
	}
	id, err := engine.NewIdentity(a.now(), a.operatorName())
	if err != nil {
		return err
	}
	given := playbook
	var saved *planfile.File
	if a.job != nil {
		id = a.job.Identity
	} else if saved, err = readPlan(given); err != nil {
		return err
	}
	if saved != nil {
		id = saved.Plan.Identity()
		if playbook, t, err = a.openSavedPlan(state, saved, t, &m); err != nil {
			return err
		}
	}
	op, err := a.prepareOperation(playbook, t, id)
	if err != nil {
		return err
	}
	defer func() { op.notices.finish(err) }()
	defer op.hosts.Close()
	if saved != nil {
		if err := a.refuseOtherValues(saved, op); err != nil {
			return err
		}
	}
	op.rehearsal = q.rehearsal
	exempt := m.needsNoApproval && op.program.File == shippedDir+playbook+".hcl" // not a site's file of that name
	if !q.rehearsal && !exempt {
		if err := a.readSigners(op); err != nil {
			return err
		}
	}
	if !m.dry && !q.answerYes && !a.interactive {
		return noTerminal("--yes runs without asking; etcdplay plan shows what a run would do.")
	}
	if a.json {
		a.printRecord(versionRecord())
	}
	if !m.dry && !q.rehearsal {
		op.notices = a.startNotices(op, q, id.ID, planCommand(op.invocation))
	}
	if a.job == nil { // else each of a thousand runs would read all those before it
		a.warnOfInterrupted(state, op.program.Cluster.Name)
		op.expect = planfile.ReadDurations(state, op.program.Cluster.Name)
	}
	in := a.catchSignals()
	defer in.stopCatching()
	env := a.runEnv(op, state, id, q)
	op.hosts.OnKeyRefused = in.cancel

	plan, err := a.planWithProgress("checking the cluster and its hosts, and planning", env, func(env runs.Env) (*runs.Plan, error) {
		return op.makePlan(in.ctx, env)
	})
	if refused := op.hosts.KeyRefused(); refused != nil {
		return refused
	}
	if in.ctx.Err() != nil {
		return runs.ErrInterrupted
	}
	if err != nil {
		return err
	}
	var file *planfile.File
	if m.savesPlan() || saved != nil {
		if file, err = a.savePlan(op, state, plan, op.expect); err != nil {
			return err
		}
	}
	if saved != nil {
		if err := a.refuseChanges(saved, plan, file, op); err != nil {
			return err
		}
		file = saved
	}
	title := dryRunTitle
	if !m.dry {
		title = "run " + id.ID
	}
	a.printPlan(plan, title, op)
	if len(plan.Failed) > 0 {
		return &exitError{code: plan.ExitCode(), refused: plan.Failed, cause: plan.Err()}
	}
	if file != nil {
		a.printHash(file)
	}
	if m.dry {
		a.job.notePlan(plan)
		if saved != nil || m.out != "" {
			a.tellApprovals(op, plan, saved, cmp.Or(m.out, given))
		}
		return a.finishPlan(plan, file, saved != nil, m)
	}
	approvals, err := a.checkApprovals(op, plan, saved, given)
	if err != nil {
		return err
	}
	if op.signers != nil || len(approvals) > 0 && runs.ChangesCluster(op.program) {
		env.Approved = plan
	}
	if err := a.confirmChanges(in.ctx, plan, q, "Do this?"); err != nil {
		return err
	}
	text, err := file.Compact()
	if err != nil {
		return err
	}
	in.startRun()
	op.hosts.AllowChanges()
	return a.showRun(op, plan, &env, func() runs.Outcome {
		return runs.Run(in.ctx, op.program, env, plan, runs.RunOptions{
			StateDir: state, AcceptDrift: m.acceptDrift, Stop: in.stop, Invocation: op.invocation, Copies: op.copies(), Scrub: op.scrub,
			PlanFile: text, PlanHash: file.Hash, Approvals: approvals,
		})
	})
}

// warnOfInterrupted names a run on the cluster whose changes may be half done: what it left can be
// the reason why this one fails.
func (a *app) warnOfInterrupted(state, cluster string) {
	r := runs.FindInterrupted(state, cluster)
	if r == nil {
		return
	}
	a.printFindings(engine.Diagnostics{{
		Severity: engine.Warning, Summary: "An earlier run was interrupted",
		Detail: fmt.Sprintf("Run %s (%s) has not ended, so its changes may be half done. To take them back: `etcdplay abort %s`. To continue: `etcdplay resume %s`.",
			r.Identity.ID, r.Playbook.Name, r.Identity.ID, r.Identity.ID),
	}}, nil)
}

// confirmChanges returns nil if the operator agrees to the plan, or if it changes nothing.
func (a *app) confirmChanges(ctx context.Context, plan *runs.Plan, q *questions, question string) error {
	if text := q.firstUnanswerable(plan); text != "" {
		return usageErrorf("", "%s. Nothing was done.", strings.ToUpper(text[:1])+text[1:])
	}
	if !plan.MayChange() {
		return nil
	}
	ok, err := q.confirmPlan(ctx, question)
	if err != nil {
		return err
	}
	if !ok {
		a.printNotice("question", "", "Nothing was done.")
		return exitWith(runs.ExitInterrupted)
	}
	return nil
}

// runEnv connects the engine to hosts, cluster and operator.
func (a *app) runEnv(op *operation, state string, id engine.Identity, q *questions) runs.Env {
	id.Rehearsal = op.rehearsed
	return runs.Env{
		Identity: id,
		Operator: a.operatorName(),
		StateDir: state,
		Version:  programVersion(),
		Lease:    op.hosts.Lease,
		Host:     op.hosts.Host,
		Prepare:  op.hosts.Prepare,
		Dial:     op.hosts.Dial,
		Survey:   tasks.Survey,
		Data:     tasks.DataOf,
		Contacts: op.hosts.Contacts,
		Kept:     &op.hosts.Kept,
		Emit:     func(runs.Event) {},
		Ask:      q.answerTask,
		Now:      a.now,
		Fleet:    a.job.fleetOfRun(),
	}
}

// showRun calls run and shows its events. The error is how the run ended. plan is the one
// that was shown before, nil if none was.
func (a *app) showRun(op *operation, plan *runs.Plan, env *runs.Env, run func() runs.Outcome) error {
	reporter := a.newReporter(plan, op.sources)
	told := false
	env.Emit = func(ev runs.Event) {
		told = told || ev.Failure != nil
		if ev.Failure != nil && op.rehearsal {
			failure := *ev.Failure
			failure.GoOn = ""
			ev.Failure = &failure
		}
		op.notices.sendEnd(ev)
		if a.json {
			a.screen.Print(a.eventLine(ev, op))
			return
		}
		reporter.Event(ev)
	}
	done := make(chan struct{})
	ticking := make(chan struct{})
	go func() {
		defer close(ticking)
		a.redrawUntil(reporter.Tick, done)
	}()
	outcome := run()
	close(done)
	<-ticking
	a.screen.Show()
	if outcome.Status == runs.OK {
		backup.RemoveFetched(env.StateDir, outcome.RunID)
	}
	if !op.rehearsal {
		a.printMembersNotice(op, outcome)
	}
	if outcome.Err == nil || !told {
		return outcome.Err
	}
	return &exitError{code: outcome.ExitCode(), cause: outcome.Err}
}

// newReporter returns a reporter of a run with this plan, nil if there is none.
func (a *app) newReporter(plan *runs.Plan, sources map[string][]byte) *render.Reporter {
	r := &render.Reporter{
		Screen:   a.screen,
		Numbers:  map[string]int{},
		Role:     engine.RoleOf,
		Fold:     a.folds,
		Findings: func(ds engine.Diagnostics) string { return a.findingsText(ds, sources) },
	}
	if plan != nil {
		for _, e := range plan.Entries {
			r.Numbers[e.Address] = e.Number
		}
	}
	return r
}

// eventLine returns the line of --json about an event.
func (a *app) eventLine(ev runs.Event, op *operation) string {
	return render.EventRecord(ev, func(ds engine.Diagnostics) json.RawMessage {
		return a.findingsJSON(ds, op.sources)
	}).Line()
}

// redrawUntil redraws the live line five times a second, for its clock, until done is
// closed.
func (a *app) redrawUntil(draw func(now time.Time), done <-chan struct{}) {
	if !a.screen.Live {
		return
	}
	t := time.NewTicker(200 * time.Millisecond)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			draw(a.now())
		case <-done:
			return
		}
	}
}

func (a *app) operatorName() string {
	for _, name := range []string{"SUDO_USER", "USER", "LOGNAME"} {
		if u := a.env[name]; u != "" {
			return u
		}
	}
	if u, err := user.Current(); err == nil && u.Username != "" {
		return u.Username
	}
	return fmt.Sprint("uid ", os.Getuid())
}
