package clustercmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
)

// listManyBackups shows the newest good backup of each cluster in each place.
func listManyBackups(ctx context.Context, m *manyClusters, textfile string) error {
	byCluster := make([][]backup.Contents, len(m.names))
	failed := m.readEach(ctx, func(i int, inv *inventory.Inventory, c engine.Cluster) error {
		look, closeLook := openPlaces(m.ui, inv, c, m.scrub)
		defer closeLook()
		byCluster[i] = readBackupPlaces(ctx, look)
		return nil
	})
	if ctx.Err() != nil {
		return runs.ErrInterrupted
	}
	if !slices.ContainsFunc(byCluster, func(places []backup.Contents) bool { return len(places) > 0 }) {
		return cmp.Or(cmp.Or(failed...), refuseWithoutPlace(m.inventory.Path()))
	}
	var places []backup.Contents
	for i, own := range byCluster {
		if len(own) == 0 {
			own = []backup.Contents{{Cluster: m.names[i], Err: failed[i]}}
		}
		places = append(places, own...)
	}
	ui, now := m.ui, time.Now()
	var all []backup.Backup
	var unread error // the table has all such errors
	for _, p := range places {
		all, unread = append(all, p.Backups...), cmp.Or(unread, p.Err)
	}
	slices.SortStableFunc(all, func(x, y backup.Backup) int { return y.Taken.Compare(x.Taken) })
	if ui.JSON {
		ui.Result("", append(render.BackupRecords(all), render.RangeRecords(places, now)...)...)
	} else if ui.Screen.Paint.Verbose && len(all) > 0 {
		ui.Result(ui.Screen.Paint.Backups(all, now) + ui.Screen.Paint.Ranges(places, now) + "\n")
	}
	o := render.BackupsOverview(places, now, func(cluster string) string { return m.adviseFor(cluster, "backups") })
	ui.Result(ui.Screen.Paint.Overview(o), o.Records()...)
	if textfile != "" {
		if err := render.WriteBackupMetrics(textfile, places, now); err != nil {
			return fmt.Errorf("cannot write the metrics: %w", err)
		}
	}
	return cmp.Or(m.writePage(o), cmp.Or(failed...), unread)
}
