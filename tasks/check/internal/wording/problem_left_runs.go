package wording

import (
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// leftRunProblem describes the unfinished runs of other machines, and what they have left on the hosts.
func (w Writer) leftRunProblem(f *diagnose.Finding) *Text {
	switch p := f.Problem.(type) {
	case diagnose.RunLeft:
		cause := fmt.Sprintf("Run %s, which %s started on %s at %s UTC, has not finished, and no longer holds the run lock.",
			nameRun(p.Run), p.Run.User, p.Run.Machine, p.Run.Began.UTC().Format(time.DateTime))
		if p.Run.IsDamaged {
			return say(cause+describeUnknowns(p.Run), fmt.Sprintf("Its run journal is damaged, so the run cannot be resumed. If the run has left a fault, `%s` takes the run over. "+
				"Otherwise, close the run with %s.", w.Command("repair"), advice.Inline("abort", p.Run.ID)))
		}
		return say(cause+describeUnknowns(p.Run), fmt.Sprintf("Its run journal is not here, so %s works only where the run was started. "+
			"If the run has left a fault, `%s` takes the run over. Otherwise, you can run the playbook again from here, with --take-over %s.",
			advice.Inline("resume", p.Run.ID), w.Command("repair"), p.Run.ID))
	case diagnose.ChangeLeft:
		changed := "the binary"
		if !p.Left.HasBinary {
			changed = "the settings" + when(len(p.Left.Settings) > 0, " ("+prose.List(p.Left.Settings)+")")
		}
		return say(fmt.Sprintf("Run %s was interrupted while it changed %s on %s. That blocks further changes on this host.", nameRun(p.Run), changed, f.Host.Name),
			"Keep the new files if the member serves with them, or else put back the old ones. To finish the job, run "+p.Run.Playbook+" again afterwards.")
	case diagnose.RestoreLeft:
		cause := "The members are stopped in the middle of the restore of run " + p.RunID + "." +
			when(len(p.Restored) > 0, " The restored data is in place on "+prose.List(p.Restored)+".")
		if p.CanUndo {
			return say(cause, "Return to the old cluster, which was serving before the restore. You can restore again afterwards.")
		}
		return say(cause, "Finish the job with a new restore from the restored data. The hosts have no restore point to return to.")
	}
	return nil
}

func nameRun(run facts.LeftRun) string { return run.ID + " (" + run.Playbook + ")" }

// describeTakeover is the end of a remedy's cost.
func (w Writer) describeTakeover(r diagnose.Remedy) string {
	run := w.FindLeftRun(r.TakesOver)
	if run == nil {
		return ""
	}
	return fmt.Sprintf(" This takes over run %s of %s on %s, which then cannot be resumed.", nameRun(*run), run.User, run.Machine) + describeUnknowns(*run)
}

// describeUnknowns names the parts of a run of which the hosts show nothing.
func describeUnknowns(run facts.LeftRun) string {
	return when(run.HasSiteSteps, " That run has steps of your own. The hosts do not show which of them are done, so check them yourself.") +
		when(run.HasHooks, " The after tasks of its hooks may not have run. They can only be run on "+run.Machine+", or by hand.")
}
