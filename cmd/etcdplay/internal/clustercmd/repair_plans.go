package clustercmd

import (
	"context"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/hosts"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks/check"
	"github.com/etcdplay/etcdplay/tasks/etcd"
)

// repairRefused is the code of a finding, and the type of a notice of init.
const repairRefused = "repair-refused"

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
	pool.SetHosts(inv.Hosts(c))
	t := newCheckTarget(ctx, ui, pool, inv, c)
	t.inventory, t.draft = draftFile, site.ReaderOf(map[string][]byte{draftFile: src})
	return t, nil
}

// isWhole reports whether all members serve. Otherwise a plan would be refused for what is wrong now.
func (t *checkTarget) isWhole(c world.Cluster) bool {
	b := c.Budget()
	return b.Known && b.Learners == 0 && b.Healthy == b.Voters && b.Voters == len(t.hosts)
}

// planRepairs returns a note for each reason for which a replacement or a restore would be refused.
func (t *checkTarget) planRepairs(ctx context.Context, ui *console.Console) (notes []check.Finding) {
	ui.Screen.Show("  planning a replacement of each member, and a restore")
	defer ui.Screen.Show()
	s, c := ui.Site, t.look.Cluster
	s.Sent = t.draft
	for _, r := range operation.PlanRepairs(ctx, s, site.Target{Inventory: t.inventory, Cluster: c.Name}, t.pool, c.Members) {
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
	isUnread := func(h check.HostFacts) bool { return h.Why != "" }
	if t.inventory == "" || !t.isWhole(r.Cluster) || r.Level == check.Critical || slices.ContainsFunc(r.Hosts, isUnread) {
		return
	}
	if notes := t.planRepairs(ctx, ui); len(notes) > 0 {
		others := slices.DeleteFunc(r.Findings, func(f check.Finding) bool { return f.Code == repairRefused })
		r.Findings, r.Level = append(others, notes...), max(r.Level, check.Note)
	}
}

// printRepairPlans ends init. It prints nothing if no repair would be refused.
func (t *checkTarget) printRepairPlans(ctx context.Context, ui *console.Console, allRead bool) {
	limited, cancel := context.WithTimeout(ctx, initTimeout)
	defer cancel()
	if !allRead || !t.isWhole(etcd.Survey(limited, t.look, t.endpoints)) {
		ui.Notice("repair-unplanned", "", "Repairs were not planned, since not all members and hosts answer. "+
			"When they do, "+advice.Inline("check", "--verbose")+" says whether a repair would be refused.")
		return
	}
	for _, note := range t.planRepairs(ctx, ui) {
		if ctx.Err() == nil {
			ui.Notice(repairRefused, "", note.Cause+" "+note.Cure)
		}
	}
}
