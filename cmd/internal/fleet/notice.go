package fleet

import (
	"context"
	"fmt"
	"strings"
)

// Notice says that a fleet run has ended, or waits for a person.
type Notice struct {
	Summary
	Problem string `json:"problem,omitempty"` // of the first clusters that have failed
}

// NewNotice returns the notice about a fleet run that does not run.
func (f *Fleet) NewNotice() Notice {
	const most = 5
	var lines []string
	if f.Why != "" {
		lines = append(lines, f.Why)
	}
	failed := 0
	for _, c := range f.Clusters {
		if c.State == Failed || c.State == Interrupted {
			if failed++; failed <= most {
				lines = append(lines, fmt.Sprintf("%s: %.300s", c.Name, c.Note))
			}
		}
	}
	if failed > most {
		lines = append(lines, fmt.Sprintf("and %d more", failed-most))
	}
	return Notice{Summary: f.Summarize(), Problem: strings.Join(lines, "\n")}
}

// NewNoticeJob returns the job that sends the notice. It needs Inputs.Shared.
func (f *Fleet) NewNoticeJob(in Inputs) Job {
	return Job{Spec: f.Spec, Cluster: ownLog, Files: in.Shared, Notice: new(f.NewNotice())}
}

// Notify does a job of NewNoticeJob. The error says why the notice was not delivered.
func (r *Runner) Notify(ctx context.Context, job Job) error {
	_, err := r.runAside(ctx, job)
	return err
}
