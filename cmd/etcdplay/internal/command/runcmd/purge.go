package runcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/retention"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks"
	"github.com/etcdplay/etcdplay/tasks/export/snapshot"
)

type purgeFlags struct {
	yes, dry  bool
	olderThan string
}

func purgeCommand(ui *console.Console) *cobra.Command {
	var flags purgeFlags
	var target site.Target
	cmd := &cobra.Command{
		Use:   "purge RUN | --older-than DAYS",
		Short: "permanently remove old data, snapshots and records of runs",
		Long: `Permanently removes the data directories that a run has moved aside, and the
snapshots and staged copies that it has left on hosts. It refuses to do so unless
all members are healthy, because the data may still be needed. The newest
snapshot of each playbook is kept. If the inventory requires approvals, it prints
the commands for a plan instead.

For a run of another machine, give its full ID. The run must have ended, or have
been taken over. Only then --inventory and --cluster are needed.

With --older-than it does this for all runs that ended longer ago than that, and
then removes their records, and the logs of fleet runs. It keeps unfinished runs,
and whatever the newest run of each playbook has left. Backups are not touched.`,
		Example: `  etcdplay purge 7f3a
  etcdplay purge --older-than 90d --dry-run`,
		Args: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("older-than") {
				return console.Takes(0, 0, "")(cmd, args)
			}
			return console.Takes(1, 1, "the ID of a run, see etcdplay runs")(cmd, args)
		},
		ValidArgsFunction: ui.CompleteRuns,
		RunE: func(_ *cobra.Command, args []string) error {
			if !flags.yes && !flags.dry && !ui.CanAsk() {
				return exit.Usagef("--yes removes without asking.", "This needs confirmation, but stdin is not a terminal. Nothing was removed.")
			}
			if len(args) > 0 {
				return purgeRun(ui, args[0], target, flags)
			}
			if target.Inventory != "" || target.Cluster != "" {
				return exit.Usagef("Leave out --inventory and --cluster.", "--older-than purges the runs of all clusters. Nothing was removed.")
			}
			age, err := parseAge(flags.olderThan)
			if err != nil {
				return err
			}
			return purgeOld(ui, time.Now().Add(-age), flags)
		},
	}
	cmd.Flags().StringVarP(&target.Inventory, "inventory", "i", "", "inventory `FILE` of a run of another machine (default: $ETCDPLAY_INVENTORY, then inventory.hcl)")
	cmd.Flags().StringVar(&target.Cluster, "cluster", "", "`NAME` of that run's cluster, if the inventory has several")
	cmd.Flags().StringVar(&flags.olderThan, "older-than", "", "all runs that ended more than `DAYS` ago, such as 90d")
	cmd.Flags().BoolVar(&flags.dry, "dry-run", false, "only list what would be removed")
	cmd.Flags().BoolVarP(&flags.yes, "yes", "y", false, "remove without asking")
	return cmd
}

// confirm reports whether what was listed is to be removed.
func (f purgeFlags) confirm(ctx context.Context, ui *console.Console) (bool, error) {
	switch {
	case f.dry:
		ui.Notice("summary", "", "Nothing was removed.")
		return false, nil
	case f.yes:
		return true, nil
	}
	err := ui.Confirm(ctx, "Remove this permanently?", "Nothing was removed.")
	return err == nil, err
}

func purgeRun(ui *console.Console, id string, target site.Target, flags purgeFlags) error {
	state, err := ui.Site.StateDir()
	if err != nil {
		return err
	}
	r, err := ui.Site.OpenRun(id)
	if errors.Is(err, runs.ErrInput) {
		return purgeForeign(ui, state, id, target, flags, err)
	}
	if err != nil {
		return err
	}
	switch {
	case r.HasEnded():
	case r.TakenOverBy != nil:
		return exit.Refusef("run %s was taken over, and is still open. Close it first with %s, which undoes nothing.", r.Identity.ID, advice.Inline("abort", r.Identity.ID))
	default:
		return exit.Refusef("run %s is %s, so the data that it moved aside may still be needed. Resume or abort the run first.", r.Identity.ID, r.State)
	}
	run, cluster, err := retention.ReadRun(state, r.Identity.ID, ui.Site.Types())
	if err != nil {
		return err
	}
	op, err := operation.Bind(ui.Site, sourceOfPast(r))
	if err != nil {
		return err
	}
	defer op.Close()
	in := ui.CatchSignals()
	defer in.Stop()
	return purgeFromHosts(in.Ctx, ui, op, run, cluster, flags)
}

// purgeForeign purges a run that this machine has no record of, if the hosts know that nobody can resume it.
func purgeForeign(ui *console.Console, state, id string, target site.Target, flags purgeFlags, unknown error) error {
	if !engine.IsRunID(id) {
		return fmt.Errorf("%w. For a run that was started on another machine, give its full ID", unknown)
	}
	op, err := operation.Bind(ui.Site, sourceOfPurge(target, id))
	if err != nil {
		return fmt.Errorf("%w. To look for its data on the hosts: %w", unknown, err)
	}
	defer op.Close()
	in := ui.CatchSignals()
	defer in.Stop()
	if err := op.ReadHosts(in.Ctx); err != nil {
		return err
	}
	note := lists.Find(runs.ReadNotes(in.Ctx, op.Program, op.Env()), func(n runs.Note) bool { return n.RunID == id })
	if note == nil {
		return fmt.Errorf("%w. The hosts have no note of it either, so it may not have ended. If it has, look beside the data directories for names with its ID, and remove them with %s",
			unknown, advice.Run("purge", "old=HOST:PATH"))
	}
	hasEnded := note.End == string(runs.RunOK) || note.End == string(runs.RunAborted)
	if !hasEnded && note.TakenOverBy == nil {
		return exit.Refusef("run %s of %s%s is not closed, so its data may still be needed. Resume or abort the run there. If that machine is lost, %s says how to take the run over.",
			id, note.User, prose.OnHost(note.Machine), advice.Inline("check"))
	}
	run, cluster := retention.ForeignRun(state, id)
	return purgeFromHosts(in.Ctx, ui, op, run, cluster, flags)
}

// sourceOfPurge names a cluster as its inventory is today. The playbook is not run, but needs a value.
func sourceOfPurge(target site.Target, id string) operation.Source {
	target.Vars = []string{"old=localhost:/" + id}
	return operation.Source{Playbook: site.ShippedDir + "purge", Target: target, WithoutSecrets: true}
}

// sourceOfPast is sourceOfPurge for the cluster of a run, which it reaches as that run did.
func sourceOfPast(r *runs.Record) operation.Source {
	src := sourceOfPurge(site.Target{}, r.Identity.ID)
	src.Past, src.TakesOnlyCluster = r, true
	return src
}

// purgeFromHosts removes what one run has left. cluster is what retention.Look needs.
func purgeFromHosts(ctx context.Context, ui *console.Console, op *operation.Binding, run *retention.Run, cluster []*retention.Run, flags purgeFlags) error {
	if err := checkAllHealthy(ctx, op); err != nil {
		return err
	}
	if err := newSearch(op).Complete(ctx, run, op.Program.Cluster.Members...); err != nil {
		return err
	}
	retention.Look(ctx, cluster, connectorOf(op))
	var there []*retention.Leftover
	for _, l := range run.Left {
		if l.Err != nil {
			return fmt.Errorf("%s: %s: %w", l.Host, l.Path, l.Err)
		}
		goes := l.Fate == retention.Spare || l.Fate == retention.Kept && !l.IsSnapshot // the operator has named the run
		if goes {
			if err := checkUnused(ctx, op, l); err != nil {
				return err
			}
		}
		if reportLeftover(ui, l, goes); goes {
			there = append(there, l)
		}
	}
	if len(there) == 0 {
		ui.Notice("summary", "", "Run "+run.ID+" has no old data left to remove.")
		return nil
	}
	if op.Program.Approval.Required > 0 {
		return refuseUnapprovedPurge(op, there)
	}
	if goOn, err := flags.confirm(ctx, ui); !goOn {
		return err
	}
	return removeLeftovers(ctx, ui, op, there)
}

// newSearch lets package retention search the hosts of a cluster.
func newSearch(op *operation.Binding) *retention.Search {
	return &retention.Search{
		ListNamed: func(ctx context.Context, name string) (map[string][]snapshot.NamedAfterData, error) {
			host, err := connectorOf(op)(ctx, name)
			if err != nil {
				return nil, err
			}
			return snapshot.ListNamedAfterData(ctx, host, op.Program.Cluster.On(name))
		},
		ListStaged: func(ctx context.Context, id string) (map[string][]string, error) {
			return runs.ListStaged(ctx, op.Program, op.Env(), id)
		},
	}
}

func connectorOf(op *operation.Binding) retention.Connect {
	return func(ctx context.Context, host string) (conn.Host, error) {
		i := slices.IndexFunc(op.Program.Hosts, func(h engine.HostSpec) bool { return h.Name == host })
		if i < 0 {
			return nil, retention.ErrNoHost
		}
		return op.Hosts.Host(ctx, op.Program.Hosts[i])
	}
}

// checkUnused returns an error unless it is known that no etcd has gone back to data that was moved aside.
func checkUnused(ctx context.Context, op *operation.Binding, l *retention.Leftover) error {
	if l.IsSnapshot {
		return nil
	}
	host, err := connectorOf(op)(ctx, l.Host)
	if err != nil {
		return err
	}
	why, err := snapshot.FindUse(ctx, host, op.Program.Cluster.On(l.Host), l.Path)
	if why != "" {
		return exit.Refusef("%s on %s is not old data any more: %s", l.Path, l.Host, why)
	}
	return err
}

// reportLeftover lists a path that is to be removed, or says why it stays.
func reportLeftover(ui *console.Console, l *retention.Leftover, goes bool) {
	switch {
	case goes:
		ui.Notice("aside", "", l.Host+": "+l.Path)
	case l.Why != "":
		ui.Notice("kept", "", l.Host+": "+l.Path+" is kept: "+l.Why)
	}
}

func removeLeftovers(ctx context.Context, ui *console.Console, op *operation.Binding, all []*retention.Leftover) error {
	for _, l := range all {
		if err := checkUnused(ctx, op, l); err != nil { // the question may have been open for long
			return err
		}
		if err := l.Remove(ctx, connectorOf(op)); err != nil {
			return err
		}
		ui.Result(l.Host+": removed "+l.Path+"\n", render.Record{Message: "removed " + l.Path, Type: "removed", Host: l.Host, Data: map[string]any{"path": l.Path}})
	}
	return nil
}

// refuseUnapprovedPurge says how to remove the old data by a plan, which people can approve.
func refuseUnapprovedPurge(op *operation.Binding, there []*retention.Leftover) error {
	var old []string
	for _, l := range there {
		for _, path := range l.Paths() {
			old = append(old, l.Host+":"+path)
		}
	}
	inv := op.Invocation
	inv.Playbook, inv.Vars, inv.VarsFiles = "purge", []string{"old=" + strings.Join(old, ",")}, nil
	return op.RefuseWithoutPlan(inv)
}

// checkAllHealthy returns a *exit.RefusedError unless every member of the cluster is a healthy
// voter and there is no alarm.
func checkAllHealthy(ctx context.Context, op *operation.Binding) error {
	cluster := op.Program.Cluster
	c := tasks.Survey(ctx, runs.ReadOnlyLook(op.Program, op.Env()), cluster.Endpoints)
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
