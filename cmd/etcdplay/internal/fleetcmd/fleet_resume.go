package fleetcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/fleet"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
)

// decisionFlags are those of fleet resume and fleet abort.
type decisionFlags struct {
	fleet.Decision // with patterns for the clusters
	vars           []string
	yes, wait      bool
}

// addTo makes cmd the command that carries out the decision.
func (d *decisionFlags) addTo(cmd *cobra.Command, p *fleets) *cobra.Command {
	cmd.RunE = func(_ *cobra.Command, args []string) error { return p.continueFleet(args, *d) }
	cmd.Flags().StringArrayVar(&d.vars, "var", nil, "set a sensitive variable again, `NAME=VALUE`; may be repeated")
	cmd.Flags().BoolVar(&d.Accepts.Changes, "accept-changes", false, "go on although the playbook or a template has changed")
	cmd.Flags().BoolVarP(&d.yes, "yes", "y", false, "do not ask")
	addWaitFlag(cmd, &d.wait)
	return cmd
}

func (p *fleets) resumeCommand() *cobra.Command {
	var d decisionFlags
	cmd := &cobra.Command{
		Use:   "resume [FLEET]",
		Short: "go on after a pause, a failure or an interruption",
		Long: `Goes on with a fleet run; without FLEET, with the last one. Runs that have failed
or were interrupted continue from their own journals. Clusters that are done are
not touched. Inventory and values are read again, so they may be corrected.
It asks first; without a terminal it does not ask.`,
		Args: console.Takes(0, 1, "one fleet run"),
	}
	cmd.Flags().StringSliceVar(&d.Skip, "skip", nil, "leave these `CLUSTERS` as they are; patterns as for --select")
	cmd.Flags().StringSliceVar(&d.Abort, "abort", nil, "clean up and close the runs on these `CLUSTERS`, as etcdplay abort does")
	cmd.Flags().StringSliceVar(&d.Anew, "anew", nil, "begin new runs on these `CLUSTERS`, as other values need it")
	cmd.Flags().BoolVar(&d.Accepts.Drift, "accept-drift", false, "continue runs although the members have changed since they stopped")
	cmd.Flags().BoolVar(&d.Accepts.Repeat, "repeat", false, "run tasks again that were begun, and whose effect cannot be checked")
	return d.addTo(cmd, p)
}

func (p *fleets) abortCommand() *cobra.Command {
	d := decisionFlags{Decision: fleet.Decision{Closes: true}}
	return d.addTo(&cobra.Command{
		Use:   "abort FLEET",
		Short: "clean up its unfinished runs, and close a fleet run",
		Long: `Does for each run that has failed or was interrupted what etcdplay abort does,
leaves out the clusters that were not begun, and closes the fleet run for good.
It asks first; without a terminal it does not ask.`,
		Args: console.Takes(1, 1, "the ID of a fleet run, see etcdplay fleet list"),
	}, p)
}

func (p *fleets) stopCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "stop [FLEET]",
		Short: "begin no further cluster; runs that have begun are finished",
		Args:  console.Takes(0, 1, "one fleet run"),
		RunE: func(_ *cobra.Command, args []string) error {
			f, err := p.findFleet(args)
			switch {
			case err != nil:
			case f.State() != fleet.Running:
				p.ui.Notice("fleet_notice", "", fmt.Sprintf("Fleet run %s is not running: its state is %s.", f.ID, f.State()))
				return nil
			case p.usesTemporal():
				_, err = p.askTemporal(fleet.Request{Verb: fleet.VerbStop, ID: f.ID})
			default:
				err = fleet.Stop(p.state, f.ID)
			}
			if err == nil {
				p.ui.Notice("fleet_notice", "", "Fleet run "+f.ID+" begins no further cluster. To go on later: "+p.commandLine("resume", f.ID))
			}
			return err
		},
	}
}

// continueFleet resumes or aborts a fleet run.
func (p *fleets) continueFleet(args []string, flags decisionFlags) error {
	f, err := p.findFleet(args)
	switch {
	case err != nil:
		return err
	case f.State().IsFinal():
		p.ui.Notice("fleet_notice", "", fmt.Sprintf("Fleet run %s has ended: %s. There is nothing to do.", f.ID, fleet.Tally(f.Clusters)))
		return nil
	case f.State() == fleet.Running:
		p.ui.Findings(engine.Diagnostics{{
			Severity: engine.Error, Summary: "Locked", Detail: "Fleet run " + f.ID + " is running. Wait for its end, or stop it:", Notes: []string{p.commandLine("stop", f.ID)},
		}}, nil)
		return exit.With(runs.ExitLocked)
	}
	d := flags.Decision
	d.By, d.Resumes, d.Digest = p.ui.Site.User(), f.Resumes, f.Digest
	for _, clusters := range []*[]string{&d.Skip, &d.Abort, &d.Anew} {
		if len(*clusters) == 0 {
			continue
		}
		if *clusters, err = fleet.Select(f.ListUnfinished(), *clusters); err != nil {
			return exit.Usagef("", "--skip, --abort and --anew take unfinished clusters: %v.", err)
		}
	}
	after := f.Clone()
	after.Apply(fleet.Event{Decision: &d})
	inputs, err := p.readAgain(after, flags.vars)
	if err != nil {
		return err
	}
	if after.Changes && !f.Changes { // what it may do after a failure was decided without that
		return exit.Refusef("the playbook may now change clusters, and did not when the fleet run was begun. Begin a new fleet run")
	}
	d.Digest = after.Digest
	if d.Digest != f.Digest && !d.Accepts.Changes {
		return exit.Refusef("the playbook or a template has changed since the fleet run was begun, and no canary has tried that. Begin a new fleet run, or go on with --accept-changes")
	}
	if p.ui.CanAsk() && !flags.yes {
		p.ui.Screen.Tell(p.ui.Screen.Warn.Fleet(f, time.Now(), nil))
		if err := p.confirmFleet(false, describeDecision(after)); err != nil {
			return err
		}
	}
	if p.usesTemporal() {
		return p.handOver(fleet.Request{Verb: fleet.VerbResume, ID: f.ID, Decision: &d, Inputs: inputs}, after, flags.wait)
	}
	local, err := fleet.Resume(p.state, f.ID, d)
	if err != nil {
		return err
	}
	return p.runWaves(local, *inputs)
}

func describeDecision(after *fleet.Fleet) string {
	if left := after.ListUnfinished(); len(left) > 0 && !after.IsAborted {
		return "Go on with " + fleet.ListNames(left) + "?"
	}
	return "Close the fleet run?"
}

// readAgain reads the files of the unfinished clusters, and sets the digest of f. It returns nil if
// Temporal has them, and this machine has not.
func (p *fleets) readAgain(f *fleet.Fleet, vars []string) (*fleet.Inputs, error) {
	others, err := p.moveSecrets(vars, f.Secrets)
	switch name := p.findMissingSecret(f.Spec); {
	case err != nil:
		return nil, err
	case len(others) > 0:
		return nil, exit.Usagef("For other values, begin a new fleet run.", "--var %s: only sensitive variables are given again.", others[0])
	case f.State().IsFinal():
		return &fleet.Inputs{}, nil
	case name != "" && !p.usesTemporal():
		return nil, exit.Usagef("", "var.%s is sensitive, so it was not recorded. Give it again with --var %[1]s=... or as %s%[1]s.", name, hcl.EnvPrefix)
	}
	here, err := filepath.Abs(".")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.Chdir(here) }() // the paths in Temporal's configuration may begin there
	if err = os.Chdir(f.Dir); err == nil {
		_, err = os.Stat(f.Inventory)
	}
	if err != nil && p.usesTemporal() {
		p.ui.Notice("fleet_notice", "", "This machine does not have the files of the fleet run, so it goes on with those that were sent.")
		return nil, nil
	}
	if err != nil {
		return nil, engine.Tag(fmt.Errorf("the fleet run was begun in %s, and needs its files there: %w", f.Dir, err), runs.ErrInput)
	}
	files, err := p.openSite(&f.Spec)
	if err != nil {
		return nil, err
	}
	inputs, err := files.readInputs(f.ListUnfinished())
	return &inputs, err
}
