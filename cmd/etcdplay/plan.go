package main

import (
	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/render"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// planWithProgress makes a plan. Meanwhile the live line shows doing, or the check that
// takes long.
func (a *app) planWithProgress(doing string, env runs.Env, plan func(runs.Env) (*runs.Plan, error)) (*runs.Plan, error) {
	looks := &render.Looks{Screen: a.screen, Doing: doing}
	if !a.json {
		env.Looking = looks.Event
	}
	done, ticking := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ticking)
		a.redrawUntil(looks.Tick, done)
	}()
	looks.Tick(a.now())
	p, err := plan(env)
	close(done)
	<-ticking
	a.screen.Show()
	return p, err
}

// dryRunTitle is in the title of a plan that will not be run.
const dryRunTitle = "DRY RUN: nothing is changed"

func (a *app) planCommand() *cobra.Command {
	var t target
	m := mode{dry: true}
	cmd := &cobra.Command{
		Use:   "plan PLAYBOOK|PLAN",
		Short: "show what a run would do, without changing anything",
		Long: `Show what a run would do, without changing anything.

With --out, the plan is saved in a file: etcdplay run FILE does what is in it, or
nothing. Given such a file, plan says whether it still holds.

With --detailed-exitcode, every playbook is a check whether the cluster is as it
should be.`,
		Args:              takes(1, 1, "one playbook or plan"),
		ValidArgsFunction: completePlaybooks,
		RunE: func(_ *cobra.Command, args []string) error {
			return a.runPlaybook(args[0], t, &questions{app: a}, m)
		},
	}
	a.addTargetFlags(cmd, &t)
	cmd.Flags().StringVarP(&m.out, "out", "o", "", "save the plan in `FILE`, to be approved and run later")
	addPageFlag(cmd, &m.html)
	cmd.Flags().BoolVar(&m.tellsChanges, "detailed-exitcode", false, "end with exit code 8 if a run would change something")
	return cmd
}

func (a *app) printPlan(plan *runs.Plan, title string, op *operation) {
	if op.scrub != nil { // else the plan is a saved one
		op.scrub.AddPlan(plan)
	}
	a.printFindings(plan.Notes, op.sources)
	if a.json {
		for _, r := range render.PlanRecords(plan, a.now().UTC()) {
			a.screen.Print(r.Line())
		}
	} else {
		outlook := op.outlook
		if op.expect != nil && len(plan.Failed) == 0 {
			outlook = planfile.NewOutlook(plan, op.expect)
		}
		a.screen.Print(a.screen.Paint.Plan(plan, title, outlook))
	}
	if len(plan.Failed) > 0 {
		op.notices.noteRefusal(plan.Failed)
		if !a.json {
			a.screen.Tell("\n")
		}
		a.printFindings(plan.Failed, op.sources)
	}
}
