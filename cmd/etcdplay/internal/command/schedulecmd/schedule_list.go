package schedulecmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/timers"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
)

func listSchedules(ui *console.Console, f scheduleFlags) (err error) {
	var found []timers.Timer
	if f.on = cmp.Or(f.on, timers.Here); f.on == timers.Here {
		in := ui.CatchSignals()
		defer in.Stop()
		var host conn.Host
		if host, err = local.Dial(timers.Here); err == nil {
			found, err = timers.List(in.Ctx, host, "", ui.Site.Env)
		}
	} else {
		err = onScheduleHost(ui, f, func(ctx context.Context, host conn.Host, _ string) (err error) {
			found, err = timers.List(ctx, host, "", nil)
			return err
		})
	}
	if err != nil {
		return err
	}
	remarks := addLastSegments(ui, f, found) + compareSchedules(ui, f, found)
	printSchedules(ui, found, timers.HostTitle(f.on), remarks)
	return nil
}

// compareSchedules compares the timers with the inventory, if there is one that has their cluster. It returns a
// paragraph for each that differs.
func compareSchedules(ui *console.Console, f scheduleFlags, all []timers.Timer) (text string) {
	path, err := ui.Site.FindInventory(&f.Target, "")
	for i := range all {
		t := &all[i]
		if err != nil || t.Origin == nil {
			continue
		}
		if inv, c, err := site.ReadCluster(path, t.Cluster); err == nil {
			t.Compare(f.on, operation.SubjectOf(inv, path, c))
		}
		if len(t.Outdated) > 0 {
			text += "\n" + t.DescribeDifference() + " If your inventory is current, update the timer:\n  " + t.Origin.Update(advice.Select(path, t.Cluster)) + "\n"
		}
	}
	return text
}

func printSchedules(ui *console.Console, all []timers.Timer, on, remarks string) {
	if len(all) == 0 {
		ui.Remark("Nothing is scheduled on " + on + ".\n")
		return
	}
	var b strings.Builder
	fmt.Fprintln(&b, "PLAYBOOK\tCLUSTER\tLAST\tRESULT\tNEXT\tUNIT")
	var records []render.Record
	for _, t := range all {
		subject, next := "cluster "+t.Cluster, report.TimeOr(t.Next, "-")
		if t.Cluster == "" {
			subject = "a fleet"
		}
		if !t.Active {
			next = "timer is off"
		}
		records = append(records, render.Record{Message: t.Playbook + " on " + subject, Type: "scheduled", Data: t})
		fmt.Fprintf(&b, "%s\t%s\t%s\t%s\t%s\t%s\n", t.Playbook, cmp.Or(t.Cluster, "(fleet)"), report.TimeOr(t.Last, "-"), cmp.Or(t.Result, "-"), next, t.Unit)
		if r := t.Recorder; r != nil {
			fmt.Fprintf(&b, "(recorder)\t%s\t%s\t%s\t-\t%s\n", t.Cluster, report.TimeOr(r.LastSegment, "-"), describeRecorder(*r, time.Now()), r.Unit)
		}
	}
	ui.Result(report.Table(b.String())+remarks, records...)
}
