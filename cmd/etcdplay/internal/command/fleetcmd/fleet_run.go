package fleetcmd

import (
	"context"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// defaultParallel is how many clusters are worked on at once. Each has a process.
const defaultParallel = 10

// fleetFlags are those of etcdplay fleet run.
type fleetFlags struct {
	site.Target
	spec          fleet.Spec
	patterns      []string
	canary        int
	waves         string
	cron, unitDir string
	out           string
	yes, wait     bool
	noRecheck     bool
}

func (p *fleets) runCommand() *cobra.Command {
	var f fleetFlags
	cmd := &cobra.Command{
		Use:   "run PLAYBOOK|PLAN",
		Short: "run a playbook on the clusters of the inventory",
		Long: `Checks the playbook and its values for all chosen clusters, shows the waves, asks,
and runs it. Each cluster has a run of its own, which is planned when its turn
comes. Ordinary questions of the playbook are answered with yes.

After a failure, the runs in progress finish, and no new run starts. To continue,
use etcdplay fleet resume. Before each wave, the clusters that are done are
checked again, if the playbook may change them.

With --out, it only saves the plans of all clusters in one file, for etcdplay
approve. If you pass that file, each cluster gets exactly its plan, or no change.`,
		Example: `  etcdplay fleet run upgrade --var to=3.7 --select 'test-*,pg-*' --pause
  etcdplay fleet run configure --vars-file 'vars/{cluster}.hcl' --dry-run
  etcdplay fleet run defrag --select env=prod --between 10m -o fleet.json
  etcdplay fleet run backup --canary 0 --keep-going --cron '0 4 * * *'`,
		Args:              console.Takes(1, 1, "one playbook"),
		ValidArgsFunction: console.CompletePlaybooks,
		RunE: func(cmd *cobra.Command, args []string) error {
			f.spec.Playbook = args[0]
			switch saved, err := operation.ReadFleetPlan(args[0]); {
			case err != nil:
				return err
			case saved != nil:
				return p.runSaved(cmd, saved, f)
			}
			return p.runFleet(f)
		},
	}
	p.ui.AddValueFlags(cmd, &f.Target)
	flags := cmd.Flags()
	flags.StringSliceVar(&f.patterns, "select", nil, "`PATTERNS` of clusters or labels in their order, such as 'env=test,pg-*,!pg-7' (default: all)")
	flags.IntVar(&f.canary, "canary", 1, "`NUMBER` of clusters before the first wave")
	flags.StringVar(&f.waves, "waves", "10%", "`SIZES` of the waves: a number of clusters, a percentage, or several such as 5,25%")
	flags.IntVar(&f.spec.Parallel, "parallel", defaultParallel, "`NUMBER` of clusters of a wave that are worked on at once")
	flags.BoolVar(&f.spec.Pause, "pause", false, "wait for fleet resume after the canary")
	flags.DurationVar(&f.spec.Between, "between", 0, "`TIME` to wait after the canary and between two waves, such as 10m")
	flags.BoolVar(&f.noRecheck, "no-recheck", false, "do not check the clusters that are done again before each wave")
	flags.BoolVar(&f.spec.SkipHooks, "skip-hooks", false, "in an emergency: skip the inventory's hooks; the run journals record this")
	flags.StringVarP(&f.out, "out", "o", "", "only plan it for each cluster, and save that in `FILE`, to be approved and run later")
	flags.BoolVar(&f.spec.KeepGoing, "keep-going", false, "continue after failures outside the canary; only for playbooks such as backup that change no cluster")
	flags.BoolVar(&f.spec.Dry, "dry-run", false, "plan it for each cluster from this machine, without changing anything")
	flags.StringArrayVar(&f.spec.Confirm, "confirm", nil, "`TEXT` to type for a question, if only one cluster is chosen; may be repeated")
	flags.StringVar(&f.cron, "cron", "", "run it regularly at these `TIMES`, as in a crontab; off removes the schedule")
	flags.StringVar(&f.unitDir, "unit-dir", "", "`DIR` for the timer of --cron (default: systemd's unit directory, for root or for the user)")
	flags.BoolVarP(&f.yes, "yes", "y", false, "do not ask")
	addWaitFlag(cmd, &f.wait)
	return cmd
}

func addWaitFlag(cmd *cobra.Command, wait *bool) {
	cmd.Flags().BoolVar(wait, "wait", false, "with --temporal: follow the fleet run, and exit with its exit code")
}

func (f *fleetFlags) check() error {
	switch {
	case f.canary < 0 || f.spec.Parallel < 1:
		return exit.Usagef("", "--canary must be at least 0, and --parallel at least 1.")
	case f.spec.Pause && f.canary == 0:
		return exit.Usagef("", "--pause waits after the canary, so it cannot be used with --canary 0.")
	case f.spec.Between < 0:
		return exit.Usagef("", "--between must not be negative.")
	case f.cron != "" && (f.spec.Dry || f.out != "" || f.wait || f.spec.SkipHooks || len(f.spec.Confirm) > 0):
		return exit.Usagef("", "--cron cannot be used with --dry-run, --out, --wait, --skip-hooks or --confirm.")
	case f.cron == "" && f.unitDir != "":
		return exit.Usagef("", "--unit-dir needs --cron.")
	}
	return nil
}

func (p *fleets) runFleet(flags fleetFlags) (err error) {
	if err := flags.check(); err != nil {
		return err
	}
	if flags.spec.Dir, err = os.Getwd(); err != nil {
		return err
	}
	if flags.spec.Inventory, err = p.ui.Site.FindInventory(&flags.Target, flags.spec.Playbook); err != nil {
		return err
	}
	if flags.cron != "" {
		return p.scheduleFleet(flags)
	}
	if flags.spec.Dry = flags.spec.Dry || flags.out != ""; flags.spec.Dry {
		p.temporal, flags.yes = fleet.Temporal{}, true
		delete(p.ui.Site.Env, "ETCDPLAY_TEMPORAL")
	}
	f, inputs, strictest, err := p.prepareFleet(flags)
	switch {
	case err != nil:
		return p.reportNotBegun(flags, err)
	case flags.out != "":
		return p.savePlans(f, inputs, strictest, flags.out)
	}
	return p.startFleet(f, inputs, flags, nil)
}

// startFleet shows a new fleet run, asks, and runs it or hands it to the workers. saved may be nil.
func (p *fleets) startFleet(f *fleet.Fleet, inputs fleet.Inputs, flags fleetFlags, saved *operation.FleetPlan) error {
	f.Pause = f.Pause && !f.Dry
	if !flags.yes && !p.ui.CanAsk() {
		return console.NoTerminal("--yes runs without asking; --dry-run shows what it would do on each cluster.")
	}
	p.printWaves(f)
	if err := p.confirmFleet(flags.yes, "Do this?"); err != nil {
		return err
	}
	if p.usesTemporal() {
		return p.handOver(fleet.Request{Verb: fleet.VerbStart, Fleet: f, Inputs: &inputs}, f, flags.wait)
	}
	local, err := fleet.Create(p.state, f)
	if err != nil {
		return p.reportNotBegun(flags, err)
	}
	if saved != nil { // for fleet resume
		if err := writeFleetPlan(p.locateKeptPlan(f.ID), saved); err != nil {
			local.Close()
			return err
		}
	}
	return p.runWaves(local, inputs)
}

// prepareFleet reads and checks all that a new fleet run needs. It contacts no host. It also returns a
// cluster that needs the most approvals.
func (p *fleets) prepareFleet(flags fleetFlags) (f *fleet.Fleet, in fleet.Inputs, strictest string, err error) {
	id, err := p.ui.Site.NewIdentity()
	if err != nil {
		return nil, in, "", err
	}
	f = &fleet.Fleet{Spec: flags.spec}
	f.ID, f.Created, f.User, f.VarsFiles, f.Flags = id.ID, time.Now().UTC(), id.User, flags.VarsFiles, p.flagsForOthers()
	files, err := p.openSite(&f.Spec)
	if err == nil {
		err = files.choosePlaybook()
	}
	if err == nil {
		in, err = files.chooseClusters(f, flags)
	}
	if err != nil {
		return nil, in, "", err
	}
	if f.KeepGoing && f.Changes {
		return nil, in, "", exit.Usagef("", "%s may change a cluster, so it has to stop at the first failure. Omit --keep-going.", f.Playbook)
	}
	f.Recheck = f.Changes && !flags.noRecheck
	return f, in, files.strictest, nil
}

// chooseClusters puts the clusters of a new fleet run into waves, and reads their files. Those with a mistake,
// which --keep-going allows, have failed already. They come last, since a failed canary would hold all others.
func (s *fleetSite) chooseClusters(f *fleet.Fleet, flags fleetFlags) (in fleet.Inputs, err error) {
	var warns site.View
	if s.keepsGoing = f.KeepGoing && flags.cron == "" && flags.out == ""; s.keepsGoing { // who makes a schedule or a plan can mend it
		warns = s.ui
	}
	names, err := s.inventory.Select(flags.patterns, warns)
	if err != nil {
		return in, err
	}
	if _, err := fleet.CutWaves(names, flags.canary, flags.waves); err != nil {
		return in, exit.Usagef("", "--waves: %v.", err)
	}
	if s.playbook.AsksForText() && (len(names) > 1 || flags.cron != "") {
		return in, exit.Usagef("Run it on one cluster at a time: "+advice.Inline("run", f.Playbook, "--cluster", "NAME"), "%s needs a typed confirmation, so an operator has to review each cluster.", f.Playbook)
	}
	if err := s.takeValues(flags.Vars); err != nil {
		return in, err
	}
	if in, err = s.readInputs(names); err != nil {
		return in, err
	}
	isBroken := func(name string) bool { return s.broken[name] != "" }
	good, broken := slices.DeleteFunc(slices.Clone(names), isBroken), lists.Filter(names, isBroken)
	f.Clusters, err = fleet.CutWaves(append(good, broken...), min(flags.canary, len(good)), flags.waves)
	for i := range f.Clusters {
		c := &f.Clusters[i]
		if c.Values = s.values[c.Name]; i >= len(good) {
			c.FailUnbegun(s.broken[c.Name])
		}
	}
	return in, err
}

// flagsForOthers returns the flags by which a command in another shell finds the fleet runs of this one.
func (p *fleets) flagsForOthers() []string {
	t := p.temporal
	t.Address = p.address()
	return listFlags(t)
}

// printWaves shows what a new fleet run is going to do.
func (p *fleets) printWaves(f *fleet.Fleet) {
	p.ui.Result(p.ui.Screen.Paint.Waves(f), append([]render.Record{console.VersionRecord()}, render.WaveRecords(f)...)...)
}

func (p *fleets) confirmFleet(yes bool, question string) error {
	if yes {
		return nil
	}
	return p.ui.Confirm(context.Background(), question, "Nothing was done.")
}

// handOver sends a request to Temporal, after which the fleet run is as f.
func (p *fleets) handOver(req fleet.Request, f *fleet.Fleet, wait bool) error {
	if _, err := p.askTemporal(req); err != nil {
		return err
	}
	if wait {
		return p.watchFleet(f, "")
	}
	p.ui.Result("Fleet run "+f.ID+" was handed to the workers. To follow it: "+p.commandLine("status", f.ID, "--watch")+"\n", render.FleetRecord(f))
	return nil
}

// runWaves goes through the waves in this process, shows them, and closes the fleet run.
func (p *fleets) runWaves(local *fleet.Local, inputs fleet.Inputs) error {
	defer local.Close()
	machine, err := p.describeMachine("")
	if err != nil {
		return err
	}
	defer p.ui.Idle()() // it waits for its runs and gates, maybe for days
	runner := &fleet.Runner{Machine: machine, Env: p.ui.Site.Environ}
	signals := make(chan os.Signal, 4)
	if !local.Fleet().Dry {
		console.OutliveTerminal()
	}
	signal.Notify(signals, append(console.ListEndingSignals(), syscall.SIGPIPE)...)
	defer signal.Stop(signals)
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	before, changes, ended := local.Fleet(), make(chan *fleet.Fleet), make(chan error)
	go func() { ended <- local.Run(ctx, runner, inputs, func() { changes <- local.Fleet() }) }()
	for redraw := time.Tick(300 * time.Millisecond); ; {
		select {
		case now := <-changes:
			p.printChanges(before, now)
			before = now
		case <-redraw:
			if p.ui.Screen.Live {
				now := local.Fleet()
				now.AddProgress(p.state)
				p.ui.Screen.ShowFleet(now, time.Now())
			}
		case s := <-signals:
			switch {
			case s == syscall.SIGPIPE:
			case ctx.Err() == nil:
				stop()
				p.ui.Screen.Tell("Interrupted. Finishing the runs in progress.\nPress Ctrl-C again to interrupt them too.\n")
			case s != syscall.SIGHUP: // a terminal that closes may send two
				runner.Interrupt()
			}
		case err := <-ended:
			p.ui.Screen.Show()
			if err != nil {
				return err
			}
			f := local.Fleet()
			err = p.printEnd(f)
			if !f.Dry {
				p.notifyOrWarn(f.Spec, inputs.Shared, f.NewNotice())
			}
			return err
		}
	}
}
