package runcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/retention"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/eval"
)

// parseAge reads a number of days, such as 90d.
func parseAge(text string) (time.Duration, error) {
	hours := eval.InHours(text)
	if hours == text {
		return 0, exit.Usagef("", "--older-than takes a number of days, such as 90d, but got %q.", text)
	}
	return time.ParseDuration(hours)
}

// purgeOld removes what the runs of all clusters have left that ended before a time, and then their records.
func purgeOld(ui *console.Console, before time.Time, flags purgeFlags) error {
	state, err := ui.Site.StateDir()
	if err != nil {
		return err
	}
	p, err := retention.ReadPurge(state, ui.Site.Types(), before)
	if err != nil {
		return err
	}
	in := ui.CatchSignals()
	defer in.Stop()
	var spare []*retention.Leftover
	var removals []func() error
	var refusal error
	for _, cluster := range p.Clusters {
		op, left, err := findSpare(in.Ctx, ui, p, cluster)
		switch {
		case in.Ctx.Err() != nil:
			return runs.ErrInterrupted
		case err != nil:
			ui.Notice("kept", "", fmt.Sprintf("The old data on the hosts of cluster %s in %s is kept, with its records: %s", cluster[0].Cluster, cluster[0].Inventory, err))
		case len(left) > 0 && op.Program.Approval.Required > 0:
			refused := exit.Diagnose(refuseUnapprovedPurge(op, left))
			ui.Findings(refused.Findings, refused.Sources)
			refusal = exit.With(refused.Code)
		case len(left) > 0:
			spare = append(spare, left...)
			removals = append(removals, func() error { return removeAgain(in.Ctx, ui, cluster, left) })
		}
		if op != nil {
			op.Close() // there may be a thousand clusters
		}
	}
	reportOpen(ui, p, before)
	records, fleets := len(p.ListRecords(spare)), len(p.ListFleets())
	if len(spare)+records+fleets == 0 {
		ui.Notice("summary", "", "There is nothing to remove.")
		return refusal
	}
	ui.Notice("records", "", fmt.Sprintf("%s: the records of %s", state, countRecords(records, fleets)))
	if goOn, err := flags.confirm(in.Ctx, ui); !goOn {
		return errors.Join(err, refusal)
	}
	var errs []error
	for _, remove := range removals {
		errs = append(errs, remove())
	}
	if in.Ctx.Err() != nil {
		return runs.ErrInterrupted
	}
	records, fleets, err = p.RemoveRecords()
	text := "removed the records of " + countRecords(records, fleets)
	ui.Result(text+"\n", render.Record{Message: text, Type: "removed_records", Data: map[string]any{"runs": records, "fleet_runs": fleets}})
	if err := errors.Join(append(errs, err)...); err != nil {
		return err
	}
	return refusal
}

// findSpare lists what old runs have left on the hosts of a cluster, and returns what may be removed. The
// caller closes op unless it is nil. No host is contacted if no old run has left anything.
func findSpare(ctx context.Context, ui *console.Console, p *retention.Purge, cluster []*retention.Run) (op *operation.Binding, spare []*retention.Leftover, err error) {
	oldRuns := lists.Filter(cluster, func(r *retention.Run) bool { return p.IsOld(r) && r.MayHaveLeft() })
	if len(oldRuns) == 0 {
		return nil, nil, nil
	}
	if op, err = bindHealthy(ctx, ui, cluster); err != nil {
		return nil, nil, err
	}
	var old []*retention.Leftover
	search := newSearch(op)
	for _, r := range oldRuns {
		if err := search.Complete(ctx, r); err != nil {
			ui.Notice("kept", "", fmt.Sprintf("The record of run %s is kept, because hosts may have more of its data: %s", r.ID, prose.OneLine(err.Error())))
		}
		old = append(old, r.Left...)
	}
	retention.Look(ctx, cluster, connectorOf(op))
	for _, l := range old {
		if l.Fate == retention.Spare {
			if err := checkUnused(ctx, op, l); err != nil {
				l.Fate, l.Why = retention.Kept, err.Error()
			} else {
				spare = append(spare, l)
			}
		}
		reportLeftover(ui, l, l.Fate == retention.Spare)
	}
	return op, spare, nil
}

// bindHealthy connects to the cluster of these runs as its inventory is today, since their own playbooks and
// values may not fit it any more. It returns an error unless the cluster is healthy. One of the runs has left something.
func bindHealthy(ctx context.Context, ui *console.Console, cluster []*retention.Run) (*operation.Binding, error) {
	r := cluster[slices.IndexFunc(cluster, (*retention.Run).MayHaveLeft)]
	src := sourceOfPurge(site.Target{Inventory: r.Inventory, Cluster: r.Cluster}, r.ID)
	if r.Mirrored { // a worker has only the run's copies
		past, err := ui.Site.OpenRun(r.ID)
		if err != nil {
			return nil, err
		}
		src = sourceOfPast(past)
	}
	op, err := operation.Bind(ui.Site, src)
	if err != nil {
		return nil, err
	}
	if !r.Mirrored {
		err = op.ReadHosts(ctx)
	}
	if err == nil {
		err = checkAllHealthy(ctx, op)
	}
	if err != nil {
		op.Close()
		return nil, err
	}
	return op, nil
}

// removeAgain connects to a cluster again, and removes leftovers if it is still healthy.
func removeAgain(ctx context.Context, ui *console.Console, cluster []*retention.Run, left []*retention.Leftover) error {
	op, err := bindHealthy(ctx, ui, cluster)
	if err != nil {
		return err
	}
	defer op.Close()
	return removeLeftovers(ctx, ui, op, left)
}

// reportOpen says which old runs stay because they are open or cannot be read.
func reportOpen(ui *console.Console, p *retention.Purge, before time.Time) {
	const most = 5
	name := func(ids []string) string {
		if len(ids) > most {
			ids = append(ids[:most:most], fmt.Sprintf("and %d more", len(ids)-most))
		}
		return strings.Join(ids, ", ")
	}
	var open []string
	for _, r := range p.Open {
		if r.Ended.Before(before) {
			open = append(open, r.ID)
		}
	}
	if len(open) > 0 {
		ui.Notice("kept", "", fmt.Sprintf("Unfinished runs are kept: %s. To close a run, use %s.", name(open), advice.Inline("abort", "RUN")))
	}
	if len(p.Unreadable) > 0 {
		ui.Notice("kept", "", "Runs whose run journal cannot be read are kept: "+name(p.Unreadable)+".")
	}
}

func countRecords(ofRuns, ofFleets int) string {
	return prose.Count(ofRuns, "run") + " and " + prose.Count(ofFleets, "fleet run")
}
