package clustercmd

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/command/clustercmd/drift"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/command/clustercmd/steps"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/check"
)

// Apply returns the command that makes a cluster match its inventory.
func Apply(ui *console.Console) *cobra.Command {
	a := &applyCommand{ui: ui}
	cmd := &cobra.Command{
		Use:   "apply",
		Short: "make the cluster match the inventory: members, version and settings",
		Long: `Lists the differences between the inventory and the cluster. Then it plans, asks and
runs one job at a time, and stops at the first failure:

  members           scale, remove-member or move-cluster
  install.version   upgrade, if the version is higher than the cluster's
  settings          configure

Each job is an ordinary run. If one is interrupted, resume it, and apply again.
For TLS, authentication, addresses, the data directory and timers, apply only prints
the command. It never creates, restores, repairs or downgrades a cluster.

apply cannot know whether your inventory is current. So a removal, a new minor version
and the return of a removed host need a typed text, which --yes does not give. Without
a terminal, pass it with --confirm, also to save the plan with --out.

Exit code: 0 if the cluster matches the inventory, 1 if a difference is left for you.
A dry run exits with 0 in both cases, unless you add --detailed-exitcode.
If apply is refused or a job fails, the exit code is the same as for run.`,
		Example: `  etcdplay apply
  etcdplay apply --dry-run --detailed-exitcode
  etcdplay apply --yes --confirm "remove node4, node5"`,
		Args: refuseArguments,
		RunE: func(*cobra.Command, []string) error { return a.run() },
	}
	flags := cmd.Flags()
	addClusterFlags(cmd, &a.request.Target)
	flags.BoolVar(&a.request.Dry, "dry-run", false, "list the differences and plan the first job, and change nothing")
	flags.StringVarP(&a.out.File, "out", "o", "", "with --dry-run: save the first job's plan in `FILE`, to be approved and run")
	flags.BoolVar(&a.reportsChanges, "detailed-exitcode", false, "with --dry-run: exit with code 8 if the cluster differs from the inventory")
	console.AddAnswerFlags(cmd, &a.request)
	console.AddHookFlag(cmd, &a.request)
	return cmd
}

func refuseArguments(_ *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	return exit.Usagef("To apply a playbook or a saved plan, use run. Name an inventory with --inventory.", "etcdplay apply takes no arguments, but got %q.", args[0])
}

// applyCommand is the steps.Cluster of an inventory, and the steps.Guide that follows its differences.
type applyCommand struct {
	ui             *console.Console
	request        operation.Request // what all jobs have in common
	out            console.PlanOutput
	reportsChanges bool
	inventory      string // the path of the one in use

	facts      drift.Facts      // of the last check
	comparison drift.Comparison // of these facts
	done       []string         // the commands of the jobs that have run
}

func (a *applyCommand) run() (err error) {
	if !a.request.Dry && (a.out.File != "" || a.reportsChanges) {
		return exit.Usagef("Add --dry-run.", "--out and --detailed-exitcode are for a dry run.")
	}
	if a.inventory, err = a.ui.Site.ChooseInventory(&a.request.Target, ""); err != nil {
		return err
	}
	a.ui.Site.Kept = &engine.Kept{}
	isPlanned, err := steps.Follow(a, a)
	if err != nil {
		return err
	}
	if !a.request.Dry && !a.request.Yes && a.ui.CanAsk() {
		a.offerVersion()
	}
	end := applyEnd{Jobs: len(a.done), Left: a.comparison.Open(), IsPlanned: isPlanned, cluster: a.facts.Wanted.Name}
	end.hasNote, end.unread = len(a.comparison.Differences) > len(end.Left), a.comparison.Unread
	end.excludesHTTP = a.facts.Wanted.ClientCerts == engine.ClientCertsRequired
	if a.out.File != "" && !isPlanned {
		a.ui.Notice("plan", "", "There is no job to plan, so "+a.out.File+" was not written.")
	}
	a.ui.Result(end.text(a.ui.Screen.Paint, len(a.done)+len(a.comparison.Differences) == 0), end.record())
	switch {
	case len(end.Left) > 0 && a.reportsChanges:
		return exit.With(runs.ExitChanges)
	case len(end.Left) > 0 && !a.request.Dry:
		return exit.With(runs.ExitFailed)
	}
	return nil
}

// Check reads the inventory again, as each job does.
func (a *applyCommand) Check() (_ check.Report, err error) {
	in := a.ui.CatchSignals()
	defer in.Stop()
	a.facts, err = readDriftFacts(in.Ctx, a.ui, a.request.Target, a.inventory)
	return a.facts.Report, err
}

// Review lists the differences before the first job, and those that are left after the last one.
func (a *applyCommand) Review(report check.Report) error {
	a.comparison = drift.Compare(a.facts)
	switch left := a.comparison.Open(); {
	case len(a.done) == 0 && len(a.comparison.Differences) > 0:
		printDifferences(a.ui, a.facts.Wanted.Name, a.comparison.Differences)
	case a.comparison.NextJob() == nil && len(left) > 0:
		a.ui.Result("\n")
		printDifferences(a.ui, a.facts.Wanted.Name, left)
	}
	refusal := a.comparison.Refusal
	if refusal == nil {
		return nil
	}
	if len(refusal.Findings) > 0 {
		report.Findings = refusal.Findings
		printCauses(a.ui, report)
	}
	if len(refusal.Findings)+len(a.comparison.Differences)+len(a.done) > 0 {
		a.ui.Remark("\n")
	}
	return &exit.FindingsError{Code: refusal.Code, Findings: engine.Diagnostics{{Severity: engine.Error, Summary: "Refused", Detail: refusal.Text}}}
}

func (a *applyCommand) Choose() (*steps.Step, error) {
	job := a.comparison.NextJob()
	switch {
	case job == nil:
		return nil, nil
	case slices.Contains(a.done, job.Command):
		return nil, fmt.Errorf("`%s` has succeeded, but the cluster still differs from the inventory. Something else may have changed it again: see %s", job.Command, advice.Inline("check", "--verbose"))
	case !a.request.Dry && !a.request.Yes && !a.ui.CanAsk():
		a.ui.Remark("\n")
		return nil, console.NoTerminal("--yes runs without asking; --dry-run shows the first job's plan.")
	}
	req := a.request
	req.Playbook, req.Vars, req.Advised = job.Playbook, job.Vars, true
	req.Doubts, req.PlanCommand = job.Doubts, a.facts.Selection.Command("apply", "--dry-run")
	step := &steps.Step{Number: len(a.done) + 1, Request: req, Remedy: check.Remedy{Verb: "run", Playbook: job.Playbook, Vars: job.Vars, Command: job.Command}}
	a.ui.Result(a.ui.Screen.Paint.RepairStep(step.Number, step.Remedy, a.ui.Screen.Width), stepRecord(step))
	return step, nil
}

func (a *applyCommand) Play(step steps.Step) error { return a.ui.PlayChosen(step.Request, a.out) }

// Judge tries no other job after a failure or a refusal, because the later jobs assume the earlier ones.
func (a *applyCommand) Judge(step steps.Step, err error) (wasRefused bool, _ error) {
	if err == nil && !step.Request.Dry {
		a.done = append(a.done, step.Remedy.Command)
	}
	return false, err
}

// offerVersion offers to correct an inventory whose version is lower than the cluster's. The answer does not change the result of apply.
func (a *applyCommand) offerVersion() {
	version, cluster := a.comparison.OutdatedBy, a.facts.Wanted.Name
	inv, _, unread := site.ReadCluster(a.inventory, cluster)
	state, noState := a.ui.Site.StateDir()
	if version == "" || errors.Join(unread, noState) != nil {
		return
	}
	in := a.ui.CatchSignals()
	defer in.Stop()
	a.ui.Remark("\n")
	_ = a.ui.UpdateInventory(in.Ctx, cluster, operation.PrepareVersionEdit(inv, a.inventory, cluster, state, version), false) // it has said why
}
