package keyscmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/keyspace"
)

func (c *command) deletedCommand() *cobra.Command {
	var limit int
	cmd := &cobra.Command{
		Use:   "deleted [PATTERN]",
		Short: "list the deletions in the history",
		Long: `Lists the deletions in the cluster's history and its continuous backup, oldest
first, with the commands that show and restore their keys. Single keys of one
prefix that were deleted shortly after each other count as one deletion. Keys
with a lease are left out, because they expire all the time.

` + patternHelp + "\n\n" + sourcesHelp,
		Example: `  etcdplay keys deleted /service/
  etcdplay keys deleted --from latest --limit 0`,
		Args: console.Takes(0, 1, "one pattern"),
		RunE: func(_ *cobra.Command, args []string) error {
			return c.run(c.queryPattern(args, func(ctx context.Context, s *keyspace.State, pattern string) error {
				return c.printDeletions(ctx, s, pattern, limit)
			}))
		},
	}
	addLimitFlag(cmd, &limit, 10, "deletions, those with the most keys")
	return cmd
}

func (c *command) printDeletions(ctx context.Context, s *keyspace.State, pattern string, limit int) error {
	h, err := s.ReadRecordedHistory(ctx)
	if err != nil {
		return err
	}
	c.announceHistory(s, h.Oldest, h.Newest, h.Notes)
	all, err := h.ListDeletions(ctx)
	if err != nil {
		return err
	}
	shown := chooseLargest(all, limit)
	for _, d := range shown {
		if err := c.printDeletion(ctx, h, d); err != nil {
			return err
		}
	}
	text := prose.Count(len(all), "deletion") + "."
	switch {
	case len(all) == 0:
		text = explainNoDeletion(h, s, pattern)
	case len(shown) < len(all):
		text = fmt.Sprintf("Shown: %d of %d deletions, those with the most keys. Add --limit 0 to see all, or use a longer prefix.", len(shown), len(all))
	}
	c.out.remark(render.Record{Type: "key_summary", Message: text, Data: fields{"deletions": len(all), "shown": len(shown)}})
	return nil
}

// chooseLargest returns the limit deletions with the most keys, in their order. Of equal ones, it takes the newer.
func chooseLargest(all []keyspace.Deletion, limit int) []keyspace.Deletion {
	if limit == 0 || len(all) <= limit {
		return all
	}
	order := make([]int, len(all))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Or(all[b].Keys-all[a].Keys, b-a) })
	slices.Sort(order[:limit])
	var chosen []keyspace.Deletion
	for _, i := range order[:limit] {
		chosen = append(chosen, all[i])
	}
	return chosen
}

func (c *command) printDeletion(ctx context.Context, h *keyspace.History, d keyspace.Deletion) error {
	keys, source := keyspace.Select(d.Pattern, c.exact), d.Source.String()
	look := c.ui.Selection().Command(keys.Words("ls", "--from", source)...)
	var caveat string
	if !d.Source.NeedsCluster() { // that source also has the keys of later deletions
		look = c.ui.Selection().Command(keys.Words("diff", "--from", source, "--to", d.After.String())...)
		names, err := h.SpellDeleted(ctx, d)
		switch {
		case err != nil:
			return err
		case names != "":
			keys = keyspace.Select(names, true)
		default:
			caveat = "  That command also restores the keys of its prefix that were deleted later.\n"
		}
	}
	restore := c.spellRestore(keys, source)
	if !c.ui.JSON {
		return c.out.printText(fmt.Sprintf("%s\n  To look:    %s\n  To restore: %s\n%s\n", d.Text, look, restore, caveat))
	}
	data := fields{
		"first_revision": d.First, "last_revision": d.Last, "keys": d.Keys, "missing": d.Missing, "size": d.Size,
		"pattern": d.Pattern, "source": source, "look": look, "restore": restore,
	}
	if !d.Time.IsZero() {
		data["time"] = d.Time
	}
	data.setBytes("prefix", d.Prefix)
	data.setBytes("example", d.Example)
	return c.out.printRecord(render.Record{Type: "deletion", Message: d.Text, Data: data})
}

func explainNoDeletion(h *keyspace.History, s *keyspace.State, pattern string) string {
	keys := "key without a lease"
	if pattern != "" {
		keys = fmt.Sprintf("key that matches %s and has no lease", pattern)
	}
	if h.Oldest <= 1 && !h.HasGaps {
		return fmt.Sprintf("No %s was deleted.", keys)
	}
	text := fmt.Sprintf("No %s was deleted after revision %d.", keys, h.Oldest)
	if h.HasGaps {
		text = fmt.Sprintf("No %s was deleted in the revisions that are known.", keys)
	}
	if s.Source.NeedsCluster() {
		text += " To find an earlier deletion, compare with a backup: " + advice.Inline(keyspace.Select(cmp.Or(pattern, "*"), false).Words("diff", "--from", "latest")...)
	}
	return text
}
