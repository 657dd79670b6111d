package schedulecmd

import (
	"cmp"
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
)

// Record returns the command that records a continuous backup.
func Record(ui *console.Console) *cobra.Command {
	var t site.Target
	var end, reportsStop bool
	cmd := &cobra.Command{
		Use:   "record [PLAYBOOK]",
		Short: "record every change of a cluster, for a continuous backup",
		Long: `Watches all keys, and stores the changes in the inventory's backup destinations
about every ten seconds, until you press Ctrl-C. A restore can then go to any
recorded moment. It changes nothing in the cluster, and needs no private age key
for a destination that has recipients.

Whenever the changes could not be restored without a new backup, it runs
PLAYBOOK, by default backup, with the values of --var and --vars-file. Gaps and
failures that last a minute are sent to the inventory's notify blocks.

This command is for a sandbox or a container. On a host with systemd, install it
as a service with: etcdplay schedule backup --on HOST --continuous

Exit code: 0 after Ctrl-C or SIGTERM. It does not exit when the cluster or a
destination fails, but keeps trying.`,
		Example: `  etcdplay record
  etcdplay record --end`,
		Args:              console.Takes(0, 1, "one playbook"),
		ValidArgsFunction: console.CompletePlaybooks,
		RunE: func(_ *cobra.Command, args []string) error {
			if reportsStop {
				return reportStop(ui.Site)
			}
			r, err := openRecorder(ui, cmp.Or(cmp.Or(args...), "backup"), t)
			if err != nil {
				return err
			}
			in := ui.CatchSignals()
			defer in.Stop()
			if end {
				return r.end(in.Ctx)
			}
			defer ui.Idle()()
			return r.run(in.Ctx)
		},
	}
	ui.AddTargetFlags(cmd, &t)
	cmd.Flags().BoolVar(&end, "end", false, "note that the recording was stopped on purpose, so that check does not warn of it")
	cmd.Flags().BoolVar(&reportsStop, "report-stop", false, "for the service: send a notification if it was killed or has failed")
	cmd.Flags().Lookup("report-stop").Hidden = true
	return cmd
}

// recorder is the command record, with the files that it has read at its start.
type recorder struct {
	ui *console.Console
	// bound is the playbook that takes a backup. Its own connections are closed.
	bound *operation.Binding
	// arguments are those of the command that runs that playbook.
	arguments []string
	access    *clusterAccess
}

func openRecorder(ui *console.Console, ref string, t site.Target) (*recorder, error) {
	bound, err := operation.Bind(ui.Site, operation.Source{Playbook: ref, Target: t})
	if err != nil {
		return nil, err
	}
	if bound.Bound.MayBorrowCertificate(bound.Program.Cluster.Name) {
		err = bound.ReadHosts(context.Background()) // only they show whether the members ask for a client certificate
	}
	bound.Close()
	if err != nil {
		return nil, err
	}
	pb, _, _, err := ui.Site.ReadPlaybook(bound.Invocation.Playbook) // Bind has printed its warnings
	if err != nil {
		return nil, err
	}
	if err := checkRecordable(ref, pb, bound.Program); err != nil {
		return nil, err
	}
	cluster := bound.Program.Cluster
	if used := usedPlaces(pb, bound.Program.Inputs); used != nil { // the others would never get a backup
		cluster.Backups = slices.DeleteFunc(slices.Clone(cluster.Backups), func(p engine.BackupPlace) bool { return !slices.Contains(used, p.Name) })
	}
	r := &recorder{ui: ui, bound: bound, arguments: listBackupArguments(ref, bound, t.Vars)}
	r.access, err = newClusterAccess(ui.Site, bound, cluster)
	return r, err
}

// checkRecordable refuses a cluster that cannot be recorded, and a playbook that a recorder must not run at any time.
func checkRecordable(ref string, pb *hcl.Playbook, p *engine.Program) error {
	switch {
	case len(p.Cluster.Backups) == 0:
		return exit.Usagef("Add one, for example:\n\n  backup \"offsite\" {\n    directory = \"/srv/etcd-backups\"\n  }",
			"Cluster %s has no backup block, so there is no backup destination to record to.", p.Cluster.Name)
	case !pb.Serves(engine.KeepsBackups):
		return exit.Usagef("", "A continuous backup needs a playbook that stores backups, such as backup. %s does not.", ref)
	case !operation.LeavesCluster(p):
		return exit.Usagef("", "%s can change the cluster, and a recorder runs its playbook at any time. Use one that only takes a backup.", ref)
	case pb.Runs(engine.Confirm.TypeName()):
		return exit.Usagef("", "%s asks questions, which nobody would answer.", ref)
	}
	return nil
}

// The heap of a recorder is a few segments. The limit is soft, so a huge revision only makes the collector work more.
const recorderGCPercent, recorderMemoryLimit = 100, 24 << 20

func (r *recorder) run(ctx context.Context) error {
	if r.ui.Site.Env["GOGC"] == "" {
		debug.SetGCPercent(recorderGCPercent)
	}
	if r.ui.Site.Env["GOMEMLIMIT"] == "" {
		debug.SetMemoryLimit(recorderMemoryLimit)
	}
	notices := startRecorderNotices(r.sendNotice, usualNoticeLimit)
	defer notices.finish()
	recording := backup.Recording{Look: r.access.look, Host: r.access.host, TakeBackup: r.takeBackup}
	recording.Report = func(e backup.RecordingEvent) {
		if e.IsFirstSegment {
			e = r.noteFirstSegment(e)
		}
		r.log(e)
		if e.IsProblem || e.IsRecovery {
			notices.add(e)
		}
	}
	if err := recording.Run(ctx); err != nil {
		return err
	}
	r.log(backup.RecordingEvent{Text: "the recorder has stopped"})
	return nil
}

// noteFirstSegment makes the event a recovery if a stop of the service was reported.
func (r *recorder) noteFirstSegment(e backup.RecordingEvent) backup.RecordingEvent {
	wasReported, err := noteWorking(r.ui.Site)
	if err != nil {
		r.log(backup.RecordingEvent{Text: "cannot note that the recorder works: " + err.Error()})
	}
	if wasReported {
		e.Text, e.IsRecovery = "the recorder works again, and "+e.Text, true
	}
	return e
}

func (r *recorder) end(ctx context.Context) error {
	if err := (backup.Recording{Look: r.access.lookAtPlaces, Host: r.access.host}).End(ctx); err != nil {
		return fmt.Errorf("cannot note the end of the recording: %w", err)
	}
	r.ui.Notice("recording", "", "The recording of cluster "+r.bound.Program.Cluster.Name+" is noted as ended. Its segments stay, and can still be restored.")
	return nil
}

// log prints an event. The journal of systemd adds the time itself, and takes a priority.
func (r *recorder) log(e backup.RecordingEvent) {
	record := render.Record{Type: "recording", Message: describeEvent(e)}
	prefix := time.Now().UTC().Format(time.RFC3339) + " "
	isInJournal := r.ui.Site.Env["JOURNAL_STREAM"] != "" && !console.IsTerminal(r.ui.Screen.Err)
	if isInJournal {
		prefix = ""
	}
	switch {
	case e.IsProblem && isInJournal:
		record.Level, record.Status, prefix = "warn", "problem", "<4>"
	case e.IsProblem:
		record.Level, record.Status, prefix = "warn", "problem", prefix+"Warning: "
	case e.IsRecovery:
		record.Status = "recovered"
	}
	r.ui.Remark(prefix+record.Message+"\n", record)
}
