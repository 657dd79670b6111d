package fleetcmd

import (
	"errors"
	"io"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/page"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/runs"
)

func (p *fleets) statusCommand() *cobra.Command {
	var html string
	var watch bool
	cmd := &cobra.Command{
		Use:   "status [FLEET]",
		Short: "show the state of each cluster of a fleet run",
		Long: `Shows a fleet run; without FLEET, the last one. The end of its ID is enough.
With many clusters, it lists only those that need attention; --verbose lists all.`,
		Args: console.Takes(0, 1, "one fleet run"),
		RunE: func(_ *cobra.Command, args []string) error {
			f, err := p.findFleet(args)
			if err != nil {
				return err
			}
			for _, c := range f.Clusters {
				p.ui.Result("", render.ClusterRecord(f, c))
			}
			if watch {
				return p.watchFleet(f, html)
			}
			p.printFleet(f)
			if err = p.writeFleetPage(html, f, false); err == nil && html != "" {
				p.ui.Notice("page", "", "The page is in "+html+".")
			}
			return err
		},
	}
	console.AddPageFlag(cmd, &html)
	cmd.Flags().BoolVar(&watch, "watch", false, "follow it, also on the page, and exit with its exit code")
	return cmd
}

func (p *fleets) listCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "list the fleet runs, newest first",
		Args:  console.Takes(0, 0, ""),
		RunE: func(*cobra.Command, []string) error {
			list, err := p.listFleets()
			if err != nil {
				return err
			}
			var records []render.Record
			for _, s := range list {
				records = append(records, render.Record{Message: s.ID + ": " + string(s.State), Type: "fleet", Status: string(s.State), Data: s})
			}
			p.ui.Result(p.ui.Screen.Paint.Fleets(list), records...)
			return nil
		},
	}
}

// watchFleet follows a fleet run, from the state before, until it no longer runs. html may be "".
func (p *fleets) watchFleet(before *fleet.Fleet, html string) error {
	in := p.ui.CatchSignals()
	defer in.Stop()
	defer p.ui.Idle()()
	defer p.ui.Screen.Show()
	for wasAway := false; ; {
		began := time.Now()
		now, err := p.readFleet(before.ID)
		isAway := errors.Is(err, conn.ErrUnreachable)
		switch {
		case in.Ctx.Err() != nil, isAway && wasAway:
		case isAway:
			p.ui.Notice("fleet_notice", "", exit.Sentence(err)+" Trying again.")
		case err != nil:
			return err
		case now.Resumes >= before.Resumes: // else no worker has read the decision yet
			p.printChanges(before, now)
			if err := p.writeFleetPage(html, now, now.State() == fleet.Running); err != nil {
				return err
			}
			before = now
			if now.State() != fleet.Running {
				p.ui.Screen.Show()
				return p.printEnd(now)
			}
			p.ui.Screen.ShowFleet(now, time.Now())
		}
		wasAway = isAway
		// To watch a large fleet must not keep the server busy.
		if !engine.Sleep(in.Ctx, min(max(time.Second, 10*time.Since(began)), 5*time.Second)) {
			p.ui.Notice("fleet_notice", "", "The fleet run continues. To stop it: "+p.commandLine("stop", before.ID))
			return exit.With(runs.ExitInterrupted)
		}
	}
}

// printChanges prints the clusters whose state or worker has changed, unless a terminal shows the table.
func (p *fleets) printChanges(before, now *fleet.Fleet) {
	defer func() {
		if gate := render.DescribeGate(now, time.Now()); gate != "" && before.NextGate() == nil && !p.ui.Screen.Live {
			p.ui.Notice("fleet_notice", "", "  "+gate)
		}
	}()
	for i, c := range now.Clusters {
		if old := &before.Clusters[i]; !p.ui.Screen.Live && (old.State != c.State || old.Worker != c.Worker) {
			p.ui.Remark(p.ui.Screen.Warn.ClusterChange(c), render.ClusterRecord(now, c))
		}
	}
}

func (p *fleets) printFleet(f *fleet.Fleet) {
	p.ui.Result(p.ui.Screen.Paint.Fleet(f, time.Now(), p.nextCommands(f)), render.FleetRecord(f))
}

// printEnd prints a fleet run that no longer runs. The error has its exit code.
func (p *fleets) printEnd(f *fleet.Fleet) error {
	if !p.ui.Screen.Live {
		p.ui.Remark("\n")
	}
	p.printFleet(f)
	return exit.With(map[fleet.State]int{
		fleet.Failed: runs.ExitFailed, fleet.Paused: runs.ExitPaused, fleet.Stopped: runs.ExitInterrupted, fleet.Interrupted: runs.ExitInterrupted,
	}[f.State()])
}

// nextCommands returns what an operator may type now.
func (p *fleets) nextCommands(f *fleet.Fleet) (next []render.Command) {
	add := func(purpose string, words ...string) {
		next = append(next, render.Command{For: purpose, Text: p.commandLine(words...)})
	}
	logs := fleet.Folder(p.state, f.ID)
	switch {
	case f.Dry:
		return []render.Command{{For: "The plans are in", Text: logs}}
	case f.State().IsFinal(), f.State() == fleet.Running && f.IsHeld():
		return nil
	case f.State() == fleet.Running:
		add("To stop it", "stop", f.ID)
		return next
	}
	add("To continue", "resume", f.ID)
	if at := slices.IndexFunc(f.Clusters, func(c fleet.Cluster) bool { return c.State == fleet.Failed }); at >= 0 {
		c := f.Clusters[at]
		if c.IsUnwell || c.Began.IsZero() { // its log says nothing about that
			add("To continue without "+c.Name, "resume", f.ID, "--skip", c.Name)
			add("To clean up and close it", "abort", f.ID)
			return next
		}
		if c.Run != "" && c.Exit == runs.ExitRefused && f.Plan == "" {
			add("To start a new run on "+c.Name, "resume", f.ID, "--anew", c.Name)
		}
		add("To continue without "+c.Name, "resume", f.ID, "--abort", c.Name)
		log := render.Command{For: "The log of " + c.Name, Text: filepath.Join(logs, c.Name+".log")}
		if p.usesTemporal() {
			log.Text = filepath.Join(fleet.Folder("", f.ID), c.Name+".log") + " in the state directory of its worker"
		}
		next = slices.Insert(next, 0, log)
	}
	add("To clean up and close it", "abort", f.ID)
	return next
}

// writeFleetPage writes the page, unless file is "". With reloads, a browser reads it again and again.
func (p *fleets) writeFleetPage(file string, f *fleet.Fleet, reloads bool) error {
	if file == "" {
		return nil
	}
	content := page.Fleet{Fleet: f, Commands: p.nextCommands(f), Made: time.Now(), Version: site.Version(), Reloads: reloads}
	return site.SaveFile(file, func(w io.Writer) error { return page.WriteFleet(w, content) })
}
