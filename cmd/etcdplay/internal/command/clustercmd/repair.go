package clustercmd

import (
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/command/clustercmd/repair"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/command/clustercmd/steps"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/check"
)

// Repair returns the command that follows the advice of check.
func Repair(ui *console.Console) *cobra.Command {
	r := &repairCommand{ui: ui}
	cmd := &cobra.Command{
		Use:   "repair",
		Short: "bring a broken cluster back to health, step by step",
		Long: `Checks the cluster, shows the cause and the plan of the fix that loses the least data,
asks, runs it, and checks again. It continues until the cluster is healthy, or until
manual action is needed, such as freeing disk space. Run it again after that.

A member that makes progress, such as one that receives a snapshot, is left alone:
repair waits a minute for it, and then tells you to come back later.

Each step is an ordinary run. A step that loses data needs a typed confirmation, which
--yes does not give. A step that has failed is run once more only if a later step has
fixed another fault. After a restore, the new cluster ID is written into the inventory.
Maintenance, such as an upgrade, is left to you.

If an interrupted run has worked on a host with a fault, repair first resumes that run.
--yes alone does not resume a run that replaces the cluster's data.

To renew expired certificates, repair needs a source of new ones. It uses the CA or the
sign_command of the inventory's certificates block. Otherwise pass ca_file and
ca_key_file, sign_command, or certificates with --var. Under kubeadm it needs none.
A reinstalled host that has etcd gets its first certificates from the same source.

A timeout such as --var health_timeout=30m or --var form_timeout=30m is passed to
each step whose playbook declares that variable.

Exit code: 0 if the cluster is healthy, 1 if it is not yet. If a step cannot start or is
interrupted, the exit code is the same as for run.`,
		Example: `  etcdplay repair
  etcdplay repair --dry-run
  etcdplay repair --var ca_file=ca.pem --var ca_key_file=ca-key.pem`,
		Args: console.Takes(0, 0, ""),
		RunE: func(*cobra.Command, []string) error { return r.run() },
	}
	flags := cmd.Flags()
	addClusterFlags(cmd, &r.request.Target)
	flags.BoolVar(&r.request.Dry, "dry-run", false, "show the first step and its plan, and change nothing")
	flags.StringArrayVar(&r.vars, "var", nil, "set a timeout, or a variable of renew-certificates, `NAME=VALUE`; may be repeated")
	console.AddAnswerFlags(cmd, &r.request)
	console.AddHookFlag(cmd, &r.request)
	return cmd
}

// addClusterFlags adds the flags that select the one cluster of a command.
func addClusterFlags(cmd *cobra.Command, t *site.Target) {
	cmd.Flags().StringVarP(&t.Inventory, "inventory", "i", "", "inventory `FILE` (default: $ETCDPLAY_INVENTORY, then inventory.hcl in this directory)")
	cmd.Flags().StringVar(&t.Cluster, "cluster", "", "`NAME` of the cluster, if the inventory has several")
}

// repairCommand is the steps.Cluster of an inventory, and the repair.View of a console.
type repairCommand struct {
	ui          *console.Console
	request     operation.Request // what all steps have in common
	vars        []string          // of --var
	renewalVars []string          // those of them that are for renew-certificates
	inventory   string            // the path of the one in use
	cluster     string            // its name

	lastFindings []check.Finding // of the last report
	newFindings  []check.Finding // those of them that are directly above
}

func (r *repairCommand) run() (err error) {
	if r.inventory, err = r.ui.Site.ChooseInventory(&r.request.Target, ""); err != nil {
		return err
	}
	if err := r.sortVars(); err != nil {
		return err
	}
	r.ui.Site.Kept = &engine.Kept{}
	end, err := repair.Run(r, r, r.ui.Site.Ask, r.request)
	switch {
	case errors.Is(err, repair.ErrBusy):
		return &runs.LockedError{Cluster: r.cluster}
	case errors.Is(err, repair.ErrNobodyToAsk):
		return console.NoTerminal("--yes runs without asking; --dry-run shows the step.")
	case err != nil:
		return err
	}
	r.ui.Result(r.ui.Screen.Paint.RepairEnd(end, r.ui.Screen.Width), end.Record())
	if end.LeavesFaults() {
		return exit.With(runs.ExitFailed)
	}
	return nil
}

// Check reads the inventory again, which the last step may have changed.
func (r *repairCommand) Check() (check.Report, error) {
	in := r.ui.CatchSignals()
	defer in.Stop()
	f := checkFlags{Target: r.request.Target, hash: true, isUrgent: true}
	t, err := targetOfInventory(in.Ctx, r.ui, f, r.inventory, nil)
	if err != nil {
		return check.Report{}, err
	}
	defer t.close()
	t.renewalVars, r.cluster = r.renewalVars, t.label
	report, err := checkPatiently(in.Ctx, r.ui, f, t)
	if err != nil || !report.NeedsComparison() {
		return report, err
	}
	f.isUrgent = false
	return checkPatiently(in.Ctx, r.ui, f, t)
}

func (r *repairCommand) Play(step steps.Step) (err error) {
	r.ui.Site.Ask = step.Ask
	if step.Remedy.RunID == "" {
		step.Request.Advised = true
		return r.ui.Play(step.Request)
	}
	if step.Request.Past, err = r.ui.Site.OpenRun(step.Remedy.RunID); err != nil {
		return err
	}
	here, err := os.Getwd()
	if err != nil {
		return err
	}
	err = r.ui.Play(step.Request) // in the folder in which that run began
	if back := r.ui.Site.Enter(here); back != nil {
		return back
	}
	return err
}

// ShowReport does not repeat to a person the findings of the last report.
func (r *repairCommand) ShowReport(report check.Report) {
	if !r.ui.HasReader() {
		printReport(r.ui, report)
		return
	}
	wasShown := func(f check.Finding) bool {
		return slices.ContainsFunc(r.lastFindings, func(last check.Finding) bool { return r.readAlike(last, f) })
	}
	repeated := lists.Filter(report.Findings, func(f check.Finding) bool { return f.Level > check.Note && wasShown(f) })
	news := report
	news.Findings = lists.Filter(report.Findings, func(f check.Finding) bool { return f.Level <= check.Note || !wasShown(f) })
	r.ui.Result(checkText(r.ui, news))
	if len(repeated) > 0 {
		r.ui.Result("\n" + r.ui.Screen.Paint.Wrap("Unchanged, as shown above: "+strings.Join(lists.Map(repeated, nameFinding), ", ")+".\n"))
	}
	r.lastFindings, r.newFindings = report.Findings, news.Findings
}

// readAlike reports whether two findings have the same text, with their remedies.
func (r *repairCommand) readAlike(a, b check.Finding) bool {
	return checkText(r.ui, check.Report{Findings: []check.Finding{a}}) == checkText(r.ui, check.Report{Findings: []check.Finding{b}})
}

func nameFinding(f check.Finding) string {
	if f.About == "" || f.About == "cluster" {
		return f.Code
	}
	return f.Code + " (" + f.About + ")"
}

func (r *repairCommand) BeginStep(s steps.Step) {
	shown := s.Remedy
	if slices.ContainsFunc(r.newFindings, func(f check.Finding) bool { return r.readAlike(f, s.Finding) }) {
		shown.Cost = "" // the finding above has it
	}
	r.newFindings = nil // a plan follows
	r.ui.Result(r.ui.Screen.Paint.RepairStep(s.Number, shown, r.ui.Screen.Width), render.RepairStepRecord(s.Number, s.Finding, s.Remedy))
}

func (r *repairCommand) EndStep(err error) {
	r.ui.ReportError(err)
	if !r.request.Dry {
		r.ui.Result("\n")
	}
}
