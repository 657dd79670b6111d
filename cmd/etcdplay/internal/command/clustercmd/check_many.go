package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks/check"
)

// findManyToCheck returns the clusters if the command line means a table of them; else nil.
func findManyToCheck(ui *console.Console, f checkFlags, args []string) (*manyClusters, error) {
	wantsTable, isForOne := f.many.wantsTable(), f.watch || len(args)+len(f.endpoints) > 0
	if wantsTable && isForOne {
		return nil, exit.Usagef("", "--select and --html are for the clusters of an inventory, so they cannot be used with --watch or an address.")
	}
	if !wantsTable && (isForOne || f.slow || f.Cluster != "") {
		return nil, nil
	}
	find := ui.Site.FindInventory
	if wantsTable && f.textfile == "" {
		find = ui.Site.ChooseInventory
	}
	path, err := find(&f.Target, "")
	var whole *site.WholeInventory
	if err == nil {
		whole, err = site.OpenWholeInventory(path)
	}
	switch {
	case err != nil && wantsTable:
		return nil, err
	case err != nil: // the check of one cluster needs no inventory, or reports its mistake
		return nil, nil
	case wantsTable:
	case len(whole.ListClusters()) < 2:
		return nil, nil
	case whole.Shared() != nil && len(whole.Shared().Clusters) == 1: // every command takes this one by default
		if !ui.Nagios {
			ui.Notice("selection", "", fmt.Sprintf("This is cluster %s. To check all %d: %s",
				whole.Shared().Clusters[0].Name, len(whole.ListClusters()), ui.Selection().Command("check", "--select", "*")))
		}
		return nil, nil
	}
	return f.many.choose(ui, whole, f.Cluster)
}

// checkMany checks the clusters, and shows the table.
func checkMany(ctx context.Context, m *manyClusters, f checkFlags) error {
	if err := errors.Join(f.client.checkCombination(), site.MakeAbsolute(f.client.files()...)); err != nil {
		return err
	}
	ui, textfile := m.ui, f.textfile
	f.textfile = ""                // of each check
	state, _ := ui.Site.StateDir() // without one, no runs are known
	recent := check.ReadRecentRuns(state)
	all := make([]render.Checked, len(m.names))
	failed := m.readEach(ctx, func(i int, inv *inventory.Inventory, c engine.Cluster) error {
		t, err := targetOfCluster(ctx, ui, f, m.inventory.Path(), inv, c, m.scrub)
		if err != nil {
			return err
		}
		defer t.close()
		t.naming.Select, t.recent = m.selectCluster(c.Name), recent
		r, err := checkOnce(ctx, ui, f, t)
		if err == nil {
			r.Hosts = nil // no table shows them, and they are the largest part
			all[i].Report = &r
		}
		return err
	})
	if ctx.Err() != nil {
		return runs.ErrInterrupted
	}
	for i, name := range m.names {
		all[i].Cluster, all[i].Command = name, m.adviseFor(name, "check")
		if failed[i] != nil {
			all[i].Problem = failed[i].Error()
		}
	}
	o := render.CheckOverview(all)
	if textfile != "" {
		if err := render.WriteAllMetrics(textfile, all, time.Now()); err != nil {
			return fmt.Errorf("cannot write the metrics: %w", err)
		}
	}
	code := printChecks(ui, all, o)
	// The error is reported here, because endCheck would replace the metrics, which are right.
	if failed := ui.ReportError(m.writePage(o)); failed != 0 && !ui.Nagios {
		code = failed
	}
	return exit.With(code)
}

// printChecks prints the table in the form that was asked for, and returns the exit code.
func printChecks(ui *console.Console, all []render.Checked, o render.Overview) int {
	if ui.Nagios {
		line, code := o.Nagios()
		ui.Screen.Print(line)
		return code
	}
	for _, c := range all {
		text := ""
		if r := c.Report; r != nil && len(r.Findings) > 0 && ui.Screen.Paint.Verbose {
			text = c.Cluster + ": " + checkText(ui, *r) + "\n"
		}
		ui.Result(text, c.Records()...)
	}
	ui.Result(ui.Screen.Paint.Overview(o), o.Records()...)
	if o.Worst() > render.GradeFine {
		return runs.ExitFailed
	}
	return runs.ExitOK
}
