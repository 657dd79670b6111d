package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
)

// extractFiles writes the files of Kubernetes in a backup to a new folder. Without a name, it takes the
// newest backup that has any.
func extractFiles(ui *console.Console, t site.Target, name, dir string) error {
	if _, err := os.Lstat(dir); err == nil {
		return exit.Usagef("", "%s already exists. Pass a new directory to --extract; it is created so that only you can read it.", dir)
	}
	if info, err := os.Stat(filepath.Dir(filepath.Clean(dir))); err != nil || !info.IsDir() {
		return exit.Usagef("", "%s cannot be created, because its parent directory does not exist. Pass another path to --extract.", dir)
	}
	path, err := ui.Site.ChooseInventory(&t, "")
	if err != nil {
		return err
	}
	inv, cluster, err := readClusterWithPlaces(path, t.Cluster)
	if err != nil {
		return err
	}
	in := ui.CatchSignals()
	defer in.Stop()
	look, closeLook := openPlaces(ui, inv, cluster, ui.Site.NewScrubber())
	defer closeLook()
	listing, cancel := context.WithTimeout(in.Ctx, backupsTimeout)
	defer cancel()
	all, unread := backup.List(listing, look, cluster.Backups, cluster.Name)
	if in.Ctx.Err() != nil {
		return runs.ErrInterrupted
	}
	all = slices.DeleteFunc(all, func(b backup.Backup) bool {
		return b.State != backup.Complete || !b.HasFiles() || name != "" && b.Name != name
	})
	if newest := backup.NewestGood(all, time.Now()); name == "" && newest != nil {
		name = newest.Name
	}
	if len(all) == 0 || name == "" {
		return errors.Join(fmt.Errorf("there is no good backup %swith Kubernetes files. %s shows which backups have them; "+
			"to include them, set kubernetes_files = true in the inventory's backup block", strings.TrimLeft(name+" ", " "), advice.Inline("backups")), unread)
	}
	var failed []error
	for _, b := range all {
		if b.Name != name {
			continue
		}
		place := cluster.Backups[slices.IndexFunc(cluster.Backups, func(p engine.BackupPlace) bool { return p.Name == b.Place })]
		if err := backup.ExtractFiles(in.Ctx, look, place, b, dir); err != nil {
			failed = append(failed, fmt.Errorf("backup %s in %s cannot be used: %w", b.Name, b.Place, err))
			continue
		}
		if unread != nil {
			ui.Remark(fmt.Sprintf("Not searched: %v.\n", unread))
		}
		ui.Result(describeFiles(b, dir), render.BackupRecords([]backup.Backup{b})...)
		return nil
	}
	return errors.Join(append(failed, unread)...)
}

// describeFiles says what was extracted to dir.
func describeFiles(b backup.Backup, dir string) string {
	var text strings.Builder
	fmt.Fprintf(&text, "Extracted from backup %s in %s, of cluster ID %s:\n", b.Name, b.Place, b.ClusterID)
	for _, host := range slices.Sorted(maps.Keys(b.Files.Hosts)) {
		for _, p := range b.Files.Hosts[host] {
			fmt.Fprintf(&text, "  %s\n", filepath.Join(dir, host, p))
		}
	}
	for _, why := range b.Files.Missing {
		fmt.Fprintf(&text, "The backup has no files from %s.\n", why)
	}
	fmt.Fprintf(&text, "These are the private keys of the cluster. Remove %s when they are back on the hosts.\n", dir)
	return text.String()
}
