package fleetcmd

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/fleet"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
)

// jobCommand is started by a fleet.Runner.
func (p *fleets) jobCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "job",
		Hidden: true,
		Args:   console.Takes(0, 0, ""),
		RunE: func(*cobra.Command, []string) error {
			const reports = 3
			syscall.CloseOnExec(reports)
			link, err := fleet.OpenLink(p.ui.Stdin, os.NewFile(reports, "reports"))
			if err != nil {
				return err
			}
			p.job = &operation.Job{Link: link}
			o, mayRetry := p.doJob()
			link.Finish(o, mayRetry)
			return exit.With(o.Exit)
		},
	}
}

// doJob begins, continues or closes the run of the job.
func (p *fleets) doJob() (o fleet.Outcome, mayRetry bool) {
	j := p.job
	if j.Release != site.Version() { // its playbooks may not be those of the canary
		return p.judgeJob(&exit.RefusedError{Text: fmt.Sprintf("etcdplay %s was replaced by %s on this machine while the worker or fleet run was running; start that again", j.Release, site.Version())})
	}
	if err := p.takeSecrets(); err != nil {
		return p.judgeJob(err)
	}
	req := operation.Request{Job: j, Yes: true, Confirm: j.Spec.Confirm}
	if j.Run == "" {
		req.Playbook, req.Dry = j.Spec.Playbook, j.Spec.Dry
		req.Target = site.Target{Inventory: j.Spec.Inventory, Cluster: j.Cluster, Vars: j.Spec.Vars, VarsFiles: j.Spec.VarsFiles}
		return p.judgeJob(p.ui.Play(req))
	}
	r, err := runs.OpenRun(p.state, j.Run)
	req.Past, req.Abort, req.AcceptChanges, req.AcceptDrift = r, j.Abort, j.Accepts.Changes, j.Accepts.Drift
	switch {
	case err != nil, r.State == runs.RunOK:
		return p.judgeJob(err)
	case j.IsTakenOver && (r.State == runs.RunFailed || r.State == runs.RunRefused):
		return fleet.RecordedFailure(r), false
	case !j.Abort:
		return p.judgeJob(p.ui.Play(req))
	case r.State != runs.RunAborted:
		if err := p.ui.Play(req); err != nil {
			return p.judgeJob(err)
		}
	}
	return fleet.Outcome{State: fleet.Skipped, Note: "its run was closed; its log says which changes remain"}, false
}

// takeSecrets leaves only sensitive values in the environment: all others are the same on every worker.
func (p *fleets) takeSecrets() error {
	p.ui.Site.Environ = slices.DeleteFunc(slices.Clone(p.ui.Site.Environ), func(e string) bool {
		variable, value, _ := strings.Cut(e, "=")
		name, isValue := strings.CutPrefix(variable, hcl.EnvPrefix)
		_, isSecret := p.job.Spec.Secrets[name]
		if isValue && isSecret {
			p.job.Scrub.Add(value)
		}
		return isValue && !isSecret
	})
	if name := p.findMissingSecret(p.job.Spec); name != "" {
		return engine.Tag(fmt.Errorf("the worker has no value for the sensitive var.%s; start it with %s%[1]s", name, hcl.EnvPrefix), runs.ErrInput)
	}
	return nil
}

// findMissingSecret returns a sensitive variable that the environment has to have, and has not; else "".
func (p *fleets) findMissingSecret(spec fleet.Spec) string {
	for _, name := range slices.Sorted(maps.Keys(spec.Secrets)) {
		if _, has := p.ui.Site.Env[hcl.EnvPrefix+name]; spec.Secrets[name] && !has {
			return name
		}
	}
	return ""
}

// judgeJob prints how a job has ended. mayRetry is set if no person has to judge that.
func (p *fleets) judgeJob(err error) (o fleet.Outcome, mayRetry bool) {
	o = fleet.Outcome{State: fleet.OK, Exit: p.ui.ReportError(err), Note: p.job.Note}
	if err != nil {
		o.State, o.Note = fleet.Failed, err.Error()
	}
	if d := exit.FindRefusal(err); d != nil {
		o.Note = strings.TrimPrefix(d.Task+": "+d.Detail, ": ")
	}
	o.Note = fmt.Sprintf("%.1000s", strings.Join(strings.Fields(p.job.Scrub.String(o.Note)), " "))
	o.Note = p.ui.Selection().Complete(o.Note)
	switch o.Exit {
	case runs.ExitInterrupted:
		o.State, mayRetry = fleet.Interrupted, true
	case runs.ExitLocked, runs.ExitUnknown, runs.ExitUnreachable:
		mayRetry = !errors.Is(err, operation.ErrMayRepeat) && !errors.Is(err, conn.ErrRefused) // a login, or a host key
	}
	return o, mayRetry
}
