// Package schedulecmd has the command that runs a playbook every night, by a timer of systemd, and the command that
// records a continuous backup. It must not know the text of the units: package schedule has that.
package schedulecmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/spf13/cobra"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/schedule"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/timers"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// scheduleFlags are those of etcdplay schedule.
type scheduleFlags struct {
	site.Target
	on, at, textfile string
	remove, yes, dry bool
	reportKill       bool
	confirm          []string
	isAtStated       bool // else an installed timer keeps its time
	// continuous says that a recorder is wanted. Unless isContinuousStated, that is so if the host has one.
	continuous, isContinuousStated bool
}

// Schedule returns the command. listAtTemporal prints the schedules that are no timers.
func Schedule(ui *console.Console, listAtTemporal func(*console.Console) error) *cobra.Command {
	var f scheduleFlags
	cmd := &cobra.Command{
		Use:   "schedule [PLAYBOOK]",
		Short: "run a playbook every night on a host, with a systemd timer",
		Long: `Installs a systemd timer on a host, which runs a playbook every night, and shows
all files first. The host gets the etcdplay binary, a copy of the inventory, and
the certificates and keys that the playbook needs, but no private age keys. If
the client certificate is on the members' hosts and you have the CA's key, the
service gets a certificate of its own. The CA's key stays on this machine.
Before the timer starts, the service is tested: a backup is run once, and a
playbook that changes the cluster is only planned. Missed runs are caught up.
Run the same command again to update everything, or use --remove to remove it.
An update keeps the timer's time unless you pass --at. If the new retention
deletes backups that the installed timer keeps, you have to type a confirmation.

With --continuous, the host also gets a service that records every change between
the backups, so that a restore can go to any moment. The command succeeds when it
has stored its first segment. Later updates keep the recorder, also without the
flag; --continuous=false removes only the recorder.

Without PLAYBOOK, lists the timers of a host, including those of fleet runs, and
says which of them differ from your inventory. With $ETCDPLAY_TEMPORAL, it
also lists the schedules on that server.`,
		Example: `  etcdplay schedule backup --on nas
  etcdplay schedule backup --on nas --continuous
  sudo etcdplay schedule defrag --on here --at "Sun 04:00"
  etcdplay schedule --on nas
  etcdplay schedule backup --on nas --remove`,
		Args:              console.Takes(0, 1, "one playbook"),
		ValidArgsFunction: console.CompletePlaybooks,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			f.isContinuousStated = cmd.Flags().Changed("continuous")
			f.isAtStated = cmd.Flags().Changed("at")
			switch {
			case f.reportKill:
				operation.ReportKill(ui.Site)
				return nil
			case len(args) == 0 && (f.remove || f.at != "" || f.isContinuousStated):
				return exit.Usagef("", "Name the playbook: %s.", advice.Command("schedule", "PLAYBOOK"))
			case len(args) == 0 && f.on == "":
				return errors.Join(listSchedules(ui, f), listAtTemporal(ui))
			case len(args) == 0:
				return listSchedules(ui, f)
			case f.on == "":
				return exit.Usagef("", "Name the host with --on HOST, or write --on %s for this machine.", timers.Here)
			case !site.FitsUnit.MatchString(site.UnitName(args[0])):
				return exit.Usagef("", "A systemd unit cannot have the name %q. Rename the playbook, with letters, digits, dots and dashes.", site.UnitName(args[0]))
			case f.remove && f.isContinuousStated:
				return exit.Usagef("", "--remove removes both the timer and the recorder. To remove only the recorder, use --continuous=false without --remove.")
			case !f.dry && !f.yes && !ui.CanAsk():
				return console.NoTerminal("--yes does it without asking; --dry-run shows what would be done.")
			}
			if f.Inventory, err = ui.Site.FindInventory(&f.Target, args[0]); err != nil {
				return err
			}
			if f.remove {
				return unschedule(ui, args[0], f)
			}
			return schedulePlaybook(ui, args[0], f)
		},
	}
	ui.AddTargetFlags(cmd, &f.Target)
	cmd.Flags().StringVar(&f.on, "on", "", "`HOST` of the inventory that runs the playbook, or "+timers.Here)
	cmd.Flags().StringVar(&f.at, "at", "", "`TIME` in the format of systemd's OnCalendar= (default: the installed timer's time, or every night between 4:00 and 4:30)")
	cmd.Flags().StringVar(&f.textfile, "textfile", "", "`DIR` of the textfile collector of Prometheus' node exporter, for metrics of backups (default: the usual one, if it exists)")
	cmd.Flags().BoolVar(&f.continuous, "continuous", false, "also record every change between the backups, with a service that always runs")
	cmd.Flags().BoolVar(&f.remove, "remove", false, "remove the timer and everything that belongs to it; backups stay")
	cmd.Flags().BoolVarP(&f.yes, "yes", "y", false, "answer all ordinary questions with yes")
	cmd.Flags().StringArrayVar(&f.confirm, "confirm", nil, "`TEXT` to type for a question that --yes does not answer")
	cmd.Flags().BoolVar(&f.dry, "dry-run", false, "show the plan, without changing anything")
	cmd.Flags().BoolVar(&f.reportKill, "report-kill", false, "for the service: send a notification if its run was killed")
	cmd.Flags().Lookup("report-kill").Hidden = true
	return cmd
}

// schedulePlaybook installs the timer of a playbook.
func schedulePlaybook(ui *console.Console, ref string, f scheduleFlags) error {
	origin, vars, err := prepareSchedule(ui, ref, f)
	if err != nil {
		return err
	}
	if err := runSchedule(ui, origin.Job(), f, vars); err != nil || f.dry {
		return err
	}
	ui.Notice("schedule", "", fmt.Sprintf("%s now runs regularly on %s, as user %s. To run it now, on that host: systemctl start %s. Its log: journalctl -u %[4]s.",
		ref, timers.HostTitle(f.on), origin.User, origin.Job().Name()))
	if origin.IsContinuous() {
		ui.Notice("schedule", "", fmt.Sprintf("The recorder runs there too, and has stored a segment in each backup destination. Its log: journalctl -u %s. To see what can be restored: %s",
			schedule.Recorder{Job: origin.Job()}.Name(), advice.Inline("backups")))
	}
	state, err := ui.Site.StateDir()
	if err != nil {
		return err
	}
	return timers.Note(state, origin)
}

// prepareSchedule plans the playbook, to learn what it needs, and returns the values of the
// variables of the playbook schedule.
func prepareSchedule(ui *console.Console, ref string, f scheduleFlags) (origin *timers.Origin, vars map[string]cty.Value, err error) {
	chosen := ref
	if inv, _, err := site.ReadCluster(f.Inventory, f.Cluster); err == nil && inv.Playbooks[ref].Path != "" { // else Bind reports it
		chosen = inv.Playbooks[ref].Path
	}
	pb, file, _, err := ui.Site.ReadPlaybook(chosen) // Bind prints its warnings
	if err != nil {
		return nil, nil, err
	}
	if pb.Runs(engine.Confirm.TypeName()) {
		return nil, nil, exit.Usagef("", "%s asks questions, which nobody would answer.", ref)
	}
	op, err := operation.Bind(ui.Site, operation.Source{Playbook: ref, Target: f.Target})
	if err != nil {
		return nil, nil, err
	}
	defer op.Close()
	f.VarsFiles = op.Invocation.VarsFiles
	if op.Program.Approval.Required > 0 && !operation.LeavesCluster(op.Program) {
		return nil, nil, exit.Refusef("%s can change the cluster, and the inventory requires approval for every run that can. "+
			"Only playbooks that leave the cluster as it is, such as backup, can be scheduled", ref)
	}
	if err := checkScheduledInputs(op.Program.Inputs); err != nil {
		return nil, nil, err
	}
	spec, err := scheduleHost(f.on, op.Program.Hosts)
	if err != nil {
		return nil, nil, err
	}
	in := ui.CatchSignals()
	defer in.Stop()
	host, err := op.Hosts.Host(in.Ctx, spec)
	if err != nil {
		return nil, nil, err
	}
	job := schedule.Job{Playbook: site.UnitName(ref), Cluster: op.Program.Cluster.Name, Source: site.UnitName(ref)}
	installed, err := readInstalled(in.Ctx, host, job)
	if err != nil {
		return nil, nil, err
	}
	if at := installed.findTime(); at != "" && !f.isAtStated {
		f.at = at
		ui.Notice("schedule", "", fmt.Sprintf("The timer keeps its time, %q. To change it, add --at.", at))
	}
	job.At = f.at
	folder, err := observeScheduleHost(in.Ctx, ui, host, f)
	if err != nil {
		return nil, nil, err
	}
	plan, err := planScheduled(in.Ctx, ui, op, ref)
	if err != nil {
		return nil, nil, err
	}

	hadRecorder, err := hasRecorder(in.Ctx, host, job)
	if err != nil {
		return nil, nil, err
	}
	if hadRecorder && !f.isContinuousStated {
		f.continuous = true
		ui.Notice("schedule", "", "The recorder on "+timers.HostTitle(f.on)+" stays, and is updated too. To remove it, add --continuous=false.")
	}
	if f.continuous {
		if err := checkRecordable(ref, pb, op.Program); err != nil {
			return nil, nil, err
		}
	}
	target := schedule.Target{Places: usedPlaces(pb, op.Program.Inputs), Env: ui.Site.Env}
	if f.on != timers.Here {
		target.Host = spec.Name
	}
	target.Logins = neededLogins(pb, plan, op.Program.Cluster, target.Places, target.Host)
	addConfinedLogins(op.Hosts.ListConfined(), spec, op.Program.Hosts, target.Logins)
	var issued pki.Chain
	issue := func() bool {
		issued = issueCertificate(in.Ctx, ui, op, &target)
		return issued != nil
	}
	if err := arrangeCertificate(in.Ctx, host, op.Program.Cluster, &job, &target, issue); err != nil {
		return nil, nil, err
	}
	copied := op.Bound.Copy(job.Cluster)
	copied.Cluster.TLS = op.Program.Cluster.TLS // the hosts may have shown that it needs their certificate
	if copied.Hooks, err = op.CopyHooks(); err != nil {
		return nil, nil, err
	}
	copied.Comment = "Copied by etcdplay schedule. To update it, run that command again."
	files, problems := schedule.Prepare(copied, target, job.Settings())
	if err := exit.CheckFindings(problems, op.Sources); err != nil {
		return nil, nil, err
	}
	if err := checkCommands(in.Ctx, host, files); err != nil {
		return nil, nil, err
	}
	_, read, err := ui.Site.FindPlaybook(chosen)
	if err != nil {
		return nil, nil, err
	}
	if read == nil { // it does not come with the program
		if job.Source, err = files.AddSite(job.Settings(), file, site.OwnSources(pb, f.VarsFiles)); err != nil {
			return nil, nil, err
		}
	}
	if job.Arguments, err = files.AddValues(job.Settings(), f.VarsFiles, f.Vars); err != nil {
		return nil, nil, err
	}
	job.Backups = files.Backups
	if pb.Serves(engine.KeepsBackups) {
		job.Textfile = folder
	}

	origin = newOrigin(op, job, f, ref, read == nil && chosen == ref, pb.Serves(engine.KeepsBackups), plan.Cluster)
	origin.Operator, origin.Certificate = ui.Site.User(), string(issued.Encode())
	origin.FollowsMembers = !runs.ChangesCluster(op.Program) && !logsInToMembers(op.Program.Cluster, target)
	origin.UsesHostCertificate = target.OwnTLS != nil
	origin.LacksCertificate = !op.Program.Cluster.TLS.HasCertificate()
	for _, n := range copied.Notices { // Prepare has put their URLs into files
		n.Range = engine.Range{}
		origin.Notices = append(origin.Notices, n)
	}
	subject := operation.SubjectOf(op.Bound, op.Invocation.Inventory, op.Program.Cluster)
	subject.Cluster.ID = plan.Cluster.ID
	earlier, err := installed.findOrigin(host, job, subject)
	if err != nil {
		return nil, nil, err
	}
	var operators []string
	if f.on == timers.Here {
		operators = append(operators, ui.Site.Env["SUDO_USER"])
	}
	if earlier != nil {
		operators = append(operators, earlier.User)
	}
	if job.User, err = chooseUser(in.Ctx, host, job.Backups, operators...); err != nil {
		return nil, nil, err
	}
	origin.User = job.User
	if vars, err = listVariables(in.Ctx, host, job, files, origin, operation.LeavesCluster(op.Program)); err != nil {
		return nil, nil, err
	}
	if hadRecorder && !f.continuous {
		removeRecorder(job, vars)
	}
	vars["private_keys"] = stringList(listPrivateKeys(files, target))
	if installed.mayKeepMore(origin) {
		look := runs.ReadOnlyLook(op.Program, op.Env())
		look.Cluster.ID = plan.Cluster.ID
		cuts, err := findRetentionCuts(in.Ctx, look, target, installed.cluster)
		if err != nil {
			return nil, nil, err
		}
		announceCuts(ui, cuts, vars)
	}
	return origin, vars, nil
}

// listVariables returns the values with which the playbook schedule installs a job on a host. mayRun says that
// the job does no harm at any time, so that the trial can be a real run.
func listVariables(ctx context.Context, host conn.Host, job schedule.Job, files schedule.Files, origin *timers.Origin, mayRun bool) (map[string]cty.Value, error) {
	obsolete, err := obsoleteFiles(ctx, host, job, files)
	if err != nil {
		return nil, err
	}
	closed, err := findClosed(ctx, host, job)
	if err != nil {
		return nil, err
	}
	tool, err := onhost.Find(ctx, host)
	if err != nil {
		return nil, err
	}
	program, err := tool.File()
	if err != nil {
		return nil, err
	}
	proven, err := isProven(ctx, host, job, files, program)
	if err != nil {
		return nil, err
	}
	vars := map[string]cty.Value{
		"origin":  cty.StringVal(origin.Text()),
		"program": cty.StringVal(program), "service": cty.StringVal(job.Service()), "timer": cty.StringVal(job.Timer()),
		"user": cty.StringVal(job.User), "folders": stringList(files.Folders()), "backups": stringList(files.Backups), "closed": stringMap(closed),
		"trial": stringList(job.Trial()), "trial_script": cty.StringVal(job.TrialScript()), "trial_runs": cty.BoolVal(mayRun && !proven),
		"files": stringMap(files.Texts), "copies": stringMap(files.Copies), "secrets": stringMap(files.Secrets),
		"obsolete": stringList(obsolete), "hidden": stringMap(files.Hidden), "hidden_names": stringList(slices.Sorted(maps.Keys(files.Hidden))),
	}
	if origin.IsContinuous() {
		err = addRecorder(ctx, host, job, origin.Text(), proven, vars)
	}
	return vars, err
}

// planScheduled plans the playbook. One that would fail now is not scheduled.
func planScheduled(ctx context.Context, ui *console.Console, op *operation.Binding, ref string) (plan *runs.Plan, err error) {
	ui.ShowPlanning("planning "+ref+", to learn what it needs", func(look func(runs.Event)) { plan, err = op.MakePlan(ctx, look) })
	if err != nil {
		return nil, err
	}
	if len(plan.Failed) > 0 {
		op.Scrub.MaskPlan(plan)
		ui.PrintRefusal(plan.Failed, op.Sources)
		ui.Notice("schedule", "", "Nothing was scheduled, since "+ref+" would fail now.")
		return nil, exit.With(plan.ExitCode())
	}
	return plan, nil
}

// unschedule removes the timer of a playbook. Neither the playbook nor the cluster has to exist.
func unschedule(ui *console.Console, ref string, f scheduleFlags) error {
	job := schedule.Job{Playbook: site.UnitName(ref)}
	var service []byte
	var hadRecorder bool
	err := onScheduleHost(ui, f, func(ctx context.Context, host conn.Host, cluster string) (err error) {
		job.Cluster = cluster
		if hadRecorder, err = hasRecorder(ctx, host, job); err != nil {
			return err
		}
		service, err = readIfThere(ctx, host, "/etc/systemd/system/"+job.Name()+".service")
		return err
	})
	if err != nil {
		return err
	}
	vars := map[string]cty.Value{"remove": cty.True, "metrics": cty.StringVal(schedule.MetricsOf(string(service)))}
	if hadRecorder {
		removeRecorder(job, vars)
	}
	err = runSchedule(ui, job, f, vars)
	if err != nil || f.dry {
		return err
	}
	state, err := ui.Site.StateDir()
	if err != nil {
		return err
	}
	return timers.Forget(state, job.Name(), f.on)
}

// runSchedule runs the playbook schedule with these values of its variables.
func runSchedule(ui *console.Console, job schedule.Job, f scheduleFlags, vars map[string]cty.Value) error {
	t := site.Target{Inventory: f.Inventory, Cluster: f.Cluster, Vars: []string{"name=" + job.Name()}}
	if f.on != timers.Here {
		t.Vars = append(t.Vars, "host="+f.on)
	}
	for name, v := range vars {
		text := string(hclwrite.TokensForValue(v).Bytes())
		if v.Type() == cty.String {
			text = v.AsString()
		}
		t.Vars = append(t.Vars, name+"="+text)
	}
	slices.Sort(t.Vars)
	return ui.Play(operation.Request{Playbook: "schedule", Target: t, Yes: f.yes, Confirm: f.confirm, Dry: f.dry, NeedsNoApproval: true})
}

func stringList(list []string) cty.Value {
	return cty.TupleVal(lists.Map(list, cty.StringVal))
}

func stringMap(m map[string]string) cty.Value {
	values := map[string]cty.Value{}
	for name, s := range m {
		values[name] = cty.StringVal(s)
	}
	return cty.ObjectVal(values)
}
