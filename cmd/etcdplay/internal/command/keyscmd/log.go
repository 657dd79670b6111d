package keyscmd

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/keyspace"
)

func (c *command) logCommand() *cobra.Command {
	var since string
	p := logPrinter{command: c}
	cmd := &cobra.Command{
		Use:   "log [PATTERN]",
		Short: "list the changes of keys, to find the moment to restore",
		Long: `Lists the puts and deletions in the cluster's history and its continuous backup,
newest first. It ends with the command that undoes the newest change.
etcd stores no times, so only a change in the continuous backup has a time.
If the cluster is down, add --at latest.

` + patternHelp + "\n\n" + sourcesHelp,
		Example: `  etcdplay keys log /service/pg/config --values
  etcdplay keys log /service/ --since 2h`,
		Args: console.Takes(0, 1, "one pattern"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if cmd.Flags().Changed("since") {
				if p.since, err = keyspace.ParseSince(since, time.Now()); err != nil {
					return exit.Usagef("", "--since takes a duration such as 2h, or a time. %s", exit.Sentence(err))
				}
			}
			return c.run(c.queryPattern(args, p.print))
		},
	}
	cmd.Flags().StringVar(&since, "since", "", "leave out the changes before `TIME`, which may be a duration such as 2h")
	cmd.Flags().BoolVar(&c.values, "values", false, "also print the values, which may be secrets")
	addLimitFlag(cmd, &p.limit, 50, "changes, the newest")
	return cmd
}

// logPrinter prints one log.
type logPrinter struct {
	*command
	since time.Time
	limit int

	log          *keyspace.Log
	gaps         []keyspace.Gap // that are not printed yet
	total, shown int
	hasUntimed   bool
	isLive       bool
	undo         undo
}

func (p *logPrinter) print(ctx context.Context, s *keyspace.State, pattern string) (err error) {
	if p.log, err = s.ReadLog(ctx, p.since, p.values); err != nil {
		return err
	}
	p.announceHistory(s, p.log.Oldest, p.log.Newest, p.log.Notes)
	p.gaps, p.isLive = p.log.Gaps, s.Source.NeedsCluster()
	for change, err := range p.log.Changes(ctx) {
		if err != nil {
			return err
		}
		p.undo.consider(change, pattern)
		if err := p.add(change); err != nil {
			return err
		}
	}
	p.printGaps(0)
	if p.hasUntimed && !p.since.IsZero() {
		p.warn([]string{"changes without a time are not in a continuous backup, and are listed unless they are known to be older than --since"})
	}
	return p.printEnd(pattern)
}

func (p *logPrinter) add(c keyspace.Change) error {
	p.total++
	if p.limit != 0 && p.shown == p.limit {
		return nil
	}
	p.shown++
	p.hasUntimed = p.hasUntimed || c.Time.IsZero()
	p.printGaps(c.Modified)
	if p.ui.JSON {
		return p.out.printRecord(p.makeRecord(c))
	}
	return p.out.printText(p.formatChange(c))
}

// printGaps prints the gaps that end at a revision or later.
func (p *logPrinter) printGaps(revision int64) {
	for ; len(p.gaps) > 0 && p.gaps[0].Last >= revision; p.gaps = p.gaps[1:] {
		gap := p.gaps[0]
		text := fmt.Sprintf("Gap: revisions %d to %d are compacted, and were not read from a continuous backup. Their changes may be missing.", gap.First, gap.Last)
		p.out.remark(render.Record{Level: "warn", Type: "gap", Message: text, Data: fields{"first_revision": gap.First, "last_revision": gap.Last}})
	}
}

func nameChange(c keyspace.Change) string {
	if c.Deleted {
		return "delete"
	}
	return "put"
}

func (p *logPrinter) formatChange(c keyspace.Change) (text string) {
	width := max(len("REVISION"), len(fmt.Sprint("at:", p.log.Newest)))
	row := func(revision any, at, change, before, key string) string {
		return fmt.Sprintf("%*v  %-21s  %-6s  %-*s  %s\n", width, revision, at, change, width, before, key)
	}
	if p.shown == 1 {
		text = row("REVISION", "TIME", "CHANGE", "BEFORE", "KEY")
	}
	at, before, key := "-", "-", keyspace.Show(c.Name)
	if !c.Time.IsZero() {
		at = c.Time.Format(time.RFC3339)
	}
	if c.Late {
		at = "<" + at
	}
	if source, ok := p.log.Before(c); ok {
		before = source.String()
	}
	if c.Version == 1 {
		key += " (new)"
	}
	if c.Leased {
		key += " (lease)"
	}
	text += row(c.Modified, at, nameChange(c), before, key)
	if p.values && !c.Deleted {
		text += p.out.formatValue("    ", c.Value)
	}
	return text
}

func (p *logPrinter) makeRecord(c keyspace.Change) render.Record {
	data := fields{}
	if !c.Deleted {
		data = describeKey(c.Key, p.values)
		data["size"] = c.Size
	}
	data["revision"], data["change"] = c.Modified, nameChange(c)
	data.setBytes("key", c.Name)
	if !c.Time.IsZero() {
		data["time"], data["late"] = c.Time, c.Late
	}
	before, hasBefore := p.log.Before(c)
	if hasBefore {
		data["before"] = before.String()
	}
	if hasBefore && canUndo(c) {
		data["restore"] = p.spellOverwrite(keyspace.Select(keyspace.SpellKeys(c.Name), true), before.String())
	}
	text := fmt.Sprintf("%s %s at revision %d", nameChange(c), keyspace.Show(c.Name), c.Modified)
	return render.Record{Type: "key_change", Message: text, Data: data}
}

// printEnd prints the totals, and how to undo the newest change that can be undone.
func (p *logPrinter) printEnd(pattern string) error {
	all := keyspace.Select(cmp.Or(pattern, "*"), p.exact)
	text, data := prose.Count(p.total, "change"), fields{"changes": p.total, "shown": p.shown}
	if !p.since.IsZero() {
		text += " since " + p.since.UTC().Format(time.RFC3339)
		data["since"] = p.since.UTC()
	}
	text += "."
	if p.shown < p.total {
		text += fmt.Sprintf(" Shown: the newest %d. Add --limit 0 to see all, or use a longer prefix.", p.shown)
	}
	var title, restore string
	if p.undo.names != nil {
		if before, ok := p.log.Before(p.undo.change); ok {
			title, restore = p.spellUndo(all, before)
			data["restore"] = restore
		} else {
			text += fmt.Sprintf(" The state before revision %d is not in this history. To compare with a backup: %s",
				p.undo.change.Modified, advice.Inline(all.Words("diff", "--from", "latest")...))
		}
	}
	p.out.remark(render.Record{Type: "key_summary", Message: text, Data: data})
	if restore == "" || p.ui.JSON {
		return nil
	}
	return p.out.printText(fmt.Sprintf("\n%s\n  %s\n", title, restore))
}
