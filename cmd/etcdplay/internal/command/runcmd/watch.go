package runcmd

import (
	"context"
	"fmt"
	"os/signal"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// watchEvery is how often watch reads the journal. It does so without disturbing the run.
const watchEvery = 200 * time.Millisecond

func watchCommand(ui *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "watch [RUN]",
		Short: "follow a run from another terminal",
		Long: `Shows live what a run has done, what it is doing and what is left. It reads the
run journal: no host is contacted, and the run is not disturbed. Without RUN it
follows the run that is in progress, or waits for the next one. It exits when
the run ends, with the exit code of the run.`,
		Args:              console.Takes(0, 1, "one run"),
		ValidArgsFunction: ui.CompleteRuns,
		RunE: func(_ *cobra.Command, args []string) error {
			defer ui.Idle()()
			ctx, cancel := signal.NotifyContext(context.Background(), console.ListEndingSignals()...)
			defer cancel()
			r, err := runToWatch(ctx, ui, args)
			if err != nil {
				return err
			}
			return watchRun(ctx, ui, r)
		},
	}
}

// runToWatch returns the run that args name, or else one that is going on, for which it waits.
func runToWatch(ctx context.Context, ui *console.Console, args []string) (*runs.Record, error) {
	if len(args) > 0 {
		r, err := ui.Site.OpenRun(args...)
		if err == nil && r.State == runs.RunNotBegun {
			err = exit.Usagef("", "Run %s was never started: etcdplay exited before the first task.", r.Identity.ID)
		}
		return r, err
	}
	state, err := ui.Site.StateDir()
	if err != nil {
		return nil, err
	}
	for told := false; ; told = true {
		going, err := runs.FindGoing(state)
		switch {
		case err != nil:
			return nil, err
		case len(going) > 1:
			ui.Notice("watch", "", "These runs are in progress too: "+strings.Join(going[1:], ", ")+". etcdplay watch RUN follows one of them.")
			fallthrough
		case len(going) == 1:
			return runs.OpenRun(state, going[0])
		case !told:
			ui.Notice("watch", "", "No run is in progress. Waiting for the next one.")
		}
		if !engine.Sleep(ctx, 2*watchEvery) {
			return nil, runs.ErrInterrupted
		}
	}
}

// watchRun shows a run until it ends.
func watchRun(ctx context.Context, ui *console.Console, r *runs.Record) error {
	w := &watched{plan: &runs.Plan{Program: &engine.Program{}, Identity: r.Identity}}
	if err := w.readPlan(r); err != nil {
		ui.Notice("watch", "", "The plan of the run cannot be read, so what is left is not known: "+err.Error())
	}
	w.Follower = runs.Follow(r, w.plan.Entries)
	reporter, show := ui.NewReporter(w.plan, nil)
	reporter.Below = w.describeRest
	ui.Result("", append([]render.Record{console.VersionRecord()}, render.PlanRecords(w.plan, time.Now())...)...)
	for {
		evs, err := w.Next()
		for _, ev := range evs {
			show(ev)
		}
		code, ended := w.Ended()
		if err == nil && !ended {
			reporter.Tick(time.Now())
			if engine.Sleep(ctx, watchEvery) {
				continue
			}
			err = runs.ErrInterrupted
			ui.Notice("watch", "", "The run itself continues.")
		}
		ui.Screen.Show()
		if err != nil {
			return err
		}
		return exit.With(code)
	}
}

// watched is a run that is being watched, with what was planned.
type watched struct {
	*runs.Follower
	plan     *runs.Plan // without entries if the run has no saved plan
	expected []*planfile.Expected
}

// readPlan reads the plan that the run's folder keeps, if it has one.
func (w *watched) readPlan(r *runs.Record) error {
	f, err := planfile.OfRun(r)
	if f == nil || err != nil {
		return err
	}
	plan, err := f.Plan.Restore()
	if err != nil {
		return err
	}
	w.plan = plan
	for _, s := range f.Plan.Steps {
		w.expected = append(w.expected, s.Expected)
	}
	return nil
}

// mostNext is how many of the next tasks the live view names.
const mostNext = 2

// describeRest returns the lines below the running task: what comes next, what is left, the quorum,
// and the question that waits for an answer.
func (w *watched) describeRest(at time.Time) []string {
	var lines []string
	add := func(label, text string) { lines = append(lines, fmt.Sprintf("  %-8s %s", label, text)) }
	question, asked := w.Waiting()
	var next []string
	now := ""
	for i := range w.plan.Entries {
		e, x := &w.plan.Entries[i], w.expected[i]
		switch {
		case x == nil, e.Place == engine.InRescue, w.Done(e.Address):
		case w.Begun(e.Address):
			now = "Takes"
			add(now, render.About(x))
		case now == "" && question == nil: // a task that changes nothing has no line before its end
			now = "Now"
			add(now, fmt.Sprintf("%s%s, for %s", e.Name, prose.OnHost(e.Host), render.WholeSeconds(at.Sub(w.Last()))))
		case len(next) < mostNext && e.Needed:
			next = append(next, e.Name+", "+render.About(x))
		}
	}
	if len(next) > 0 {
		add("Next", strings.Join(next, "; "))
	}
	if len(w.expected) > 0 {
		add("Left", render.Forecast(planfile.SumUp(w.plan, w.expected, func(e *runs.Entry) bool { return w.Done(e.Address) })))
	}
	if b := w.Budget(); b.Known {
		add("Quorum", render.Quorum(nil, &b))
	}
	if question != nil {
		lines = append(lines, "", fmt.Sprintf("  The run has been waiting for an answer for %s, in its own terminal:", render.WholeSeconds(at.Sub(asked))), "  "+question.Text)
	}
	return lines
}
