package main

import (
	"bytes"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/fleet"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/page"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/runs"
)

func (p *fleets) statusCommand() *cobra.Command {
	var html string
	var watch bool
	cmd := &cobra.Command{
		Use:   "status [FLEET]",
		Short: "show how each cluster of a fleet run stands",
		Long: `Shows a fleet run; without FLEET, the last one. The beginning of its ID is enough.
Of many clusters it lists those that need a look, and with --verbose all.`,
		Args: takes(0, 1, "one fleet run"),
		RunE: func(_ *cobra.Command, args []string) error {
			f, err := p.findFleet(args)
			if err != nil {
				return err
			}
			if p.json {
				for _, c := range f.Clusters {
					p.printRecord(render.ClusterRecord(f, c))
				}
			}
			if watch {
				return p.watchFleet(f, html)
			}
			p.printFleet(f)
			if err = p.writeFleetPage(html, f, false); err == nil && html != "" {
				p.printNotice("page", "", "The page is in "+html+".")
			}
			return err
		},
	}
	addPageFlag(cmd, &html)
	cmd.Flags().BoolVar(&watch, "watch", false, "follow it, also on the page, and end with its exit code")
	return cmd
}

func (p *fleets) listCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "list the fleet runs, newest first",
		Args:  takes(0, 0, ""),
		RunE: func(*cobra.Command, []string) error {
			list, err := p.listFleets()
			if err == nil && !p.json {
				p.screen.Print(p.screen.Paint.Fleets(list))
				return nil
			}
			for _, s := range list {
				p.printRecord(render.Record{Message: s.ID + ": " + string(s.State), Type: "fleet", Status: string(s.State), Data: s})
			}
			return err
		},
	}
}

// watchFleet follows a fleet run, from how it stands in before, until it no longer runs. html may be "".
func (p *fleets) watchFleet(before *fleet.Fleet, html string) error {
	in := p.catchSignals()
	defer in.stopCatching()
	defer p.screen.Show()
	for wasAway := false; ; {
		began := time.Now()
		now, err := p.readFleet(before.ID)
		isAway := errors.Is(err, conn.ErrUnreachable)
		switch {
		case in.ctx.Err() != nil, isAway && wasAway:
		case isAway:
			p.printNotice("fleet_notice", "", sentence(err)+" Trying again.")
		case err != nil:
			return err
		case now.Resumes >= before.Resumes: // else no worker has read the decision yet
			p.printChanges(before, now)
			if err := p.writeFleetPage(html, now, now.State() == fleet.Running); err != nil {
				return err
			}
			if before = now; now.State() != fleet.Running {
				p.screen.Show()
				return p.printEnd(now)
			}
			p.screen.ShowFleet(now, p.now())
		}
		// To watch a large fleet must not keep the server busy.
		if wasAway = isAway; !engine.Sleep(in.ctx, min(max(time.Second, 10*time.Since(began)), 5*time.Second)) {
			p.printNotice("fleet_notice", "", "The fleet run goes on. To stop it: "+p.commandLine("stop", before.ID))
			return exitWith(runs.ExitInterrupted)
		}
	}
}

// printChanges prints the clusters whose state or worker has changed, unless a terminal shows the table.
func (p *fleets) printChanges(before, now *fleet.Fleet) {
	for i, c := range now.Clusters {
		switch old := &before.Clusters[i]; {
		case old.State == c.State && old.Worker == c.Worker:
		case p.json:
			p.printRecord(render.ClusterRecord(now, c))
		case !p.screen.Live:
			p.screen.Tell(p.screen.Warn.ClusterChange(c))
		}
	}
}

func (p *fleets) printFleet(f *fleet.Fleet) {
	if p.json {
		p.printRecord(render.FleetRecord(f))
		return
	}
	p.screen.Print(p.screen.Paint.Fleet(f, p.now(), p.nextCommands(f)))
}

// printEnd prints a fleet run that no longer runs. The error has its exit code.
func (p *fleets) printEnd(f *fleet.Fleet) error {
	if !p.json && !p.screen.Live {
		p.screen.Tell("\n")
	}
	p.printFleet(f)
	return exitWith(map[fleet.State]int{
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
	add("To go on", "resume", f.ID)
	if at := slices.IndexFunc(f.Clusters, func(c fleet.Cluster) bool { return c.State == fleet.Failed }); at >= 0 {
		c := f.Clusters[at]
		if c.Run != "" && c.Exit == runs.ExitRefused {
			add("To begin a new run on "+c.Name, "resume", f.ID, "--anew", c.Name)
		}
		add("To go on without "+c.Name, "resume", f.ID, "--abort", c.Name)
		log := render.Command{For: "The log of " + c.Name, Text: filepath.Join(logs, c.Name+".log")}
		if p.usesTemporal() {
			log.Text = filepath.Join(fleet.Folder("", f.ID), c.Name+".log") + " in the state folder of its worker"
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
	var b bytes.Buffer
	if err := page.WriteFleet(&b, page.Fleet{Fleet: f, Commands: p.nextCommands(f), Made: p.now(), Version: programVersion(), Reloads: reloads}); err != nil {
		return err
	}
	if err := replaceFile(file, b.Bytes()); err != nil {
		return engine.Tag(err, runs.ErrInput)
	}
	return nil
}
