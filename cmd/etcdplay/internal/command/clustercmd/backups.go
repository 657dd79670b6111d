package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
)

// backupsTimeout limits the reading of one place, which has a small file for each backup.
const backupsTimeout = 30 * time.Second

func Backups(ui *console.Console) *cobra.Command {
	var t site.Target // only inventory and cluster
	var many manyFlags
	var textfile, extract, name string
	var verify bool
	cmd := &cobra.Command{
		Use:   "backups",
		Short: "list the backups of all clusters, newest first",
		Long: `Lists the backups in the inventory's backup destinations, newest first. Nothing is
changed. A backup is "verified" if it passed a test restore before it was stored.
With a continuous backup, it also lists the ranges of time that can be restored.

With several clusters, it prints one table with the newest good backup of each
cluster, worst first; --verbose also lists all backups.

--verify downloads all backups and segments, checks their checksums and that no
segment is missing, and lists what can still be restored. It needs no private key.

--extract writes the Kubernetes files of a backup to a new directory, as
DIR/HOST/etc/kubernetes/pki and so on. It needs the key in identity_files, but no
running member.

Exit code: 0 on success, 7 if a destination does not answer, 2 if the file of a
cluster is invalid. The other destinations and clusters are still listed. With
--verify, 1 if a file is damaged, missing or unreadable.`,
		Example: `  etcdplay backups
  etcdplay backups --verify
  etcdplay backups --textfile /var/lib/node_exporter/textfile/etcd-backups.prom
  etcdplay backups --extract files`,
		Args: console.Takes(0, 0, ""),
		RunE: func(*cobra.Command, []string) error {
			switch {
			case verify && cmp.Or(extract, name, textfile, many.html) != "":
				return exit.Usagef("", "--verify cannot be used with --extract, --name, --textfile or --html. Run a separate command for those.")
			case extract != "" && (textfile != "" || many.wantsTable()):
				return exit.Usagef("", "--extract is for one backup of one cluster. Use only --inventory, --cluster and --name with it.")
			case extract != "":
				return extractFiles(ui, t, name, extract)
			case name != "":
				return exit.Usagef("", "--name chooses the backup for --extract. Add --extract DIR.")
			}
			return listBackups(ui, t, many, textfile, verify)
		},
	}
	flags := cmd.Flags()
	flags.StringVarP(&t.Inventory, "inventory", "i", "", "inventory `FILE` (default: $ETCDPLAY_INVENTORY, then inventory.hcl in this directory)")
	flags.StringVar(&t.Cluster, "cluster", "", "only the cluster of this `NAME`")
	many.addTo(cmd)
	flags.BoolVar(&verify, "verify", false, "read all backups and segments, and check their checksums")
	flags.StringVar(&textfile, "textfile", "", "also write metrics to `FILE`.prom, for the textfile collector of Prometheus' node exporter")
	flags.StringVar(&extract, "extract", "", "write the Kubernetes files of a backup to the new directory `DIR`")
	flags.StringVar(&name, "name", "", "with --extract, the `NAME` of the backup (default: the newest that has files)")
	return cmd
}

// listBackups prints the backups. If it fails before it has read any place, an older file of metrics
// stays: the age of its newest backup goes on growing.
func listBackups(ui *console.Console, t site.Target, f manyFlags, textfile string, verify bool) error {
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
		if verify {
			return verifyManyClusters(in.Ctx, many)
		}
		return listManyBackups(in.Ctx, many, textfile)
	}
	inv, cluster, err := readClusterWithPlaces(path, t.Cluster)
	if err != nil {
		return err
	}
	look, closeLook := openPlaces(ui, inv, cluster, ui.Site.NewScrubber())
	defer closeLook()
	if verify {
		return showVerified(in.Ctx, ui, verifyCluster(in.Ctx, look, selectionOf(ui, inv, cluster.Name)))
	}
	places := readBackupPlaces(in.Ctx, look)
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
	next := "No good backup was found. To take a backup: " + selectionOf(ui, inv, cluster.Name).Command("run", "backup")
	if newest := backup.NewestGood(slices.DeleteFunc(slices.Clone(all), func(b backup.Backup) bool { return b.SizeWarning() != "" || b.IsOfOddMember() }), time.Now()); newest != nil {
		name := "latest"
		if newest.Trial == nil { // a restore takes it only by its name
			name = newest.Name
		}
		next = "To list the keys of the newest backup: " + selectionOf(ui, inv, newest.Cluster).Command("keys", "ls", "--from", name)
		next += "\nTo restore deleted keys into the live cluster: " + selectionOf(ui, inv, newest.Cluster).Command("run", "restore-keys", "--var", "prefix=PREFIX", "--var", "from="+name)
		next += "\nTo replace all data with the newest backup: " + selectionOf(ui, inv, newest.Cluster).Command("run", "restore-v3", "--var", "snapshot="+name)
		if clause, command := backup.NewAccount(places, time.Now()).DescribeGain(*newest); clause != "" {
			next += "\n" + engine.Capitalize(clause) + ": " + selectionOf(ui, inv, newest.Cluster).Command(command...)
		}
		if slices.ContainsFunc(all, func(b backup.Backup) bool { return b.Name == newest.Name && b.HasFiles() }) {
			next += "\nTo extract its Kubernetes files: " + selectionOf(ui, inv, newest.Cluster).Command("backups", "--extract", "files", "--name", newest.Name)
		} else if newest.Kubernetes {
			next += "\nA rebuild of lost nodes also needs " + backup.RebuildNeeds + ". This backup does not contain them. " +
				"To include them, set kubernetes_files = true in an encrypted backup block."
		}
	}
	if slices.ContainsFunc(places, func(p backup.Contents) bool { return backup.NewestRestorable(p.Ranges, "") != nil }) {
		next += "\nTo replace all data with that of a recorded moment: " + selectionOf(ui, inv, cluster.Name).Command("run", "restore-v3", "--var", "at=TIME")
	}
	now := time.Now()
	if ranges := ui.Screen.Paint.Ranges(places, now); len(all) > 0 || ranges != "" {
		ui.Result(ui.Screen.Paint.Backups(all, now)+ranges+"\n"+next+"\n", append(render.BackupRecords(all), render.RangeRecords(places, now)...)...)
	} else if len(failed) == 0 {
		ui.Remark(next + "\n")
	}
	if len(all) == 0 {
		for _, p := range places {
			if others := describeOtherClusters(in.Ctx, look, p); others != "" {
				ui.Remark(others)
			}
		}
	}
	if textfile != "" {
		if err := render.WriteBackupMetrics(textfile, places, time.Now()); err != nil {
			failed = append(failed, fmt.Errorf("cannot write the metrics: %w", err))
		}
	}
	return errors.Join(failed...)
}

// readClusterWithPlaces reads a cluster of the inventory, and refuses one without a place for backups.
func readClusterWithPlaces(path, name string) (*inventory.Inventory, engine.Cluster, error) {
	inv, _, err := site.ReadInventory(path, name, map[string][]byte{})
	if err != nil {
		return nil, engine.Cluster{}, err
	}
	cluster, err := inv.Choose(name)
	if err != nil {
		return nil, cluster, exit.Usagef("", "%s", exit.Sentence(err))
	}
	if len(cluster.Backups) == 0 {
		return nil, cluster, refuseWithoutPlace(path)
	}
	return inv, cluster, nil
}

// refuseWithoutPlace returns the error for an inventory in which no chosen cluster has a place for backups.
func refuseWithoutPlace(path string) error {
	return exit.Usagef("Add one, for example:\n\n  backup \"offsite\" {\n    directory = \"/srv/etcd-backups\"\n  }\n\netcdplay explain backup lists its arguments.",
		"The inventory %s has no backup block.", path)
}

// readBackupPlaces reads the backups of a cluster in all its places at once.
func readBackupPlaces(ctx context.Context, look engine.Look) []backup.Contents {
	ctx, cancel := context.WithTimeout(ctx, backupsTimeout)
	defer cancel()
	return backup.ReadPlaces(ctx, look)
}

// describeOtherClusters returns a line that names the other clusters with backups in a place; "" if there are none.
// Whoever writes a lost inventory anew has to guess the name.
func describeOtherClusters(ctx context.Context, look engine.Look, p backup.Contents) string {
	if p.Err != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, backupsTimeout)
	defer cancel()
	all, _ := backup.List(ctx, look, []engine.BackupPlace{p.Place}, "") // a user may be allowed to read only its own cluster
	names := lists.Union(lists.Map(all, func(b backup.Backup) string { return b.Cluster }))
	if len(names) == 0 || slices.Contains(names, p.Cluster) {
		return ""
	}
	return fmt.Sprintf("Destination %s has no backups of cluster %s, only of %s. Backups are looked up by the name of the inventory's cluster block.\n",
		p.Place.Name, p.Cluster, prose.List(names))
}

// openPlaces returns what reads the places of a cluster, and the function that closes its connections.
func openPlaces(ui *console.Console, inv *inventory.Inventory, c engine.Cluster, scrub *runs.Scrubber) (engine.Look, func()) {
	state, _ := ui.Site.StateDir() // without one, no segments wait
	pool := ui.Site.NewPool(c, inv.Hosts(c), scrub)
	pool.KeysApart = true // a refused host key is the problem of one place
	env := runs.Env{Host: pool.Host, StateDir: state, Dial: pool.Dial, Kept: &pool.Kept}
	return ui.WithProgress(runs.ReadOnlyLook(&engine.Program{Cluster: c, Hosts: inv.Hosts(c)}, env)), pool.Close
}
