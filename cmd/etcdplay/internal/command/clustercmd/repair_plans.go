package clustercmd

import (
	"context"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/hosts"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks/check"
	"github.com/etcdplay/etcdplay/tasks/export/etcd"
)

// repairRefused is the code of a finding, and the type of a notice of init.
const repairRefused = "repair-refused"

// The types of the notices of init about the other jobs.
const (
	jobRefused   = "job-refused"
	jobsPossible = "jobs-possible"
)

// draftFile is the name of an inventory that is not on disk.
const draftFile = "inventory.hcl"

// targetOfDraft returns the cluster of the inventory that init would write. It closes the pool when it is closed.
func targetOfDraft(ctx context.Context, ui *console.Console, pool *hosts.Pool, d inventory.Draft) (*checkTarget, error) {
	src, err := d.Write()
	if err != nil {
		pool.Close()
		return nil, err
	}
	inv, _ := inventory.Load(draftFile, src) // Write has loaded it
	inv = inv.Complete(d.Name, d.Found)
	c := inv.Clusters[0]
	pool.SetCluster(c, inv.Hosts(c))
	t := newCheckTarget(ctx, ui, pool, inv, c)
	t.inventory, t.draft = draftFile, site.ReaderOf(map[string][]byte{draftFile: src})
	return t, nil
}

// isWhole reports whether all members serve. Otherwise a plan would be refused for what is wrong now.
func (t *checkTarget) isWhole(c world.Cluster) bool {
	b := c.Budget()
	return b.Known && b.Learners == 0 && b.Healthy == b.Voters && b.Voters == len(t.hosts)
}

// planRepairs returns the reasons for which a replacement or a restore would be refused.
func (t *checkTarget) planRepairs(ctx context.Context, ui *console.Console) (refusals []operation.Refusal) {
	s, c := ui.Site, t.look.Cluster
	s.Sent = t.draft
	ui.ShowPlanning("planning a replacement of each member, and a restore", func(progress func(runs.Event)) {
		refusals = operation.PlanRepairs(ctx, s, site.Target{Inventory: t.inventory, Cluster: c.Name}, t.pool, c.Members, progress)
	})
	return refusals
}

func (t *checkTarget) planUpkeep(ctx context.Context, ui *console.Console, version string) (plans []operation.JobPlan) {
	s := ui.Site
	s.Sent = t.draft
	ui.ShowPlanning("planning a restart, a change of settings, and an upgrade", func(progress func(runs.Event)) {
		plans = operation.PlanUpkeep(ctx, s, site.Target{Inventory: t.inventory, Cluster: t.look.Cluster.Name}, t.pool, version, progress)
	})
	return plans
}

// describeRefusals returns a note for each reason.
func describeRefusals(all []operation.Refusal) (notes []check.Finding) {
	for _, r := range all {
		about, jobs := strings.Join(r.Hosts, ", "), []string{}
		if len(r.Hosts) > 0 {
			jobs = append(jobs, "a replacement of "+strings.Join(r.Hosts, " or "))
		}
		if r.Restore {
			about, jobs = "cluster", append(jobs, "a restore")
		}
		cause := strings.Join(jobs, ", and ") + " would be refused."
		if r.Unknown {
			cause = "it is not known whether " + cause
		}
		notes = append(notes, check.Finding{Code: repairRefused, Level: check.Note, About: about, Cause: engine.Capitalize(cause), Cure: r.Why})
	}
	return notes
}

// addRepairPlans puts the results of the plans in the place of what the check could tell without them.
func (t *checkTarget) addRepairPlans(ctx context.Context, ui *console.Console, r *check.Report) {
	isUnread := func(h *check.HostFacts) bool { return h.Why != "" }
	if !t.isWhole(r.Cluster) || r.Level == check.Critical || slices.ContainsFunc(r.Hosts, isUnread) {
		return
	}
	if notes := describeRefusals(t.planRepairs(ctx, ui)); len(notes) > 0 {
		others := slices.DeleteFunc(r.Findings, func(f check.Finding) bool { return f.Code == repairRefused && f.Level == check.Note })
		r.Findings, r.Level = append(others, notes...), max(r.Level, check.Note)
	}
}

// printJobPlans ends init. It prints nothing if no job would be refused.
func (t *checkTarget) printJobPlans(ctx context.Context, ui *console.Console, allRead bool) {
	limited, cancel := context.WithTimeout(ctx, initTimeout)
	defer cancel()
	var c world.Cluster
	if allRead {
		c = etcd.Survey(limited, t.look, t.endpoints)
	}
	if !allRead || !t.isWhole(c) {
		ui.Notice("repair-unplanned", "", "Repairs were not planned, since not all members and hosts answer. "+
			"When they do, "+advice.Inline("check", "--verbose")+" says whether a repair would be refused.")
		return
	}
	repairs := t.planRepairs(ctx, ui)
	upkeep := t.planUpkeep(ctx, ui, c.Members[0].Version)
	refused := lists.Filter(upkeep, func(p operation.JobPlan) bool { return p.Why != "" })
	if ctx.Err() != nil || len(repairs)+len(refused) == 0 {
		return
	}
	for _, note := range describeRefusals(repairs) {
		ui.Notice(repairRefused, "", note.Cause+" "+note.Cure)
	}
	for _, text := range describeRefusedJobs(refused) {
		ui.Notice(jobRefused, "", text)
	}
	ui.Notice(jobsPossible, "", "These jobs are possible: "+strings.Join(listPossibleJobs(t.look.Cluster.Members, repairs, upkeep), ", ")+".")
}

// describeRefusedJobs returns sentences for each reason.
func describeRefusedJobs(refused []operation.JobPlan) (texts []string) {
	for _, p := range refused {
		alike := lists.Filter(refused, func(other operation.JobPlan) bool { return other.Why == p.Why })
		cause := strings.Join(lists.Map(alike, func(p operation.JobPlan) string { return p.Job }), ", and ") + " would be refused."
		if p.Unknown {
			cause = "it is not known whether " + cause
		}
		texts = lists.AppendNew(texts, engine.Capitalize(cause)+" "+p.Why)
	}
	return texts
}

// listPossibleJobs returns the jobs whose plans have no objection. Checks and backups need only members that serve.
func listPossibleJobs(members []string, repairs []operation.Refusal, upkeep []operation.JobPlan) []string {
	jobs := []string{"a check", "a backup"}
	for _, p := range upkeep {
		if p.Why == "" {
			jobs = append(jobs, p.Job)
		}
	}
	replaceable := lists.Without(members, lists.FlatMap(repairs, func(r operation.Refusal) []string { return r.Hosts })...)
	if len(members) > 2 && len(replaceable) > 0 { // else the loss of one needs a restore
		jobs = append(jobs, "a replacement of "+strings.Join(replaceable, " or "))
	}
	if !slices.ContainsFunc(repairs, func(r operation.Refusal) bool { return r.Restore }) {
		jobs = append(jobs, "a restore")
	}
	return jobs
}
