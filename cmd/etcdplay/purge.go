package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/spf13/cobra"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks"
)

func (a *app) purgeCommand() *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "purge RUN",
		Short: "permanently remove the old data that a run has moved aside",
		Long: `Permanently removes the data directories that a run has moved aside. It refuses
to do so unless all members are healthy, since the old data may still be needed.
If the inventory demands approvals, it prints the commands for a plan instead.`,
		Args:              takes(1, 1, "the ID of a run, see etcdplay runs"),
		ValidArgsFunction: a.completeRuns,
		RunE: func(_ *cobra.Command, args []string) error {
			if !yes && !a.interactive {
				return usageErrorf("--yes removes without asking.", "This needs confirmation, but stdin is not a terminal. Nothing was removed.")
			}
			return a.purgeRun(args, yes)
		},
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "remove without asking")
	return cmd
}

// movedPath is where a run has moved old data to.
type movedPath struct {
	host engine.HostSpec
	path string
}

func (a *app) purgeRun(args []string, yes bool) error {
	r, _, err := a.openRun(args)
	if err != nil {
		return err
	}
	switch r.State {
	case runs.RunOK, runs.RunAborted:
	default:
		return &refusedError{fmt.Sprintf("run %s is %s, so the data that it moved aside may still be needed. Resume or abort the run first.", r.Identity.ID, r.State)}
	}
	op, err := a.prepareRecorded(r, nil, false)
	if err != nil {
		return err
	}
	defer op.hosts.Close()
	in := a.catchSignals()
	defer in.stopCatching()
	if err := a.checkAllHealthy(in.ctx, op); err != nil {
		return err
	}
	there, err := a.movedAside(in.ctx, op, r)
	if err != nil {
		return err
	}
	if len(there) == 0 {
		a.printNotice("summary", "", "Run "+r.Identity.ID+" has no old data left to remove.")
		return nil
	}
	for _, t := range there {
		a.printNotice("aside", "", t.host.Name+": "+t.path)
	}
	if op.program.Approval.Required > 0 {
		return a.refuseUnapprovedPurge(op, there)
	}
	if !yes {
		typed, err := (&questions{app: a}).askLine(in.ctx, "\nRemove this permanently? Type yes to continue: ")
		if err != nil {
			return err
		}
		if !strings.EqualFold(typed, "yes") {
			a.printNotice("question", "", "Nothing was removed.")
			return exitWith(runs.ExitInterrupted)
		}
	}
	for _, t := range there {
		host, err := op.hosts.Host(in.ctx, t.host)
		if err == nil {
			err = host.Remove(in.ctx, t.path, true)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s: %s: %w", t.host.Name, t.path, err)
		}
		if a.json {
			a.printRecord(render.Record{Message: "removed " + t.path, Type: "removed", Host: t.host.Name, Data: map[string]any{"path": t.path}})
		} else {
			a.screen.Print(t.host.Name + ": removed " + t.path + "\n")
		}
	}
	return nil
}

// refuseUnapprovedPurge says how to remove the old data by a plan, which people can approve.
func (a *app) refuseUnapprovedPurge(op *operation, there []movedPath) error {
	var old []string
	for _, t := range there {
		old = append(old, t.host.Name+":"+t.path)
	}
	inv := op.invocation
	inv.Playbook, inv.Vars, inv.VarsFiles = "purge", []string{"old=" + strings.Join(old, ",")}, nil
	a.printFindings(missingPlan(op.program.Approval, inv), op.sources)
	return exitWith(runs.ExitRefused)
}

// checkAllHealthy returns a *refusedError unless every member of the cluster is a healthy
// voter and there is no alarm.
func (a *app) checkAllHealthy(ctx context.Context, op *operation) error {
	cluster := op.program.Cluster
	c := tasks.Survey(ctx, engine.Look{Cluster: cluster, Dial: op.hosts.Dial, Say: func(string, ...any) {}, Progress: func(int64, int64) {}}, cluster.Endpoints)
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
		return &refusedError{fmt.Sprintf("cluster %s is not fully healthy (%s), so the old data may still be needed.", cluster.Name, strings.Join(why, "; "))}
	}
	return nil
}

// movedAside returns the paths that the run's finished tasks have moved data to and that
// still exist. A path without the run's ID in its name is left out: it may not be ours.
func (a *app) movedAside(ctx context.Context, op *operation, r *runs.Record) ([]movedPath, error) {
	specs := map[string]engine.HostSpec{}
	for _, h := range op.program.Hosts {
		specs[h.Name] = h
	}
	aside := map[string][]string{}
	for _, t := range tasks.Types() {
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
			to := stringAttr(t.Results, result)
			if !path.IsAbs(to) || path.Clean(to) != to || !strings.Contains(path.Base(to), r.Identity.ID) || seen[t.Host+to] {
				continue
			}
			seen[t.Host+to] = true
			host, err := op.hosts.Host(ctx, spec)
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

// stringAttr returns a string attribute of an object, "" if it has none of that name.
func stringAttr(v cty.Value, name string) string {
	if v == cty.NilVal || v.IsNull() || !v.IsKnown() || !v.Type().IsObjectType() || !v.Type().HasAttribute(name) {
		return ""
	}
	attr, _ := v.GetAttr(name).Unmark()
	if attr.Type() != cty.String || attr.IsNull() || !attr.IsKnown() {
		return ""
	}
	return attr.AsString()
}
