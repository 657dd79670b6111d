// Package clustercmd has the commands that observe a cluster: check, backups and init, which do not change it,
// repair, which runs what check advises, and apply, which runs the jobs that make it match the inventory.
// It must not know how a cluster is found or judged.
package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/command/clustercmd/repair"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/check"
)

// checkTimeout limits one check. A cluster whose members do not answer takes some seconds.
const checkTimeout = 40 * time.Second

// hashTime is added for --hash. Half of it is enough to compare the keys of members with 8 GiB on slow disks, and a
// third of the rest to receive a snapshot of that size.
const hashTime = 4 * time.Hour

// checkFlags are those of etcdplay check.
type checkFlags struct {
	isUrgent    bool     // a repair waits for the check, so hash does not prolong it
	plansFollow bool     // see check.Options
	site.Target          // only inventory and cluster
	unlisted    []string // spare hosts that count as members, see inventory.WithMembers
	endpoints   []string
	client      clientFlags
	login       loginFlags
	hash        bool
	slow        bool
	textfile    string
	watch       bool
	interval    time.Duration
	many        manyFlags
}

func Check(ui *console.Console) *cobra.Command {
	var f checkFlags
	cmd := &cobra.Command{
		Use:   "check [URL…]",
		Short: "tell whether a cluster is healthy, what is wrong, and what to do",
		Long: `Queries all members of a cluster, and prints whether it is healthy. Each problem is
shown with its cause and the command that helps. Nothing is changed.

One URL is enough; 10.0.0.1:2379 and 10.0.0.1 work too. With an inventory, no URL is
needed, and the hosts are checked as well. With neither, etcdctl's variables are used
(ETCDCTL_ENDPOINTS, ETCDCTL_CACERT and so on).

With ssh://USER@HOST, nothing else is needed: like init, check finds the members,
their hosts and the client certificate on that host.

With --slow, it measures for ten seconds, and says whether the cluster is slow and why:
the disk, CPU, memory, the network or the load. It writes no key.

With --verbose, it also plans a replacement of each member and a restore, and says
what would be refused. For that, it compares the members' data even if it is large.

If the inventory has several clusters, it checks all, or those of --select, and prints
one table, worst first. It exits with code 1 unless all of them are healthy.

Exit code: 0 if nothing is wrong, 1 if something is, 2 for wrong input, 7 if no member
answers or authentication fails. With --nagios: 0, 1, 2 and 3, as monitoring expects.`,
		Example: `  etcdplay check http://10.0.0.1:2379
  etcdplay check ssh://admin@node1
  etcdplay check https://10.0.0.1:2379 --cacert ca.pem --cert client.pem --key client-key.pem
  etcdplay check --slow
  etcdplay check --watch
  etcdplay check --select env=prod --html clusters.html`,
		Args: cobra.ArbitraryArgs,
		RunE: func(_ *cobra.Command, args []string) error {
			return endCheck(ui, f, runCheck(ui, f, args))
		},
	}
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error { return endCheck(ui, f, console.FlagError(cmd, err)) })
	flags := cmd.Flags()
	flags.StringVarP(&f.Target.Inventory, "inventory", "i", "", "inventory `FILE` (default: $ETCDPLAY_INVENTORY, then inventory.hcl in this directory)")
	flags.StringVar(&f.Target.Cluster, "cluster", "", "only the cluster of this `NAME`")
	f.many.addTo(cmd)
	flags.StringSliceVar(&f.endpoints, "endpoints", nil, "member `URL`s; the same as passing them as arguments")
	f.client.addFlags(flags)
	f.login.addFlags(flags)
	flags.BoolVar(&f.hash, "hash", false, "compare the data of all members even if it is large, which reads all of it")
	flags.BoolVar(&f.slow, "slow", false, "measure for ten seconds, and say why the cluster is slow")
	flags.Bool("nagios", false, "print one line with performance data, for Nagios, Icinga and others")
	flags.StringVar(&f.textfile, "textfile", "", "also write metrics to `FILE`.prom, for the textfile collector of Prometheus' node exporter")
	flags.BoolVar(&f.watch, "watch", false, "check repeatedly, until q or Ctrl-C is pressed")
	flags.DurationVar(&f.interval, "interval", 2*time.Second, "`TIME` between two checks of --watch")
	return cmd
}

// runCheck checks the cluster and shows the report. The error is nil, or an *exit.ShownError, if
// there is a report.
func runCheck(ui *console.Console, f checkFlags, args []string) error {
	if err := checkCheckFlags(ui, f); err != nil {
		return err
	}
	in := ui.CatchSignals()
	defer in.Stop()
	switch many, err := findManyToCheck(ui, f, args); {
	case err != nil:
		return err
	case many != nil:
		return checkMany(in.Ctx, many, f)
	}
	t, err := findCheckTarget(in.Ctx, ui, f, args)
	if err != nil {
		return err
	}
	defer t.close()
	if f.watch {
		return watchCluster(in.Ctx, ui, f, t)
	}
	if f.slow {
		return checkSpeed(in.Ctx, ui, f, t)
	}
	f.plansFollow = ui.Screen.Paint.Verbose && !ui.Nagios && t.inventory != ""
	r, err := checkOnce(in.Ctx, ui, f, t)
	if err != nil {
		return err
	}
	if f.plansFollow {
		if t.addRepairPlans(in.Ctx, ui, &r); in.Ctx.Err() != nil {
			return runs.ErrInterrupted
		}
	}
	printReport(ui, r)
	if _, _, ok := r.ChooseRemedy(func(check.Remedy) bool { return false }); ok && !ui.Nagios && len(t.hosts) > 0 {
		ui.Result(ui.Screen.Paint.RepairOffer(strings.Join(addInit(t.naming, []string{t.naming.Command("repair")}), "\n  ")))
	}
	if !ui.Nagios && t.inventory != "" && t.draft == nil {
		offerApply(ui, t.driftFacts(r))
	}
	return exit.With(checkExitCode(ui, r))
}

func checkCheckFlags(ui *console.Console, f checkFlags) error {
	switch {
	case ui.Nagios && ui.JSON:
		return exit.Usagef("", "--nagios and --json cannot be used together.")
	case ui.Nagios && f.watch:
		return exit.Usagef("", "--nagios and --watch cannot be used together.")
	case f.slow && (f.watch || f.textfile != ""):
		return exit.Usagef("A plain check also finds a member that is very slow.", "--slow cannot be used with --watch or --textfile.")
	case f.slow && f.many.wantsTable():
		return exit.Usagef("Choose it with --cluster.", "--slow measures one cluster, so it cannot be used with --select or --html.")
	case f.interval <= 0:
		return exit.Usagef("", "--interval must be more than 0.")
	}
	return checkTextfile(f.textfile)
}

// checkTextfile returns an error for a file that the node exporter would not read.
func checkTextfile(file string) error {
	if file == "" || strings.HasSuffix(file, ".prom") {
		return nil
	}
	return exit.Usagef("The node exporter reads only files whose names end in .prom.", "--textfile %s has the wrong extension.", file)
}

// checkOnce checks the cluster, and writes the metrics if a file is wanted.
func checkOnce(ctx context.Context, ui *console.Console, f checkFlags, t *checkTarget) (check.Report, error) {
	limit := checkTimeout + t.trialTime + t.sampleTime
	if f.plansFollow || (f.hash && !f.isUrgent) {
		limit += hashTime
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	r, err := check.Run(limited, t.look, t.endpoints, check.Options{
		Hash: f.hash, IsUrgent: f.isUrgent, Hosts: t.hosts, SpareHosts: t.spares, Backups: &t.backups, Naming: t.naming, Remembered: t.remembered,
		SkipData: f.watch, FindWorking: t.findWorking, HasHooks: t.hasHooks, ReadTimers: t.readTimers, Recent: t.recent,
		RenewalVars: t.renewalVars, TrialTime: t.trialTime, SampleTime: t.sampleTime, ShowSampling: t.showSampling,
		Outsider: t.outsider, Repetition: t.repetition, PlansFollow: f.plansFollow, ReadNotes: t.readNotes,
	})
	t.remembered = nil
	switch {
	case ctx.Err() != nil:
		return r, runs.ErrInterrupted
	case errors.Is(err, context.DeadlineExceeded):
		err = fmt.Errorf("the check did not finish within %s, since members or hosts answer too slowly. Look at their load, and check again", limit)
		return r, engine.Tag(err, repair.ErrCheckTimedOut)
	case err != nil:
		return r, engine.Tag(err, runs.ErrInput)
	}
	if len(t.hosts) == 0 {
		explainSilence(limited, t.endpoints, &r)
	}
	for n, found := range r.Findings {
		r.Findings[n].Cause = t.scrub.Message(found.Cause)
		for i, clue := range found.Clues {
			found.Clues[i] = t.scrub.Message(clue)
		}
		for i, command := range found.Commands {
			found.Commands[i] = unsetEtcdctl(ui, command)
		}
		r.Findings[n].Commands = addInit(t.naming, found.Commands)
		for i, remedy := range found.Remedies {
			found.Remedies[i].Cost = t.scrub.Message(remedy.Cost) // it quotes why something was not read
			if !slices.Contains(found.Commands, remedy.Command) { // it is shown by itself
				found.Remedies[i].Command = strings.Join(addInit(t.naming, []string{remedy.Command}), " && ")
			}
		}
	}
	if f.textfile != "" {
		if err := render.WriteMetrics(f.textfile, t.label, &r, time.Now()); err != nil {
			return r, fmt.Errorf("cannot write the metrics: %w", err)
		}
	}
	return r, nil
}

var etcdctlFlag = lazyregexp.New(` --([a-z-]+)=`)

// unsetEtcdctl makes a command of etcdctl work in this environment: etcdctl refuses a flag
// whose variable is set as well.
func unsetEtcdctl(ui *console.Console, command string) string {
	if words := strings.Fields(command); !slices.Contains(words[:min(len(words), 2)], "etcdctl") {
		return command
	}
	var unset strings.Builder
	for _, flag := range etcdctlFlag.FindAllStringSubmatch(command, -1) {
		variable := "ETCDCTL_" + strings.ToUpper(strings.ReplaceAll(flag[1], "-", "_"))
		if ui.Site.Env[variable] != "" {
			unset.WriteString(" -u " + variable)
		}
	}
	if unset.String() == "" {
		return command
	}
	return "env" + unset.String() + " " + command
}

// printReport prints the report in the form that was asked for.
func printReport(ui *console.Console, r check.Report) {
	if ui.Nagios {
		ui.Screen.Print(render.NagiosLine(r))
		return
	}
	ui.Result(checkText(ui, r), render.CheckRecords(r)...)
}

func checkText(ui *console.Console, r check.Report) string {
	return ui.Screen.Paint.Check(r, ui.Screen.Width)
}

// checkExitCode returns the exit code that tells about the cluster.
func checkExitCode(ui *console.Console, r check.Report) int {
	// The members of another cluster than the expected one have answered, too.
	silent := !r.Cluster.Known && len(r.Cluster.Members) == 0
	switch {
	case ui.Nagios:
		return render.NagiosCode(r)
	case silent:
		return runs.ExitUnreachable
	case r.Level >= check.Warning:
		return runs.ExitFailed
	}
	return runs.ExitOK
}

// endCheck reports a check that has no report: monitoring must not take wrong input for a
// state of the cluster, nor old metrics for present ones.
func endCheck(ui *console.Console, f checkFlags, err error) error {
	if _, isShown := errors.AsType[*exit.ShownError](err); err == nil || isShown {
		return err
	}
	if strings.HasSuffix(f.textfile, ".prom") {
		if failed := render.WriteMetrics(f.textfile, "", nil, time.Now()); failed != nil {
			err = errors.Join(err, fmt.Errorf("cannot write the metrics: %w", failed))
		}
	}
	if ui.Nagios {
		text := exit.Sentence(err)
		if usage, ok := errors.AsType[*exit.UsageError](err); ok {
			text = usage.Text
		}
		ui.Screen.Print(render.NagiosUnknown(text))
		return exit.With(render.NagiosUnknownCode)
	}
	return err
}
