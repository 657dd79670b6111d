package keyscmd

import (
	"context"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/keyspace"
)

func (c *command) topCommand() *cobra.Command {
	var limit int
	cmd := &cobra.Command{
		Use:   "top [PATTERN]",
		Short: "show which prefixes and keys fill the database",
		Long: `Shows the largest prefixes, the largest keys, and the keys that are rewritten most.

SIZE is that of the names and values that exist now. WITH HISTORY adds old
revisions and deleted keys, which stay in the database until a compaction.
WRITES and DELETIONS are those in that history. VERSION counts all writes since
the key was created.

` + patternHelp + "\n\n" + sourcesHelp,
		Example: `  etcdplay keys top
  etcdplay keys top /registry/events/ --limit 30
  etcdplay keys top --from /var/lib/etcd`,
		Args: console.Takes(0, 1, "one pattern"),
		RunE: func(_ *cobra.Command, args []string) error {
			return c.run(c.queryPattern(args, func(ctx context.Context, s *keyspace.State, pattern string) error {
				return c.printTop(ctx, s, pattern, limit)
			}))
		},
	}
	addLimitFlag(cmd, &limit, 10, "lines in each table")
	return cmd
}

// usageTable is one list of a keyspace.Top.
type usageTable struct {
	title, recordType string
	isOfKeys          bool
	entries           []keyspace.Usage
}

func (c *command) printTop(ctx context.Context, s *keyspace.State, pattern string, limit int) error {
	h, err := s.ReadHistory(ctx)
	if err != nil {
		return err
	}
	c.announceHistory(s, h.Oldest, h.Newest, h.Notes)
	top, err := h.Measure(ctx, limit)
	if err != nil {
		return err
	}
	all := top.All
	summary := render.Record{Type: "key_summary", Data: describeUsage(all)}
	if all.TotalSize == 0 {
		summary.Message = describeNoMatch(pattern)
		c.out.remark(summary)
		return nil
	}
	summary.Message = fmt.Sprintf("%s, %s. With the history of %s and %s: %s.", prose.Count(int(all.Keys), "key"), size.Format(all.Size),
		prose.Count(int(all.Writes), "write"), prose.Count(int(all.Deletions), "deletion"), size.Format(all.TotalSize))
	tables := []usageTable{
		{"Largest prefixes", "large_prefix", false, top.Prefixes},
		{"Largest keys", "large_key", true, top.Largest},
		{"Most rewritten keys", "rewritten_key", true, top.Rewritten},
	}
	if c.ui.JSON {
		return c.printUsageRecords(tables, summary)
	}
	var text strings.Builder
	text.WriteString(summary.Message + "\n")
	for _, t := range tables {
		text.WriteString(t.format())
	}
	return c.out.printText(text.String())
}

func (c *command) printUsageRecords(tables []usageTable, summary render.Record) error {
	for _, t := range tables {
		for _, u := range t.entries {
			data := describeUsage(u)
			if t.isOfKeys {
				data.setBytes("key", u.Name)
				data["version"] = u.Version
			} else {
				data.setBytes("prefix", u.Name)
			}
			if err := c.out.printRecord(render.Record{Type: t.recordType, Message: keyspace.Show(u.Name), Data: data}); err != nil {
				return err
			}
		}
	}
	return c.out.printRecord(summary)
}

func describeUsage(u keyspace.Usage) fields {
	return fields{"keys": u.Keys, "size": u.Size, "size_with_history": u.TotalSize, "writes": u.Writes, "deletions": u.Deletions}
}

// format returns nothing for an empty table. The names come last, since one may be very long.
func (t usageTable) format() string {
	if len(t.entries) == 0 {
		return ""
	}
	var text strings.Builder
	fmt.Fprintf(&text, "\n%s:\n", t.title)
	columns := tabwriter.NewWriter(&text, 0, 0, 2, ' ', tabwriter.AlignRight)
	lastColumns := "KEYS\t  PREFIX"
	if t.isOfKeys {
		lastColumns = "VERSION\t  KEY"
	}
	fmt.Fprintf(columns, "SIZE\tWITH HISTORY\tWRITES\tDELETIONS\t%s\n", lastColumns)
	for _, u := range t.entries {
		count := u.Keys
		if t.isOfKeys {
			count = u.Version
		}
		fmt.Fprintf(columns, "%s\t%s\t%d\t%d\t%d\t  %s\n", size.Format(u.Size), size.Format(u.TotalSize), u.Writes, u.Deletions, count, keyspace.Show(u.Name))
	}
	_ = columns.Flush() // a strings.Builder never fails
	return text.String()
}
