package fleetcmd

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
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
	cmd.Flags().BoolVar(&d.Accepts.Changes, "accept-changes", false, "continue although the playbook, a template or values have changed")
	cmd.Flags().BoolVarP(&d.yes, "yes", "y", false, "do not ask")
	addWaitFlag(cmd, &d.wait)
	return cmd
}

func (p *fleets) resumeCommand() *cobra.Command {
	var d decisionFlags
	cmd := &cobra.Command{
		Use:   "resume [FLEET]",
		Short: "continue after a pause, a failure or an interruption",
		Long: `Continues a fleet run; without FLEET, the last one. Runs that have failed or were
interrupted continue from their own run journals. Clusters that are done are not
touched. The inventory and the values are read again, so you can correct them.
Values that differ from those of the canary need --accept-changes.
It asks first; without a terminal it does not ask.`,
		Args: console.Takes(0, 1, "one fleet run"),
	}
	cmd.Flags().StringSliceVar(&d.Skip, "skip", nil, "leave these `CLUSTERS` as they are; patterns as for --select")
	cmd.Flags().StringSliceVar(&d.Abort, "abort", nil, "clean up and close the runs on these `CLUSTERS`, as etcdplay abort does")
	cmd.Flags().StringSliceVar(&d.Anew, "anew", nil, "start new runs on these `CLUSTERS`; needed if their values have changed")
	cmd.Flags().BoolVar(&d.Accepts.Drift, "accept-drift", false, "continue runs although the members have changed since they stopped")
	cmd.Flags().BoolVar(&d.Accepts.Repeat, "repeat", false, "run tasks again that were started, and whose effect cannot be checked")
	return d.addTo(cmd, p)
}

func (p *fleets) abortCommand() *cobra.Command {
	d := decisionFlags{Closes: true}
	return d.addTo(&cobra.Command{
		Use:   "abort FLEET",
		Short: "close a fleet run, and clean up its unfinished runs",
		Long: `Aborts each run that has failed or was interrupted, as etcdplay abort does, skips
the clusters that were not started, and closes the fleet run permanently.
It asks first; without a terminal it does not ask.`,
		Args: console.Takes(1, 1, "the ID of a fleet run, see etcdplay fleet list"),
	}, p)
}

func (p *fleets) stopCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "stop [FLEET]",
		Short: "start no further cluster; let the runs in progress finish",
		Args:  console.Takes(0, 1, "one fleet run"),
		RunE: func(_ *cobra.Command, args []string) error {
			f, err := p.findFleet(args)
			if err == nil {
				err = p.refuseLast(args, f, "stop", func(s fleet.State) bool { return s == fleet.Running })
			}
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
				p.ui.Notice("fleet_notice", "", "Fleet run "+f.ID+" starts no further cluster. To continue later: "+p.commandLine("resume", f.ID))
			}
			return err
		},
	}
}

// continueFleet resumes or aborts a fleet run.
func (p *fleets) continueFleet(args []string, flags decisionFlags) error {
	f, err := p.findFleet(args)
	if err == nil {
		err = p.refuseLast(args, f, "resume", func(s fleet.State) bool { return !s.IsFinal() && s != fleet.State(runs.RunUnreadable) })
	}
	switch {
	case err != nil:
		return err
	case f.Plan != "" && len(flags.Anew) > 0:
		return exit.Refusef("the fleet run uses a saved plan, and the plan of a cluster can be run only once. " +
			"Use --abort instead of --anew, and make a new plan for that cluster")
	case f.State().IsFinal():
		p.ui.Notice("fleet_notice", "", fmt.Sprintf("Fleet run %s has ended: %s. There is nothing to do.", f.ID, fleet.Tally(f.Clusters)))
		return nil
	case f.State() == fleet.Running:
		p.ui.Findings(engine.Diagnostics{{
			Severity: engine.Error, Summary: "Locked", Detail: "Fleet run " + f.ID + " is running. Wait until it finishes, or stop it:", Notes: []string{p.commandLine("stop", f.ID)},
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
	inputs, err := p.readAgain(after, &d, flags.vars)
	if err != nil {
		return err
	}
	if after.Changes && !f.Changes { // what it may do after a failure was decided without that
		return exit.Refusef("the playbook may now change clusters, and did not when the fleet run was started. Start a new fleet run")
	}
	d.Digest = after.Digest
	if d.Digest != f.Digest && !d.Accepts.Changes {
		return exit.Refusef("the playbook or a template has changed since the fleet run was started, and no canary has tested the change. " +
			"Start a new fleet run, or continue with --accept-changes")
	}
	if err := refuseOtherValues(f, d); err != nil {
		return err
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
		return "Continue with " + fleet.ListNames(left) + "?"
	}
	return "Close the fleet run?"
}

// readAgain reads the files that the rest of a fleet run needs. It sets the digest of f, and in d what it has
// found about the clusters. It returns nil if Temporal has the files, and this machine has not.
func (p *fleets) readAgain(f *fleet.Fleet, d *fleet.Decision, vars []string) (*fleet.Inputs, error) {
	if err := p.takeSecretsAgain(f, vars); err != nil {
		return nil, err
	}
	main := site.Locate(f.Dir, f.Inventory)
	_, noFolder := os.Stat(f.Dir)
	_, noFile := os.Stat(main)
	switch missing := cmp.Or(noFolder, noFile); {
	case f.State().IsFinal() && p.usesTemporal():
		return nil, nil
	case f.State().IsFinal(): // only the notice needs a file
		in := &fleet.Inputs{}
		if whole, err := site.OpenWholeInventory(main); err == nil {
			in.Shared = readShared(whole)
		}
		return in, nil
	case missing != nil && p.usesTemporal():
		p.ui.Notice("fleet_notice", "", "This machine does not have the files of the fleet run, so it continues with those that were sent.")
		return nil, nil
	case missing != nil:
		return nil, engine.Tag(fmt.Errorf("the fleet run was started in %s, and needs its files there: %w", f.Dir, missing), runs.ErrInput)
	}
	var in fleet.Inputs
	err := inFolder(f.Dir, func() error {
		files, err := p.openSite(&f.Spec)
		if err != nil {
			return err
		}
		files.keepsGoing = f.KeepGoing
		if in, err = files.readInputs(f.ListUnfinished()); err != nil {
			return err
		}
		files.addDone(f, in)
		d.Values, d.Broken = files.values, files.broken
		return nil
	})
	if err == nil && !p.usesTemporal() { // else the workflow keeps it
		in.Saved, err = p.readKeptPlan(f)
	}
	return &in, err
}

// takeSecretsAgain takes the sensitive values of a fleet run, which were not recorded. vars may have no others.
func (p *fleets) takeSecretsAgain(f *fleet.Fleet, vars []string) error {
	others, err := p.moveSecrets(vars, f.Secrets)
	switch name := p.findMissingSecret(f.Spec); {
	case err != nil:
		return err
	case len(others) > 0:
		return exit.Usagef("For other values, start a new fleet run.", "--var %s: only sensitive variables can be set again.", others[0])
	case name != "" && !p.usesTemporal() && !f.State().IsFinal():
		return exit.Usagef("", "var.%s is sensitive, so it was not recorded. Set it again with --var %[1]s=... or as %s%[1]s.", name, hcl.EnvPrefix)
	}
	return nil
}

// inFolder calls do with dir as the working folder. It then returns to the present one, at which the paths in
// Temporal's configuration may begin.
func inFolder(dir string, do func() error) error {
	here, err := filepath.Abs(".")
	if err != nil {
		return err
	}
	if err := os.Chdir(dir); err != nil {
		return engine.Tag(fmt.Errorf("the files of the fleet run are neither in this directory nor where it was planned: %w", err), runs.ErrInput)
	}
	defer func() { _ = os.Chdir(here) }() // if it is gone, no path begins there
	return do()
}
