package keyscmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/keyspace"
)

func (c *command) listCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ls [PATTERN]",
		Short: "list keys",
		Long: `Lists the names of keys in sorted order, one on each line. With --values, each
name is followed by its value. The output of --values --json is an export, which
restore-keys and --from take as a source.

` + patternHelp + "\n\n" + sourcesHelp,
		Example: `  etcdplay keys ls /service/
  etcdplay keys ls '/registry/*/shop/' --from latest
  etcdplay keys ls /service/ --from snapshot.db --values`,
		Args: console.Takes(0, 1, "one pattern"),
		RunE: func(_ *cobra.Command, args []string) error { return c.run(c.queryPattern(args, c.printKeys)) },
	}
	cmd.Flags().BoolVar(&c.values, "values", false, "also print the values, which may be secrets")
	return cmd
}

func (c *command) printKeys(ctx context.Context, s *keyspace.State, pattern string) error {
	c.announce("Reading", s)
	var count int
	var bytes int64
	for k, err := range s.Keys(ctx) {
		if err != nil {
			return err
		}
		if err := c.printKey(k); err != nil {
			return err
		}
		count++
		bytes += int64(len(k.Name) + len(k.Value))
	}
	c.out.explainQuotes()
	text := fmt.Sprintf("%s, %s.", prose.Count(count, "key"), size.Format(bytes))
	if count == 0 {
		text = describeNoMatch(pattern)
	}
	c.out.remark(render.Record{Type: "key_summary", Message: text, Data: fields{"keys": count, "size": bytes}})
	return nil
}

func (c *command) printKey(k keyspace.Key) error {
	if c.ui.JSON {
		return c.out.printRecord(makeKeyRecord(k, c.values))
	}
	text := c.out.formatName(k.Name) + "\n"
	switch {
	case c.values && c.out.isTerminal:
		text += c.out.formatValue("    ", k.Value)
	case c.values: // as etcdctl get prints it
		text += c.out.formatValue("", k.Value)
	}
	return c.out.printText(text)
}
