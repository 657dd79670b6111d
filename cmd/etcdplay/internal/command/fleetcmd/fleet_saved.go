package fleetcmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/retention"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// refuseWithoutPlan returns the error about a fleet run that needs approvals, and has no saved plan.
func refuseWithoutPlan() error {
	const file = "fleet.json"
	return &exit.FindingsError{Code: runs.ExitRefused, Findings: engine.Diagnostics{{
		Severity: engine.Error, Summary: "Approval missing",
		Detail: "The inventory requires approval of each plan that changes a cluster. Run the same command with -o " + file + " added. " +
			"Then have that plan approved, and run it:",
		Notes: []string{advice.Command("approve", file), advice.Command("fleet", "run", file)},
	}}}
}

// savePlans has a dry run plan each cluster of f, and writes the plan of the fleet run to a file.
func (p *fleets) savePlans(f *fleet.Fleet, inputs fleet.Inputs, strictest, file string) error {
	id, err := p.ui.Site.NewIdentity()
	if err != nil {
		return err
	}
	dry := f.Clone()
	dry.SavesPlans = true
	if err := p.startFleet(dry, inputs, fleetFlags{yes: true}, nil); err != nil {
		p.ui.Notice("fleet_notice", "", "No plan was saved. Use --select to exclude clusters.")
		return err
	}
	f.ID, f.Dry = id.ID, false
	saved, err := operation.NewFleetPlan(f, strictest, func(cluster string) (*planfile.File, error) {
		path := fleet.PlanPath(p.state, dry.ID, cluster)
		plan, err := operation.ReadPlan(path)
		if err == nil && plan == nil {
			err = engine.Tag(fmt.Errorf("%s is gone; plan the fleet run again", path), runs.ErrState)
		}
		return plan, errors.Join(err, os.RemoveAll(path))
	})
	if err == nil {
		err = writeFleetPlan(file, saved)
	}
	if err != nil {
		return err
	}
	p.ui.PrintFleetHash(saved)
	p.ui.Notice("fleet_notice", "", fmt.Sprintf("The plan is in %s. To read and approve it: %s\nTo run it: %s",
		file, advice.Command("approve", file), advice.Command("fleet", "run", file)))
	return nil
}

func writeFleetPlan(file string, saved *operation.FleetPlan) error {
	text, err := saved.Write()
	if err != nil {
		return err
	}
	return engine.Tag(site.ReplaceFile(file, text), runs.ErrInput)
}

// runSaved begins the fleet run of a saved plan. It refuses at once what the job of a cluster would refuse
// without contacting a host: missing approvals, and other files or values.
func (p *fleets) runSaved(cmd *cobra.Command, saved *operation.FleetPlan, flags fleetFlags) (err error) {
	cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
		if flag.Changed && !slices.Contains([]string{"yes", "wait", "var", "confirm"}, flag.Name) {
			err = exit.Usagef("For anything else, make a new plan.", "--%s cannot be used with a saved plan, which is run exactly as saved or not at all.", flag.Name)
		}
	})
	if err != nil {
		return err
	}
	f := &fleet.Fleet{Spec: saved.Fleet.Spec}
	for _, c := range saved.Fleet.Clusters { // only what approve has shown
		f.Clusters = append(f.Clusters, fleet.Cluster{Name: c.Name, Wave: c.Wave, Values: c.Values, State: fleet.Waiting})
	}
	f.Plan, f.Created, f.User, f.Flags = saved.Hash, time.Now().UTC(), p.ui.Site.User(), p.flagsForOthers()
	f.Confirm = flags.spec.Confirm // as with the plan of a run, they are typed by whoever runs it
	if _, err := fleet.Read(p.state, f.ID); !errors.Is(err, runs.ErrInput) {
		return exit.Refusef("this plan has already been run, and a plan can be run only once. %s shows its state", advice.Inline("fleet", "status", f.ID))
	}
	if retention.MayBePurged(p.state, f.ID) {
		return exit.Refusef("this plan may already have been run: the run records from that time were purged. Make a new plan")
	}
	if _, missing := os.Stat(f.Inventory); missing == nil { // else the files may be where the plan was made
		if f.Dir, err = os.Getwd(); err != nil {
			return err
		}
	}
	var inputs fleet.Inputs
	if err = p.takeSecretsAgain(f, flags.Vars); err == nil {
		err = inFolder(f.Dir, func() (err error) {
			inputs, err = p.readSaved(f, saved, flags.spec.Playbook)
			return err
		})
	}
	if err != nil {
		return err
	}
	f.KeepGoing = f.KeepGoing && !f.Changes // as the files say, whatever the plan does
	p.ui.PrintFleetHash(saved)
	return p.startFleet(f, inputs, flags, saved)
}

// readSaved reads the files of a fleet run, and compares them with its plan, which is in file.
func (p *fleets) readSaved(f *fleet.Fleet, saved *operation.FleetPlan, file string) (in fleet.Inputs, err error) {
	s, err := p.openSite(&f.Spec)
	if err != nil {
		return in, err
	}
	refuseOther := func(what string) error {
		return exit.Refusef("the plan is no longer valid: %s changed since it was made. If the change is intended, make a new plan", what)
	}
	if f.Digest != saved.Fleet.Digest {
		return in, refuseOther("the playbook or a template has")
	}
	approved := map[string]error{} // by rule; most clusters have the same
	s.checkPlan = func(program *engine.Program, inventoryDigest string, files fleet.Files) error {
		name, rule := program.Cluster.Name, program.Approval
		plan, err := saved.PlanOf(name)
		if err == nil {
			err = p.refuseSecondRun(plan)
		}
		switch at := slices.IndexFunc(f.Clusters, func(c fleet.Cluster) bool { return c.Name == name }); {
		case err != nil:
			return err
		case plan.Plan.Inventory != inventoryDigest:
			return refuseOther("the inventory has")
		case f.Clusters[at].Values != s.values[name]:
			return refuseOther("values or hooks have")
		case rule.Required == 0 || operation.LeavesCluster(program):
			return nil
		}
		key := fmt.Sprint(rule.Required, rule.Signers)
		if _, has := approved[key]; !has {
			approved[key] = p.checkApprovals(saved, rule, files, file)
		}
		return approved[key]
	}
	if in, err = s.readInputs(f.ListUnfinished()); err == nil {
		in.Saved, err = saved.ForJobs()
	}
	return in, err
}

// refuseSecondRun returns an error if the plan of a cluster was carried out. Its record may outlast that of the fleet run.
func (p *fleets) refuseSecondRun(plan *planfile.File) error {
	if _, err := os.Lstat(runs.Folder(p.state, plan.Plan.Run.ID)); err != nil {
		return nil // without listing all runs for each cluster
	}
	return operation.RefuseSecondRun(&p.ui.Site, plan)
}

// checkApprovals returns an error if a rule demands more approvals than the plan in file has.
func (p *fleets) checkApprovals(saved *operation.FleetPlan, rule engine.ApprovalRule, sources fleet.Files, file string) error {
	signers, err := operation.ReadSigners(p.ui, rule, sources)
	if err != nil {
		return err
	}
	valid, problems := operation.ValidApprovals(signers, saved.Signed())
	text := operation.DescribeApprovals(valid, problems, rule.Required, "")
	if len(valid) >= rule.Required {
		p.ui.Notice("approval", "", text)
		return nil
	}
	return &exit.FindingsError{Code: runs.ExitRefused, Sources: sources, Findings: engine.Diagnostics{{
		Severity: engine.Error, Summary: "Approval missing", Subject: &rule.Range, In: "approval", Detail: text + " Have it approved, and then run it:",
		Notes: []string{advice.Command("approve", file), p.commandLine("run", file)},
	}}}
}

// locateKeptPlan returns where a fleet run of this machine has the copy of its saved plan.
func (p *fleets) locateKeptPlan(id string) string {
	return filepath.Join(fleet.Folder(p.state, id), "_plan.json") // no cluster has such a name
}

// readKeptPlan returns the saved plan of a fleet run of this machine; nil if it has none.
func (p *fleets) readKeptPlan(f *fleet.Fleet) (*fleet.Saved, error) {
	if f.Plan == "" || f.IsAborted {
		return nil, nil
	}
	saved, err := operation.ReadFleetPlan(p.locateKeptPlan(f.ID))
	if err != nil || saved == nil || saved.Hash != f.Plan {
		return nil, engine.Tag(fmt.Errorf("%s is no longer the plan of the fleet run; copy the approved file there, or close the fleet run with %s",
			p.locateKeptPlan(f.ID), advice.Inline("fleet", "abort", f.ID)), runs.ErrState)
	}
	return saved.ForJobs()
}
