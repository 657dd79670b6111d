package clustercmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
)

// verifiedCluster is the result of --verify for one cluster.
type verifiedCluster struct {
	places []backup.Verification
	next   string // lines of advice; "" if there are none
}

func verifyCluster(ctx context.Context, look engine.Look, cluster advice.Selection) verifiedCluster {
	found := verifiedCluster{places: backup.Verify(ctx, look)}
	hasBackup := slices.ContainsFunc(found.places, func(v backup.Verification) bool { return len(v.Backups) > 0 })
	for _, v := range found.places {
		if !hasBackup {
			found.next += describeOtherClusters(ctx, look, v.Contents)
		}
	}
	if slices.ContainsFunc(found.places, backup.Verification.IsDamaged) {
		found.next += "Check the storage. To take a new backup: " + cluster.Command("run", "backup") + "\n"
	}
	return found
}

func verifyManyClusters(ctx context.Context, m *manyClusters) error {
	all := make([]verifiedCluster, len(m.names))
	failed := m.readEach(ctx, func(i int, inv *inventory.Inventory, c engine.Cluster) error {
		look, closeLook := openPlaces(m.ui, inv, c, m.scrub)
		defer closeLook()
		all[i] = verifyCluster(ctx, look, m.selectCluster(c.Name))
		return nil
	})
	if ctx.Err() != nil {
		return runs.ErrInterrupted
	}
	if !slices.ContainsFunc(all, func(c verifiedCluster) bool { return len(c.places) > 0 }) {
		return cmp.Or(cmp.Or(failed...), refuseWithoutPlace(m.inventory.Path()))
	}
	for i, name := range m.names {
		switch {
		case failed[i] != nil:
			m.ui.Remark(fmt.Sprintf("Cluster %s was not verified: %v\n", name, failed[i]))
		case len(all[i].places) == 0:
			m.ui.Remark(fmt.Sprintf("Cluster %s was not verified, because it has no backup block.\n", name))
		}
	}
	verdict := showVerified(ctx, m.ui, all...)
	return cmp.Or(cmp.Or(failed...), verdict)
}

// showVerified prints the results. It returns nil only if every file was read and is intact.
func showVerified(ctx context.Context, ui *console.Console, all ...verifiedCluster) error {
	if ctx.Err() != nil {
		return runs.ErrInterrupted
	}
	var damaged, unread error
	separator := ""
	for _, c := range all {
		for _, v := range c.places {
			text, records := ui.Screen.Paint.Verification(v)
			ui.Result(separator+text, records...)
			separator = "\n"
			unread = cmp.Or(unread, v.Err)
			if v.IsDamaged() {
				damaged = exit.With(runs.ExitFailed)
			}
		}
		if c.next != "" {
			ui.Result("\n" + c.next)
		}
	}
	return cmp.Or(damaged, unread)
}
