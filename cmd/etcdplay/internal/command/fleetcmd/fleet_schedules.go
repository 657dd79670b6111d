package fleetcmd

import (
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
)

// PrintSchedules lists the schedules at the Temporal that $ETCDPLAY_TEMPORAL names, if it names one.
func PrintSchedules(ui *console.Console) error {
	p := &fleets{ui: ui}
	if !p.usesTemporal() {
		return nil
	}
	reply, err := p.askTemporal(fleet.Request{Verb: fleet.VerbList})
	if err != nil {
		return err
	}
	if len(reply.Schedules) == 0 {
		ui.Remark("Nothing is scheduled at Temporal.\n")
		return nil
	}
	var table strings.Builder
	table.WriteString("SCHEDULE AT TEMPORAL\tLAST\tNEXT\tQUEUE\n")
	var records []render.Record
	for _, s := range reply.Schedules {
		table.WriteString(fmt.Sprintf("%s\t%s\t%s\t%s\n", s.ID, report.TimeOr(s.Last, "-"), report.TimeOr(s.Next, "paused"), s.Queue))
		records = append(records, render.Record{Message: s.ID, Type: "fleet_schedule", Data: s})
	}
	ui.Result(report.Table(table.String()), records...)
	p.warnOfIdle(reply.Schedules)
	return nil
}

// warnOfIdle names the schedules that have no worker, once.
func (p *fleets) warnOfIdle(all []fleet.Schedule) {
	if p.reportedIdle {
		return
	}
	for _, s := range all {
		if s.Idle && !s.Paused {
			p.reportedIdle = true
			p.ui.Findings(engine.Diagnostics{{Severity: engine.Warning, Summary: "A schedule does not run", Detail: fmt.Sprintf(
				"No worker takes work from %s, the queue of schedule %s. Start a worker. After an upgrade, run the command with --cron again.", s.Queue, s.ID)}}, nil)
		}
	}
}
