package operation

import (
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// StrandedError says that this build can neither resume an open run nor run its cleanup. Nothing was changed.
type StrandedError struct {
	Why string // a clause
	*exit.FindingsError
}

func (e *StrandedError) Unwrap() error { return e.FindingsError }

// newStranded adds the ways out to what was found.
func newStranded(r *runs.Record, why string, found exit.FindingsError) *StrandedError {
	found.Findings = append(slices.Clip(found.Findings), engine.Diagnostic{
		Severity: engine.Error, Summary: "The run cannot be continued",
		Detail: fmt.Sprintf("This build of etcdplay cannot resume run %s or clean up after it, because %s. Nothing was changed.\n\n"+
			"If you have the build that started the run, use it. Otherwise close the run with %s, which runs no rescue, no rollback and no hook. "+
			"Then run %s, which finds and fixes the faults that the run has left.",
			r.Identity.ID, why, advice.Inline("abort", r.Identity.ID, "--confirm", runs.CloseText), advice.Inline("repair")),
	})
	return &StrandedError{Why: why, FindingsError: &found}
}

// refuseEarlyRun returns a *StrandedError for an open run whose run journal lacks what a resume and a cleanup rely on.
func refuseEarlyRun(r *runs.Record) error {
	if !r.IsOfEarlyBuild || r.HasEnded() {
		return nil
	}
	return newStranded(r, "a build before 621338df has written its run journal", exit.FindingsError{Code: runs.ExitRefused})
}

// explainUnloadable returns the error of a past run's playbook. That is a *StrandedError if the run is open, and its own
// copy of the playbook does not load either, so that no edit is to blame.
func (b *Binding) explainUnloadable(r *runs.Record, err error) error {
	if _, copyErr := b.readCopy(r); copyErr == nil || r.HasEnded() {
		return err
	}
	return newStranded(r, "its playbook does not load", exit.Diagnose(err))
}
