package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/spf13/cobra"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/schedule"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/onhost"
)

// scheduleFlags are those of etcdplay schedule.
type scheduleFlags struct {
	target
	on, at, textfile string
	remove, yes, dry bool
}

// schedulable matches the names of playbooks that units can have.
var schedulable = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9._-]{0,99}$`)

// thisMachine is the value of --on for the machine that runs etcdplay.
const thisMachine = "here"

func (a *app) scheduleCommand() *cobra.Command {
	var f scheduleFlags
	cmd := &cobra.Command{
		Use:   "schedule [PLAYBOOK]",
		Short: "run a playbook every night on a host, by a timer of systemd",
		Long: `Installs a timer of systemd on a host, which runs a playbook every night, and
shows all files first. The host gets this program, a copy of the inventory, and
the certificates and keys that the playbook needs, but no private keys of age.
Missed runs are caught up. The same command again updates all of that, and
--remove removes it.

Without PLAYBOOK, lists what is scheduled on a host.`,
		Example: `  etcdplay schedule backup --on nas
  sudo etcdplay schedule defrag --on here --at "Sun 04:00"
  etcdplay schedule --on nas
  etcdplay schedule backup --on nas --remove`,
		Args:              takes(0, 1, "one playbook"),
		ValidArgsFunction: completePlaybooks,
		RunE: func(_ *cobra.Command, args []string) (err error) {
			switch {
			case len(args) == 0 && (f.remove || f.at != ""):
				return usageErrorf("", "Name the playbook: etcdplay schedule PLAYBOOK.")
			case len(args) == 0:
				return a.listSchedules(f)
			case f.on == "":
				return usageErrorf("", "Name the host with --on HOST, or write --on %s for this machine.", thisMachine)
			case !schedulable.MatchString(scheduledName(args[0])):
				return usageErrorf("", "Units of systemd cannot have the name %q. Rename the playbook, with letters, digits, dots and dashes.", scheduledName(args[0]))
			case !f.dry && !f.yes && !a.interactive:
				return noTerminal("--yes does it without asking; --dry-run shows what would be done.")
			}
			if f.inventory, err = f.findInventory(args[0], a.env["ETCDPLAY_INVENTORY"]); err != nil {
				return err
			}
			if f.remove {
				return a.unschedule(args[0], f)
			}
			return a.schedulePlaybook(args[0], f)
		},
	}
	a.addTargetFlags(cmd, &f.target)
	cmd.Flags().StringVar(&f.on, "on", "", "`HOST` of the inventory that runs the playbook, or "+thisMachine)
	cmd.Flags().StringVar(&f.at, "at", "", "`TIME` as OnCalendar= of systemd takes it (default: every night between 2 and 3)")
	cmd.Flags().StringVar(&f.textfile, "textfile", "", "`FOLDER` of the textfile collector of Prometheus' node exporter, for metrics of backups (default: the usual one, if it exists)")
	cmd.Flags().BoolVar(&f.remove, "remove", false, "remove the timer and everything that belongs to it; backups stay")
	cmd.Flags().BoolVar(&f.yes, "yes", false, "answer all ordinary questions with yes")
	cmd.Flags().BoolVar(&f.dry, "dry-run", false, "show the plan, without changing anything")
	return cmd
}

// schedulePlaybook installs the timer of a playbook.
func (a *app) schedulePlaybook(ref string, f scheduleFlags) error {
	job, vars, err := a.prepareSchedule(ref, f)
	if err != nil {
		return err
	}
	if err := a.runSchedule(job, f, vars); err != nil || f.dry {
		return err
	}
	a.printNotice("schedule", "", fmt.Sprintf("%s now runs regularly on %s. To run it at once, there: systemctl start %s. Its messages: journalctl -u %[3]s.",
		ref, hostTitle(f.on), job.Name()))
	return nil
}

// prepareSchedule plans the playbook, to learn what it needs, and returns the values of the
// variables of the playbook schedule.
func (a *app) prepareSchedule(ref string, f scheduleFlags) (job schedule.Job, vars map[string]cty.Value, err error) {
	pb, file, _, err := a.readPlaybook(ref) // prepareOperation prints its warnings
	if err != nil {
		return job, nil, err
	}
	if pb.Runs(engine.Confirm.TypeName()) {
		return job, nil, usageErrorf("", "%s asks questions, which nobody would answer.", ref)
	}
	id, err := engine.NewIdentity(a.now(), a.operatorName())
	if err != nil {
		return job, nil, err
	}
	op, err := a.prepareOperation(ref, f.target, id)
	if err != nil {
		return job, nil, err
	}
	defer op.hosts.Close()
	f.varsFiles = op.invocation.VarsFiles
	if op.program.Approval.Required > 0 && runs.ChangesCluster(op.program) {
		return job, nil, &refusedError{fmt.Sprintf("%s can change the cluster, and the inventory demands that people approve each such run. Only playbooks that leave the cluster as it is, such as backup, can be scheduled", ref)}
	}
	if err := checkScheduledInputs(op.program.Inputs); err != nil {
		return job, nil, err
	}
	spec, err := scheduleHost(f.on, op.program.Hosts)
	if err != nil {
		return job, nil, err
	}
	in := a.catchSignals()
	defer in.stopCatching()
	host, err := op.hosts.Host(in.ctx, spec)
	if err != nil {
		return job, nil, err
	}
	folder, err := lookAtScheduleHost(in.ctx, host, f)
	if err != nil {
		return job, nil, err
	}
	plan, err := a.planScheduled(in, op, id, ref)
	if err != nil {
		return job, nil, err
	}

	job = schedule.Job{Playbook: scheduledName(ref), Cluster: op.program.Cluster.Name, Source: scheduledName(ref), At: f.at}
	target := schedule.Target{Places: usedPlaces(pb, op.program.Inputs), Env: a.env}
	if f.on != thisMachine {
		target.Host = spec.Name
	}
	target.Logins = neededLogins(pb, plan, op.program.Cluster.Members, target.Host)
	copied := op.inventory.Copy(job.Cluster)
	copied.Comment = "Copied by etcdplay schedule. To update it, run that command again."
	files, problems := schedule.Prepare(copied, target, job.Settings())
	if err := checkFindings(problems, op.sources); err != nil {
		return job, nil, err
	}
	if _, read, err := a.findPlaybook(ref); err != nil {
		return job, nil, err
	} else if read == nil { // it does not come with the program
		if job.Source, err = files.AddSite(job.Settings(), file, siteSources(pb, f.varsFiles)); err != nil {
			return job, nil, err
		}
	}
	if job.Arguments, err = files.AddValues(job.Settings(), f.varsFiles, f.vars); err != nil {
		return job, nil, err
	}
	job.Backups = files.Backups

	if pb.Serves(engine.KeepsBackups) {
		job.Textfile = folder
	}
	if err := checkOtherCluster(in.ctx, host, job, op.program.Cluster); err != nil {
		return job, nil, err
	}
	obsolete, err := obsoleteFiles(in.ctx, host, job, files)
	if err != nil {
		return job, nil, err
	}
	tool, err := onhost.Find(in.ctx, host)
	if err != nil {
		return job, nil, err
	}
	program, err := tool.File()
	if err != nil {
		return job, nil, err
	}
	vars = map[string]cty.Value{
		"program": cty.StringVal(program), "service": cty.StringVal(job.Service()), "timer": cty.StringVal(job.Timer()),
		"folders": stringList(files.Folders()), "backups": stringList(files.Backups), "trial": stringList(job.Trial()),
		"files": stringMap(files.Texts), "copies": stringMap(files.Copies), "secrets": stringMap(files.Secrets),
		"obsolete": stringList(obsolete), "hidden": stringMap(files.Hidden), "hidden_names": stringList(slices.Sorted(maps.Keys(files.Hidden))),
	}
	return job, vars, nil
}

// planScheduled plans the playbook. One that would fail now is not scheduled.
func (a *app) planScheduled(in *interrupts, op *operation, id engine.Identity, ref string) (*runs.Plan, error) {
	state, err := a.stateDir()
	if err != nil {
		return nil, err
	}
	op.hosts.OnKeyRefused = in.cancel
	plan, err := a.planWithProgress("planning "+ref+", to learn what it needs", a.runEnv(op, state, id, &questions{app: a}), func(env runs.Env) (*runs.Plan, error) {
		return op.makePlan(in.ctx, env)
	})
	if refused := op.hosts.KeyRefused(); refused != nil {
		return nil, refused
	}
	if in.ctx.Err() != nil {
		return nil, runs.ErrInterrupted
	}
	if err != nil {
		return nil, err
	}
	if len(plan.Failed) > 0 {
		a.printFindings(plan.Failed, op.sources)
		a.printNotice("schedule", "", "Nothing was scheduled, since "+ref+" would fail now.")
		return nil, exitWith(plan.ExitCode())
	}
	return plan, nil
}

// unschedule removes the timer of a playbook. Neither the playbook nor the cluster has to exist.
func (a *app) unschedule(ref string, f scheduleFlags) error {
	job := schedule.Job{Playbook: scheduledName(ref)}
	var service []byte
	err := a.onScheduleHost(f, func(ctx context.Context, host conn.Host, cluster string) (err error) {
		job.Cluster = cluster
		service, err = host.ReadFile(ctx, "/etc/systemd/system/"+job.Name()+".service")
		if errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
		return err
	})
	if err != nil {
		return err
	}
	return a.runSchedule(job, f, map[string]cty.Value{"remove": cty.True, "metrics": cty.StringVal(schedule.MetricsOf(string(service)))})
}

// runSchedule runs the playbook schedule with these values of its variables.
func (a *app) runSchedule(job schedule.Job, f scheduleFlags, vars map[string]cty.Value) error {
	t := target{inventory: f.inventory, cluster: f.cluster, vars: []string{"name=" + job.Name()}}
	if f.on != thisMachine {
		t.vars = append(t.vars, "host="+f.on)
	}
	for name, v := range vars {
		text := string(hclwrite.TokensForValue(v).Bytes())
		if v.Type() == cty.String {
			text = v.AsString()
		}
		t.vars = append(t.vars, name+"="+text)
	}
	slices.Sort(t.vars)
	return a.runPlaybook("schedule", t, &questions{app: a, answerYes: f.yes}, mode{dry: f.dry, needsNoApproval: true})
}

// scheduledName is the name of a playbook in the names of units.
func scheduledName(ref string) string { return strings.TrimSuffix(filepath.Base(ref), ".hcl") }

func hostTitle(on string) string {
	if on == thisMachine {
		return "this machine"
	}
	return on
}

func stringList(list []string) cty.Value {
	values := make([]cty.Value, len(list))
	for i, s := range list {
		values[i] = cty.StringVal(s)
	}
	return cty.TupleVal(values)
}

func stringMap(m map[string]string) cty.Value {
	values := map[string]cty.Value{}
	for name, s := range m {
		values[name] = cty.StringVal(s)
	}
	return cty.ObjectVal(values)
}
