package fleetcmd

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/prose"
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
			if len(link.Recheck) > 0 {
				link.FinishRecheck(p.recheckClusters())
				return nil
			}
			o, mayRetry := p.doJob()
			if o.State == fleet.OK && link.Spec.Recheck && !link.Spec.Dry && link.Notice == nil {
				if r, err := runs.OpenRun(p.state, cmp.Or(link.Run, link.Identity.ID)); err == nil {
					o.AddBaseline(r)
				}
			}
			link.Finish(o, mayRetry)
			return exit.With(o.Exit)
		},
	}
}

// doJob begins, continues or closes the run of the job.
func (p *fleets) doJob() (o fleet.Outcome, mayRetry bool) {
	j := p.job
	if j.Notice != nil {
		return p.judgeJob(p.sendNoticeOfJob())
	}
	if j.Release != site.Version() { // its playbooks may not be those of the canary
		return p.judgeJob(&exit.RefusedError{Text: fmt.Sprintf("etcdplay %s was replaced by %s on this machine while the worker or fleet run was running; restart the worker or fleet run", j.Release, site.Version())})
	}
	if err := p.takeSecrets(); err != nil {
		return p.judgeJob(err)
	}
	req := operation.Request{Job: j, Yes: true, Confirm: j.Spec.Confirm}
	if j.Run == "" && j.Saved != nil { // the plan has playbook, inventory and values
		return p.judgeJob(p.ui.Play(req))
	}
	if j.Run == "" {
		req.Playbook, req.Dry, req.SkipHooks = j.Spec.Playbook, j.Spec.Dry, j.Spec.SkipHooks
		req.Target = site.Target{Inventory: j.Spec.Inventory, Cluster: j.Cluster, Vars: j.Spec.Vars, VarsFiles: j.Spec.VarsFiles}
		var out console.PlanOutput
		if j.Spec.SavesPlans {
			out.File = fleet.PlanPath(p.state, j.Spec.ID, j.Cluster)
		}
		return p.judgeJob(p.ui.PlayTo(req, out))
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
		err := p.ui.Play(req)
		if errors.Is(err, runs.ErrCleanupSkipped) {
			return fleet.Outcome{State: fleet.Skipped, Note: "its run was closed without its cleanup; its log names the skipped tasks"}, false
		}
		if err != nil {
			return p.judgeJob(err)
		}
	}
	return fleet.Outcome{State: fleet.Skipped, Note: "its run was closed; its log says which changes remain"}, false
}

// takeSecrets leaves only sensitive values in the environment: all others are the same on every worker.
func (p *fleets) takeSecrets() error {
	p.ui.Site.Environ = keepSecrets(p.ui.Site.Environ, p.job.Spec)
	for name := range p.job.Spec.Secrets {
		p.job.Scrub.Add(p.ui.Site.Env[hcl.EnvPrefix+name])
	}
	if name := p.findMissingSecret(p.job.Spec); name != "" {
		return engine.Tag(fmt.Errorf("the worker has no value for the sensitive var.%s; start it with %s%[1]s", name, hcl.EnvPrefix), runs.ErrInput)
	}
	return nil
}

// keepSecrets returns an environment without the values of variables that are not sensitive.
func keepSecrets(environ []string, spec fleet.Spec) []string {
	return slices.DeleteFunc(slices.Clone(environ), func(e string) bool {
		variable, _, _ := strings.Cut(e, "=")
		name, isValue := strings.CutPrefix(variable, hcl.EnvPrefix)
		_, isSecret := spec.Secrets[name]
		return isValue && !isSecret
	})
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
	o.Note = p.ui.Selection().Complete(shortenNote(p.job.Scrub.String(o.Note)))
	switch o.Exit {
	case runs.ExitInterrupted:
		o.State, mayRetry = fleet.Interrupted, true
	case runs.ExitLocked, runs.ExitUnknown, runs.ExitUnreachable:
		mayRetry = !errors.Is(err, operation.ErrMayRepeat) && !errors.Is(err, conn.ErrRefused) // a login, or a host key
	}
	return o, mayRetry
}

// shortenNote returns a text as one line of limited length.
func shortenNote(text string) string {
	return fmt.Sprintf("%.1000s", prose.OneLine(text))
}
