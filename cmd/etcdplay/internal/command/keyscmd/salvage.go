package keyscmd

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
	"github.com/etcdplay/etcdplay/tasks/export/salvage"
)

// Salvage returns the command that makes a snapshot from a damaged data directory.
func Salvage(ui *console.Console) *cobra.Command {
	c := &command{ui: ui}
	var o salvage.Options
	cmd := &cobra.Command{
		Use:   "salvage DIR|HOST:DIR -o SNAPSHOT",
		Short: "make a snapshot from a damaged data directory",
		Long: `Makes an ordinary snapshot from a data directory with which etcd does not start,
or starts with keys missing. The directory is never changed. Stop its etcd first.

Old keys come from a backup, or from the readable pages of the database. A private
etcd then replays the WAL. A directory on this machine needs no inventory.

The report says whether the result is complete up to some revision, or partial.
It is also stored as SNAPSHOT.salvage.json. A partial result has exit code 10.`,
		Example: `  etcdplay salvage /var/lib/etcd -o salvaged.db
  etcdplay salvage etcd-1:/var/lib/etcd -o salvaged.db
  etcdplay salvage ./copy --base last-night.db -o salvaged.db`,
		Args: console.Takes(1, 1, "a data directory"),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := completeOptions(&o, args[0]); err != nil {
				return err
			}
			return c.runSalvage(o)
		},
	}
	flags := cmd.Flags()
	flags.StringVarP(&o.To, "out", "o", "", "the `FILE` to write the snapshot to; it must not exist")
	flags.StringVar(&o.WALDir, "wal-dir", "", "the `DIR` of the WAL, if etcd ran with --wal-dir (default: as in the host's settings, then member/wal)")
	flags.StringVar(&o.Base, "base", "", "a snapshot or `BACKUP` to replay the WAL on (default: the newest backup that fits)")
	flags.StringVar(&o.Etcd, "etcd", "", "the etcd `BINARY` that replays (default: the one in $PATH if it has the data's version, then the built-in one)")
	flags.BoolVar(&o.KeepLater, "keep-later-writes", false, "add the writes that have survived after the last proven state; the result is then partial")
	flags.StringVarP(&c.target.Inventory, "inventory", "i", "", "inventory `FILE` (default: $ETCDPLAY_INVENTORY, then inventory.hcl in this directory)")
	flags.StringVar(&c.target.Cluster, "cluster", "", "`NAME` of the cluster, if the inventory has several")
	return cmd
}

// completeOptions adds the source, and makes the paths of this machine absolute.
func completeOptions(o *salvage.Options, source string) (err error) {
	switch {
	case o.To == "":
		return exit.Usagef("Add -o salvaged.db.", "The file for the snapshot is missing.")
	case source == "":
		return exit.Usagef("Pass a path such as /var/lib/etcd.", "The name of the data directory is empty.")
	case strings.HasPrefix(o.Base, "at:"):
		return exit.Usagef("Pass a snapshot, or the name of a backup.", "A moment of a continuous backup cannot be the base, since its raft index is not known.")
	}
	local := []*string{&o.To, &o.Etcd}
	host, dir, hasColon := strings.Cut(source, ":")
	if hasColon && host != "" && !strings.Contains(host, "/") {
		if !path.IsAbs(dir) || (o.WALDir != "" && !path.IsAbs(o.WALDir)) {
			return exit.Usagef("Write HOST:/PATH. For a directory on this machine with a colon in its name, begin with ./", "A path on host %s has to be absolute.", host)
		}
		o.Host, o.Dir = host, path.Clean(dir)
	} else {
		o.Dir = source
		local = append(local, &o.Dir, &o.WALDir)
	}
	if !backup.IsChoice(o.Base) {
		local = append(local, &o.Base)
	}
	for _, p := range local {
		if *p != "" && err == nil {
			*p, err = filepath.Abs(*p)
		}
	}
	return err
}

func (c *command) runSalvage(o salvage.Options) error {
	in := c.ui.CatchSignals()
	defer in.Stop()
	look, closeLook, err := c.connectForSalvage(in.Ctx, o)
	if err != nil {
		return err
	}
	defer closeLook()
	r, err := salvage.Run(in.Ctx, c.ui.WithProgress(look), o)
	switch {
	case err != nil && in.Ctx.Err() != nil:
		return runs.ErrInterrupted
	case errors.Is(err, salvage.ErrInUse):
		return exit.Refusef("%v", err)
	case err != nil:
		return err
	}
	record, code := render.Record{Type: "salvage", Message: "The salvaged data is " + r.Verdict() + ".", Data: r}, runs.ExitOK
	if !r.Complete {
		record.Level, code = "warn", exit.Partial
	}
	c.ui.Result(record.Message+"\n"+describeSalvage(r), record)
	return exit.With(code)
}

// connectForSalvage uses an inventory for a local directory only to look for backups, and only if there is one.
func (c *command) connectForSalvage(ctx context.Context, o salvage.Options) (engine.Look, func(), error) {
	isWanted := o.Host != "" || backup.IsChoice(o.Base) || c.target.Inventory != "" || c.target.Cluster != ""
	if isWanted {
		return c.openInventory(ctx, needs{cluster: o.Host != ""})
	}
	_, err := c.ui.Site.FindInventory(&c.target, "")
	if err == nil && o.Base == "" {
		look, closeLook, err := c.openInventory(ctx, needs{})
		if err == nil {
			return look, closeLook, nil
		}
		c.ui.Notice("note", "", "Note: backups are not searched, since the inventory cannot be used: "+prose.OneLine(err.Error()))
	}
	return engine.Look{}, func() {}, nil
}

func describeSalvage(r salvage.Report) string {
	var text strings.Builder
	fmt.Fprintf(&text, "It was made from %s.\n", r.Method())
	list := func(title string, lines []string, total int) {
		const most = 10
		if total > 0 {
			fmt.Fprintf(&text, "\n%s:\n  - %s\n", title, strings.Join(lines[:min(total, most)], "\n  - "))
		}
		if total > most {
			fmt.Fprintf(&text, "  - and %d more; see the report\n", total-most)
		}
	}
	var lost, doubtful []string
	for _, revisions := range r.Lost {
		lost = append(lost, revisions.String())
	}
	for _, k := range r.Doubtful {
		doubtful = append(doubtful, k.Key+": "+k.Reason)
	}
	list("Why it is partial", r.Problems, len(r.Problems))
	list("Revisions whose writes may be lost", lost, len(lost))
	list("Doubtful keys", doubtful, r.DoubtfulCount)
	if !r.Complete {
		text.WriteString("\nKeys that are not listed may be missing, outdated, or back after their deletion too: a lost page takes the names of its keys with it.\n")
	}
	list("Unproven", r.Unproven, len(r.Unproven))
	list("Notes", r.Notes, len(r.Notes))
	fmt.Fprintf(&text, "\nSnapshot: %s (%s)\nReport:   %s\n", r.Snapshot, size.Format(r.Size), salvage.ReportPath(r.Snapshot))
	fmt.Fprintf(&text, "\nLook into the snapshot, and then restore it:\n  %s\n  %s\n",
		advice.Command("keys", "ls", "--from", r.Snapshot), advice.Command("run", "restore-v3", "--var", "snapshot="+r.Snapshot))
	return text.String()
}
