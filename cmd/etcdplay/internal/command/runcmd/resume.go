package runcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/runs"
)

func resumeCommand(ui *console.Console) *cobra.Command {
	var req operation.Request
	cmd := &cobra.Command{
		Use:   "resume [RUN]",
		Short: "continue an interrupted or failed run",
		Long: `Continues a run that was interrupted or has failed. It shows which tasks are
finished, started and left, and asks before it continues. Finished tasks are not
repeated; for a task that was started but not finished, it checks the live
cluster to find out whether the task took effect. Without RUN it continues the
last run. Sensitive variables that were set with --var must be set again.

If the effect of an interrupted command cannot be checked, resume asks whether to
run it again. If you have found it done, use --assume-done task.NAME.

A variable that only sets timeouts can be changed, as in --var health_timeout=30m.
A later resume or abort keeps the new value.

For a run that has ended, it runs the remaining "after" tasks of its hooks.`,
		Args:              console.Takes(0, 1, "one run"),
		ValidArgsFunction: ui.CompleteRuns,
	}
	continueRun(ui, cmd, &req)
	cmd.Flags().BoolVar(&req.Dry, "dry-run", false, "show the remaining tasks, without running them")
	cmd.Flags().BoolVar(&req.AcceptChanges, "accept-changes", false, "continue although the playbook or a template has changed")
	cmd.Flags().BoolVar(&req.AcceptDrift, "accept-drift", false, "continue although the members of the cluster have changed since the run stopped")
	cmd.Flags().StringArrayVar(&req.AssumeDone, "assume-done", nil, "continue without running the interrupted exec or http `TASK` again; may be repeated")
	return cmd
}

func abortCommand(ui *console.Console) *cobra.Command {
	req := operation.Request{Abort: true}
	cmd := &cobra.Command{
		Use:   "abort [RUN]",
		Short: "clean up after an interrupted or failed run, and close it",
		Long: `Runs the remaining rescue and always tasks of the interrupted phase, removes the
copies of the data that the run has staged, then closes the run, which cannot be
resumed any more, and lists what is left to do by hand. It shows this first and
asks; without a terminal it does not ask. Old data of members stays, and members
that others have added since are left alone.

If the playbook has a rollback, as restore-v3 does, abort runs it. If the rollback
is refused or fails, the run stays open; a second abort closes it in any case.

If this build cannot clean up after the run, abort says so, and closes the run
only with --confirm 'close without cleanup'.

Without RUN it takes the last run, but only where it can ask: on a terminal, and
without --yes.`,
		Args: func(cmd *cobra.Command, args []string) error {
			if req.IsLastRun = len(args) == 0 && (req.Dry || ui.CanAsk() && !req.Yes); req.IsLastRun {
				return nil
			}
			return console.Takes(1, 1, "the ID of a run, see etcdplay runs")(cmd, args)
		},
		ValidArgsFunction: ui.CompleteRuns,
	}
	continueRun(ui, cmd, &req)
	cmd.Flags().BoolVar(&req.Dry, "dry-run", false, "show what would be done, without doing it")
	cmd.Flags().BoolVar(&req.AcceptChanges, "accept-changes", false, "use the edited playbook and templates, not the run's copies")
	return cmd
}

// continueRun makes cmd carry out the request for the run that its argument names.
func continueRun(ui *console.Console, cmd *cobra.Command, req *operation.Request) {
	console.AddAnswerFlags(cmd, req)
	console.AddHookFlag(cmd, req)
	cmd.Flags().StringArrayVar(&req.Vars, "var", nil, "change a timeout, or set a sensitive variable again, `NAME=VALUE`; may be repeated")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		req.Past, err = ui.Site.OpenRun(args...)
		if damaged, isDamaged := errors.AsType[*runs.DamagedError](err); isDamaged && req.Abort {
			return closeDamaged(cmd.Context(), ui, damaged, *req)
		}
		if err != nil {
			return err
		}
		err = ui.Play(*req)
		if stranded, isStranded := errors.AsType[*operation.StrandedError](err); isStranded && req.Abort {
			return closeStranded(cmd.Context(), ui, stranded, *req)
		}
		return err
	}
}

// closeDamaged is the abort of a run whose run journal cannot be believed.
func closeDamaged(ctx context.Context, ui *console.Console, damaged *runs.DamagedError, req operation.Request) error {
	ui.Findings(engine.Diagnostics{{
		Severity: engine.Warning, Summary: "The run journal is damaged",
		Detail: fmt.Sprintf("Run %s: %v. It is not known how far the run has come, so the abort runs no rescue, no rollback and no hook, "+
			"and only closes the run. The run's changes stay in place.", damaged.RunID, damaged.Cause),
	}}, nil)
	if req.Dry {
		return nil
	}
	if !req.Yes && ui.CanAsk() {
		if err := ui.Confirm(ctx, "Close the run?", "Nothing was done."); err != nil {
			return err
		}
	}
	copied, err := damaged.CloseRun(ui.Site.User(), time.Now())
	if err != nil {
		return err
	}
	ui.Notice("summary", "", fmt.Sprintf("Run %s is closed. The damaged run journal is kept as %s. To see the state of the cluster, run %s. %s",
		damaged.RunID, copied, advice.Inline("check"), describeOpenNote(damaged.RunID)))
	return nil
}

// closeStranded is the abort of a run whose cleanup this build cannot run.
func closeStranded(ctx context.Context, ui *console.Console, stranded *operation.StrandedError, req operation.Request) error {
	id := req.Past.Identity.ID
	isConfirmed := slices.Contains(req.Confirm, runs.CloseText)
	if !isConfirmed && (req.Dry || !ui.CanAsk()) {
		return stranded
	}
	ui.Findings(engine.Diagnostics{{
		Severity: engine.Warning, Summary: "No cleanup is possible",
		Detail: fmt.Sprintf("This build of etcdplay cannot clean up after run %s, because %s. The build that started the run may be able to. "+
			"This abort runs no rescue, no rollback and no hook, and only closes the run. The run's changes stay in place.", id, stranded.Why),
	}}, nil)
	if req.Dry {
		return nil
	}
	if !isConfirmed {
		if err := ui.ConfirmTyped(ctx, "Close the run?", runs.CloseText, "Nothing was done."); err != nil {
			return err
		}
	}
	if err := req.Past.CloseWithoutCleanup(stranded.Why, ui.Site.User(), time.Now()); err != nil {
		return err
	}
	ui.Notice("summary", "", fmt.Sprintf("Run %s is closed. To fix the faults that it has left, run %s. Afterwards, %s removes its old data. %s",
		id, advice.Inline("repair"), advice.Inline("purge", id), describeOpenNote(id)))
	return nil
}

// describeOpenNote is for a run that was closed without contacting any host.
func describeOpenNote(id string) string {
	return "If the hosts have no note of the run's end, other machines report it as unfinished until a run from this machine makes a change, or a run has --take-over " + id + "."
}
