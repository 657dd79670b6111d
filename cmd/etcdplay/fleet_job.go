package main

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
	"github.com/etcdplay/etcdplay/cmd/etcdplay/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
)

// jobProcess is this process as the one that works on a cluster of a fleet run.
type jobProcess struct {
	*fleet.Link
	scrub runs.Scrubber
	note  string // for the table, if all goes well
}

// errMayRepeat is the answer of a job to the question whether to repeat a task.
var errMayRepeat = errors.New("look at the host; fleet resume --repeat runs the task again")

// jobCommand is started by a fleet.Runner.
func (p *fleets) jobCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "job",
		Hidden: true,
		Args:   takes(0, 0, ""),
		RunE: func(*cobra.Command, []string) error {
			const reports = 3
			syscall.CloseOnExec(reports)
			link, err := fleet.OpenLink(p.stdin, os.NewFile(reports, "reports"))
			if err != nil {
				return err
			}
			p.job, p.sent = &jobProcess{Link: link}, readerOf(link.Files)
			o, mayRetry := p.doJob()
			link.Finish(o, mayRetry)
			return exitWith(o.Exit)
		},
	}
}

// doJob begins, continues or closes the run of the job.
func (p *fleets) doJob() (o fleet.Outcome, mayRetry bool) {
	j := p.job
	if j.Release != programVersion() { // its playbooks may not be those of the canary
		return p.judgeJob(&refusedError{fmt.Sprintf("etcdplay %s was replaced by %s on this machine while the worker or fleet run was running; start that again", j.Release, programVersion())})
	}
	if err := p.takeSecrets(); err != nil {
		return p.judgeJob(err)
	}
	if j.Run == "" {
		t := target{inventory: j.Spec.Inventory, cluster: j.Cluster, vars: j.Spec.Vars, varsFiles: j.Spec.VarsFiles}
		return p.judgeJob(p.runPlaybook(j.Spec.Playbook, t, &questions{app: p.app, answerYes: true, confirmations: j.Spec.Confirm}, mode{dry: j.Spec.Dry}))
	}
	flags := continueFlags{yes: true, acceptChanges: j.Accepts.Changes, acceptDrift: j.Accepts.Drift, confirmations: j.Spec.Confirm}
	r, err := runs.OpenRun(p.state, j.Run)
	switch {
	case err != nil, r.State == runs.RunOK:
		return p.judgeJob(err)
	case j.IsTakenOver && (r.State == runs.RunFailed || r.State == runs.RunRefused):
		return fleet.RecordedFailure(r), false
	case !j.Abort:
		return p.judgeJob(p.continueRun([]string{j.Run}, flags, resuming))
	case r.State != runs.RunAborted:
		if err := p.continueRun([]string{j.Run}, flags, aborting); err != nil {
			return p.judgeJob(err)
		}
	}
	return fleet.Outcome{State: fleet.Skipped, Note: "its run was closed; its log says which changes remain"}, false
}

// takeSecrets leaves only sensitive values in the environment: all others are the same on every worker.
func (p *fleets) takeSecrets() error {
	p.environ = slices.DeleteFunc(slices.Clone(p.environ), func(e string) bool {
		variable, value, _ := strings.Cut(e, "=")
		name, isValue := strings.CutPrefix(variable, hcl.EnvPrefix)
		_, isSecret := p.job.Spec.Secrets[name]
		if isValue && isSecret {
			p.job.scrub.Add(value)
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
		if _, has := p.env[hcl.EnvPrefix+name]; spec.Secrets[name] && !has {
			return name
		}
	}
	return ""
}

// judgeJob prints how a job has ended. mayRetry is set if no person has to judge that.
func (p *fleets) judgeJob(err error) (o fleet.Outcome, mayRetry bool) {
	o = fleet.Outcome{State: fleet.OK, Exit: p.reportError(err), Note: p.job.note}
	if err != nil {
		o.State, o.Note = fleet.Failed, err.Error()
	}
	if exit, ok := errors.AsType[*exitError](err); ok && exit.cause != nil {
		err, o.Note = exit.cause, exit.cause.Error()
		if at := slices.IndexFunc(exit.refused, func(d engine.Diagnostic) bool { return d.Severity == engine.Error }); at >= 0 {
			o.Note = strings.TrimPrefix(exit.refused[at].Task+": "+exit.refused[at].Detail, ": ")
		}
	}
	o.Note = fmt.Sprintf("%.1000s", strings.Join(strings.Fields(p.job.scrub.String(o.Note)), " "))
	switch o.Exit {
	case runs.ExitInterrupted:
		o.State, mayRetry = fleet.Interrupted, true
	case runs.ExitLocked, runs.ExitUnknown, runs.ExitUnreachable:
		mayRetry = !errors.Is(err, errMayRepeat) && !errors.Is(err, conn.ErrRefused) // a login, or a host key
	}
	return o, mayRetry
}

// fleetOfRun returns what the engine has to know of the job. j may be nil.
func (j *jobProcess) fleetOfRun() (f runs.Fleet) {
	if j == nil {
		return f
	}
	if f.ID = j.Spec.ID; j.IsMirrored {
		f.Mirror = j.Mirror
	}
	return f
}

// notePlan keeps what a run would do. j may be nil.
func (j *jobProcess) notePlan(plan *runs.Plan) {
	if j == nil {
		return
	}
	j.note = "will change nothing"
	if facts := render.Headline(plan); len(facts) > 0 {
		j.note = "will: " + strings.Join(facts[0].Texts, "; ")
	}
}
