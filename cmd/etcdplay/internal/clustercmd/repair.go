package clustercmd

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/check"
)

const (
	// settleTime is how long repair waits for faults that may end by themselves, such as an election.
	settleTime = 20 * time.Second
	// mostSteps ends a repair whose steps cause new faults.
	mostSteps = 12
)

// Repair returns the command that follows the advice of check.
func Repair(ui *console.Console) *cobra.Command {
	r := &repair{ui: ui}
	cmd := &cobra.Command{
		Use:   "repair",
		Short: "bring a broken cluster back to health, step by step",
		Long: `Checks the cluster, shows the cause and the plan of the remedy that loses least, asks,
runs it, and checks again. It goes on until the cluster is healthy, or until a person has
to do something, such as free a disk. Type it again after that.

Each step is an ordinary run. A step that loses data has to be confirmed by typing, which
--yes does not do. No step is run twice. After a restore, the new ID of the cluster is
written into the inventory. Upkeep, such as an upgrade, is left to you.

To renew expired certificates, it has to know where new ones come from: give ca_file and
ca_key_file, sign_command, or certificates with --var. Under kubeadm it needs none.

Exit code: 0 if the cluster is healthy, 1 if it is not yet. If a step cannot begin or is
interrupted, it is that of run.`,
		Example: `  etcdplay repair
  etcdplay repair --dry-run
  etcdplay repair --var ca_file=ca.pem --var ca_key_file=ca-key.pem`,
		Args: console.Takes(0, 0, ""),
		RunE: func(*cobra.Command, []string) error { return r.run() },
	}
	flags := cmd.Flags()
	flags.StringVarP(&r.target.Inventory, "inventory", "i", "", "inventory `FILE` (default: $ETCDPLAY_INVENTORY, then inventory.hcl in this folder)")
	flags.StringVar(&r.target.Cluster, "cluster", "", "`NAME` of the cluster, if the inventory has several")
	flags.BoolVar(&r.request.Dry, "dry-run", false, "show the first step and its plan, and change nothing")
	flags.StringArrayVar(&r.vars, "var", nil, "set a variable of renew-certificates, `NAME=VALUE`; may be repeated")
	console.AddAnswerFlags(cmd, &r.request)
	console.AddHookFlag(cmd, &r.request)
	return cmd
}

// repair is the state of one command.
type repair struct {
	ui        *console.Console
	target    site.Target       // as it was typed
	inventory string            // the path of the one in use
	cluster   string            // its name
	request   operation.Request // what all steps have in common
	vars      []string          // for renew-certificates

	ran       []string        // the commands of the steps that were run
	refused   []string        // commands whose plan has failed since the last step
	open      map[string]bool // the runs that were open at the first check
	rejoining []string        // see check.Options
	declined  bool            // the operator has answered a question with no
}

func (r *repair) run() (err error) {
	if r.inventory, err = r.ui.Site.ChooseInventory(&r.target, ""); err != nil {
		return err
	}
	r.noteAnswers()
	for {
		report, err := r.checkCluster()
		if err != nil {
			return err
		}
		printReport(r.ui, report)
		if r.open == nil {
			r.open = findOpenRuns(report)
		}
		if slices.ContainsFunc(report.Findings, func(f check.Finding) bool { return f.Code == "run-at-work" && f.Level > check.Note }) {
			return &runs.LockedError{Cluster: r.cluster}
		}
		refused := len(r.refused)
		switch isRun, err := r.runStep(report); {
		case err != nil:
			return err
		case isRun && r.request.Dry:
			return r.finish(report, true)
		case !isRun && len(r.refused) == refused: // else a plan has failed, perhaps since the cluster has changed
			return r.finish(report, false)
		}
	}
}

// noteAnswers sets declined if a question gets a no. The operator then wants no other remedy either.
func (r *repair) noteAnswers() {
	ask := r.ui.Site.Ask
	if ask == nil {
		return
	}
	r.ui.Site.Ask = func(ctx context.Context, q runs.Question) (string, bool, error) {
		typed, yes, err := ask(ctx, q)
		r.declined = r.declined || !yes
		return typed, yes, err
	}
}

// checkCluster checks until no fault is left that may end by itself, for settleTime at most. It reads
// the inventory again, which the last step may have changed.
func (r *repair) checkCluster() (check.Report, error) {
	in := r.ui.CatchSignals()
	defer in.Stop()
	f := checkFlags{Target: r.target, hash: true}
	t, err := targetOfInventory(in.Ctx, r.ui, f, r.inventory, nil)
	if err != nil {
		return check.Report{}, err
	}
	defer t.close()
	defer r.ui.Screen.Show()
	t.rejoining, t.renewalVars, r.cluster = r.rejoining, r.vars, t.label
	r.ui.Screen.Show("  checking the cluster and its hosts")
	for begun := time.Now(); ; {
		report, err := checkOnce(in.Ctx, r.ui, f, t)
		if err != nil || time.Since(begun) > settleTime || !slices.ContainsFunc(report.Faults(), func(f check.Finding) bool { return f.Passing }) {
			return report, err
		}
		r.ui.Screen.Show("  waiting for members that are starting, or electing a leader")
		if !engine.Sleep(in.Ctx, time.Second) {
			return report, runs.ErrInterrupted
		}
	}
}

// findOpenRuns returns the IDs of the runs that the report advises to continue.
func findOpenRuns(report check.Report) map[string]bool {
	open := map[string]bool{}
	for _, f := range report.Findings {
		for _, remedy := range f.Remedies {
			open[remedy.RunID] = true
		}
	}
	return open
}

// wasTried reports whether the remedy was run, or cannot be run as the cluster is now. To resume a step
// that has failed would be to try it again.
func (r *repair) wasTried(remedy check.Remedy) bool {
	return slices.Contains(r.ran, remedy.Command) || slices.Contains(r.refused, remedy.Command) || remedy.Verb == "resume" && !r.open[remedy.RunID]
}

// runStep runs the best remedy whose plan holds, and reports whether there was one. A run that fails
// is a step too: the next check shows what it has left. The error ends the repair.
func (r *repair) runStep(report check.Report) (isRun bool, err error) {
	for len(r.ran) < mostSteps {
		found, remedy, ok := report.ChooseRemedy(r.wasTried)
		if !ok {
			break
		}
		r.ui.Result(r.ui.Screen.Paint.RepairStep(len(r.ran)+1, remedy, r.ui.Screen.Width), render.RepairStepRecord(len(r.ran)+1, found, remedy))
		err := r.playRemedy(remedy)
		switch code := exit.Diagnose(err).Code; {
		case r.declined, errors.Is(err, operation.ErrUnconfirmed), !slices.Contains([]int{runs.ExitOK, runs.ExitFailed, runs.ExitRefused, runs.ExitUnreachable}, code):
			return false, err
		case exit.FindRefusal(err) != nil && !errors.As(err, new(*exit.ShownError)): // the plan holds, but needs approvals
			return false, err
		case exit.FindRefusal(err) != nil:
			r.noteRefusal(report, remedy)
			continue
		}
		r.ui.ReportError(err)
		if !r.request.Dry {
			r.ran, r.refused = append(r.ran, remedy.Command), nil
			r.rejoining = append(r.rejoining, remedy.Rejoins...)
			r.ui.Result("\n")
		}
		return true, nil
	}
	return false, nil
}

// noteRefusal records a remedy whose plan fails. A member is replaced only if its start has failed, and
// not because it may not be started.
func (r *repair) noteRefusal(report check.Report, refused check.Remedy) {
	r.refused = append(r.refused, refused.Command)
	for _, f := range report.Faults() {
		if refused.Playbook == "start-member" && len(f.Remedies) > 0 && f.Remedies[0].Command == refused.Command {
			for _, further := range f.Remedies {
				r.refused = append(r.refused, further.Command)
			}
		}
	}
}

// playRemedy plans the remedy, asks, and runs it.
func (r *repair) playRemedy(remedy check.Remedy) (err error) {
	req := r.request
	req.WritesInventory, req.KeepsMembers = true, remedy.RunID == ""
	if remedy.RunID == "" {
		req.Playbook, req.Target = remedy.Playbook, site.Target{Inventory: r.target.Inventory, Cluster: r.target.Cluster, Vars: remedy.Vars}
		return r.ui.Play(req)
	}
	if req.Past, err = r.ui.Site.OpenRun(remedy.RunID); err != nil {
		return err
	}
	req.Abort = remedy.Verb == "abort"
	if req.Abort && !req.Yes && !req.Dry && !r.ui.CanAsk() {
		return console.NoTerminal("--yes runs without asking; --dry-run shows the step.")
	}
	here, err := os.Getwd()
	if err != nil {
		return err
	}
	err = r.ui.Play(req) // in the folder in which that run began
	if back := r.ui.Site.Enter(here); back != nil {
		return back
	}
	return err
}

// finish says how the repair has ended.
func (r *repair) finish(report check.Report, planned bool) error {
	faults, result := report.Faults(), render.RepairStuck
	switch {
	case planned:
		result = render.RepairPlanned
	case len(faults) == 0:
		result = render.RepairHealthy
	case slices.ContainsFunc(faults, func(f check.Finding) bool { return f.Need != "" }):
		result = render.RepairPerson
	}
	end := render.RepairEnd{Result: result, Steps: len(r.ran), Faults: faults}
	r.ui.Result(r.ui.Screen.Paint.RepairEnd(end, r.ui.Screen.Width), end.Record())
	if result == render.RepairPerson || result == render.RepairStuck {
		return exit.With(runs.ExitFailed)
	}
	return nil
}
