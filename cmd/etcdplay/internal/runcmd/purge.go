package runcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks"
)

func purgeCommand(ui *console.Console) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "purge RUN",
		Short: "permanently remove the old data that a run has moved aside",
		Long: `Permanently removes the data directories that a run has moved aside. It refuses
to do so unless all members are healthy, since the old data may still be needed.
If the inventory demands approvals, it prints the commands for a plan instead.`,
		Args:              console.Takes(1, 1, "the ID of a run, see etcdplay runs"),
		ValidArgsFunction: ui.CompleteRuns,
		RunE: func(_ *cobra.Command, args []string) error {
			if !yes && !ui.CanAsk() {
				return exit.Usagef("--yes removes without asking.", "This needs confirmation, but stdin is not a terminal. Nothing was removed.")
			}
			return purgeRun(ui, args, yes)
		},
	}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "remove without asking")
	return cmd
}

// movedPath is where a run has moved old data to.
type movedPath struct {
	host engine.HostSpec
	path string
}

func purgeRun(ui *console.Console, args []string, yes bool) error {
	r, err := ui.Site.OpenRun(args...)
	if err != nil {
		return err
	}
	switch r.State {
	case runs.RunOK, runs.RunAborted:
	default:
		return exit.Refusef("run %s is %s, so the data that it moved aside may still be needed. Resume or abort the run first.", r.Identity.ID, r.State)
	}
	op, err := operation.Bind(ui.Site, operation.Source{Past: r, WithoutSecrets: true})
	if err != nil {
		return err
	}
	defer op.Close()
	in := ui.CatchSignals()
	defer in.Stop()
	if err := checkAllHealthy(in.Ctx, op); err != nil {
		return err
	}
	there, err := movedAside(in.Ctx, ui, op, r)
	if err != nil {
		return err
	}
	if len(there) == 0 {
		ui.Notice("summary", "", "Run "+r.Identity.ID+" has no old data left to remove.")
		return nil
	}
	for _, t := range there {
		ui.Notice("aside", "", t.host.Name+": "+t.path)
	}
	if op.Program.Approval.Required > 0 {
		return refuseUnapprovedPurge(op, there)
	}
	if !yes {
		if err := ui.Confirm(in.Ctx, "Remove this permanently?", "Nothing was removed."); err != nil {
			return err
		}
	}
	for _, t := range there {
		host, err := op.Hosts.Host(in.Ctx, t.host)
		if err == nil {
			err = host.Remove(in.Ctx, t.path, true)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s: %s: %w", t.host.Name, t.path, err)
		}
		ui.Result(t.host.Name+": removed "+t.path+"\n", render.Record{Message: "removed " + t.path, Type: "removed", Host: t.host.Name, Data: map[string]any{"path": t.path}})
	}
	return nil
}

// refuseUnapprovedPurge says how to remove the old data by a plan, which people can approve.
func refuseUnapprovedPurge(op *operation.Binding, there []movedPath) error {
	var old []string
	for _, t := range there {
		old = append(old, t.host.Name+":"+t.path)
	}
	inv := op.Invocation
	inv.Playbook, inv.Vars, inv.VarsFiles = "purge", []string{"old=" + strings.Join(old, ",")}, nil
	return op.RefuseWithoutPlan(inv)
}

// checkAllHealthy returns a *exit.RefusedError unless every member of the cluster is a healthy
// voter and there is no alarm.
func checkAllHealthy(ctx context.Context, op *operation.Binding) error {
	cluster := op.Program.Cluster
	c := tasks.Survey(ctx, engine.Look{Cluster: cluster, Dial: op.Hosts.Dial, Say: func(string, ...any) {}, Progress: func(int64, int64) {}}, cluster.Endpoints)
	var why []string
	if !c.Known {
		why = append(why, "no member answers: "+c.Why)
	}
	for _, m := range c.Members {
		switch reason := c.WhyUnhealthy(m); {
		case reason != "":
			why = append(why, c.UniqueLabel(m)+" is not healthy: "+reason)
		case m.Learner:
			why = append(why, c.UniqueLabel(m)+" is a learner")
		}
	}
	for _, a := range c.AlarmAdvice(0) {
		why = append(why, "the alarm "+a.Kind+" "+a.What)
	}
	if len(why) > 0 {
		return exit.Refusef("cluster %s is not fully healthy (%s), so the old data may still be needed.", cluster.Name, strings.Join(why, "; "))
	}
	return nil
}

// movedAside returns the paths that the run's finished tasks have moved data to and that
// still exist. A path without the run's ID in its name is left out: it may not be ours.
func movedAside(ctx context.Context, ui *console.Console, op *operation.Binding, r *runs.Record) ([]movedPath, error) {
	specs := map[string]engine.HostSpec{}
	for _, h := range op.Program.Hosts {
		specs[h.Name] = h
	}
	aside := map[string][]string{}
	for _, t := range ui.Site.Types() {
		aside[t.Name] = t.Aside
	}
	var there []movedPath
	seen := map[string]bool{}
	for _, t := range r.History {
		spec, known := specs[t.Host]
		if !t.Changed || !known {
			continue
		}
		for _, result := range aside[t.Type] {
			to := report.StringAttr(t.Results, result)
			if !path.IsAbs(to) || path.Clean(to) != to || !strings.Contains(path.Base(to), r.Identity.ID) || seen[t.Host+to] {
				continue
			}
			seen[t.Host+to] = true
			host, err := op.Hosts.Host(ctx, spec)
			if err != nil {
				return nil, err
			}
			switch _, err := host.Stat(ctx, to); {
			case errors.Is(err, fs.ErrNotExist):
			case err != nil:
				return nil, fmt.Errorf("%s: %s: %w", t.Host, to, err)
			default:
				there = append(there, movedPath{spec, to})
			}
		}
	}
	return there, nil
}
