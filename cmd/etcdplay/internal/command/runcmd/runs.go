package runcmd

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/page"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
)

func runsCommand(ui *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "runs",
		Short: "list the runs, newest first",
		Args:  console.Takes(0, 0, ""),
		RunE: func(*cobra.Command, []string) error {
			dir, err := ui.Site.StateDir()
			if err != nil {
				return err
			}
			records, err := runs.Runs(dir)
			if err != nil {
				return err
			}
			printRuns(ui, records)
			return nil
		},
	}
}

func printRuns(ui *console.Console, records []*runs.Record) {
	if len(records) == 0 {
		ui.Remark("There are no runs yet.\n")
		return
	}
	ui.Result(report.List(records, ui.Screen.Paint.Width), lists.Map(records, report.Record)...)
}

func statusCommand(ui *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "status [RUN]",
		Short: "show the state of a run",
		Long: "Shows the state of a run as recorded in its run journal. No host is contacted.\nWithout RUN it shows the last run. " +
			"The beginning of a run's ID is enough, and so\nare its last four characters.",
		Args:              console.Takes(0, 1, "one run"),
		ValidArgsFunction: ui.CompleteRuns,
		RunE: func(_ *cobra.Command, args []string) error {
			r, err := ui.Site.OpenRun(args...)
			if err != nil {
				return err
			}
			ui.Result(report.Status(r), report.Record(r))
			return nil
		},
	}
}

func reportCommand(ui *console.Console) *cobra.Command {
	var html string
	cmd := &cobra.Command{
		Use:               "report [RUN|PLAN]",
		Short:             "print the full record of a run or a plan, or write it as a page",
		Args:              console.Takes(0, 1, "one run or plan"),
		ValidArgsFunction: ui.CompleteRuns,
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				f, err := operation.ReadPlan(args[0])
				switch {
				case err != nil:
					return err
				case f != nil && html != "":
					return ui.WritePage(html, page.Content{Plan: f})
				case f != nil:
					return errors.Join(ui.PrintSavedPlan(f), printApprovals(ui, args[0], f))
				}
			}
			r, err := ui.Site.OpenRun(args...)
			if err != nil {
				return err
			}
			if html != "" {
				return ui.WritePage(html, page.Content{Run: r})
			}
			ui.Result(report.Text(r), report.Records(r)...)
			return nil
		},
	}
	console.AddPageFlag(cmd, &html)
	return cmd
}
