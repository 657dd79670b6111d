package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks/backup"
)

// backupsTimeout limits the reading of one place, which has a small file for each backup.
const backupsTimeout = 30 * time.Second

func Backups(ui *console.Console) *cobra.Command {
	var t site.Target // only inventory and cluster
	var many manyFlags
	textfile := ""
	cmd := &cobra.Command{
		Use:   "backups",
		Short: "list the backups of all clusters, newest first",
		Long: `Lists the backups in the places that the inventory names, newest first. Nothing is
changed. A backup is tried if an etcd has run with its data before it was stored.

Of several clusters it prints one table with the newest good backup of each, worst
first; --verbose also lists all backups.

Exit code: 0, or 7 if a place does not answer. The backups in the others are listed.
So are those of the other clusters if the file of one is wrong, which ends with 2.`,
		Example: `  etcdplay backups
  etcdplay backups --textfile /var/lib/node_exporter/textfile/etcd-backups.prom`,
		Args: console.Takes(0, 0, ""),
		RunE: func(*cobra.Command, []string) error { return listBackups(ui, t, many, textfile) },
	}
	flags := cmd.Flags()
	flags.StringVarP(&t.Inventory, "inventory", "i", "", "inventory `FILE` (default: $ETCDPLAY_INVENTORY, then inventory.hcl in this folder)")
	flags.StringVar(&t.Cluster, "cluster", "", "only the cluster of this `NAME`")
	many.addTo(cmd)
	flags.StringVar(&textfile, "textfile", "", "also write metrics to `FILE`.prom, for the textfile collector of Prometheus' node exporter")
	return cmd
}

// listBackups prints the backups. If it fails before it has read any place, an older file of metrics
// stays: the age of its newest backup goes on growing.
func listBackups(ui *console.Console, t site.Target, f manyFlags, textfile string) error {
	if err := checkTextfile(textfile); err != nil {
		return err
	}
	path, err := ui.Site.ChooseInventory(&t, "")
	if err != nil {
		return err
	}
	in := ui.CatchSignals()
	defer in.Stop()
	switch whole, err := site.OpenWholeInventory(path); {
	case err != nil && f.wantsTable():
		return err
	case f.wantsTable(), err == nil && t.Cluster == "" && len(whole.ListClusters()) > 1:
		many, err := f.choose(ui, whole, t.Cluster)
		if err != nil {
			return err
		}
		return listManyBackups(in.Ctx, many, textfile)
	}
	inv, _, err := site.ReadInventory(path, t.Cluster, map[string][]byte{})
	if err != nil {
		return err
	}
	cluster, err := inv.Choose(t.Cluster)
	if err != nil {
		return exit.Usagef("", "%s", exit.Sentence(err))
	}
	if len(cluster.Backups) == 0 {
		return refuseWithoutPlace(path)
	}
	places := readBackupPlaces(in.Ctx, ui, inv, cluster, ui.Site.NewScrubber())
	if in.Ctx.Err() != nil {
		return runs.ErrInterrupted
	}
	var all []backup.Backup
	var failed []error
	for _, p := range places {
		all = append(all, p.Backups...)
		if p.Err != nil {
			failed = append(failed, p.Err)
		}
	}
	slices.SortStableFunc(all, func(x, y backup.Backup) int { return y.Taken.Compare(x.Taken) })
	next := "No good backup was found. To make one: " + selectionOf(ui, inv, cluster.Name).Command("run", "backup")
	if newest := backup.NewestGood(slices.DeleteFunc(slices.Clone(all), func(b backup.Backup) bool { return b.SmallerThan != nil }), time.Now()); newest != nil {
		name := "latest"
		if newest.Trial == nil { // a restore takes it only by its name
			name = newest.Name
		}
		next = "To restore the newest: " + selectionOf(ui, inv, newest.Cluster).Command("run", "restore-v3", "--var", "snapshot="+name)
	}
	if len(all) > 0 {
		ui.Result(ui.Screen.Paint.Backups(all, time.Now())+"\n"+next+"\n", render.BackupRecords(all)...)
	} else if len(failed) == 0 {
		ui.Remark(next + "\n")
	}
	if textfile != "" {
		if err := render.WriteBackupMetrics(textfile, places, time.Now()); err != nil {
			failed = append(failed, fmt.Errorf("cannot write the metrics: %w", err))
		}
	}
	return errors.Join(failed...)
}

// refuseWithoutPlace returns the error for an inventory in which no chosen cluster has a place for backups.
func refuseWithoutPlace(path string) error {
	return exit.Usagef("Add one, for example:\n\n  backup \"offsite\" {\n    directory = \"/srv/etcd-backups\"\n  }\n\netcdplay explain backup lists its arguments.",
		"The inventory %s has no backup block.", path)
}

// readBackupPlaces reads the backups of a cluster in all its places at once.
func readBackupPlaces(ctx context.Context, ui *console.Console, inv *inventory.Inventory, c engine.Cluster, scrub *runs.Scrubber) []backup.Contents {
	ctx, cancel := context.WithTimeout(ctx, backupsTimeout)
	defer cancel()
	pool := ui.Site.NewPool(inv.Hosts(c), scrub)
	pool.KeysApart = true // a refused host key is the problem of one place
	defer pool.Close()
	return backup.ReadPlaces(ctx, runs.ReadOnlyLook(&engine.Program{Cluster: c, Hosts: inv.Hosts(c)}, runs.Env{Host: pool.Host, Dial: pool.Dial, Kept: &pool.Kept}))
}
