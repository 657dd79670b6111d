package keyscmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/tasks/keyspace"
)

func (c *command) diffCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "diff [PATTERN]",
		Short: "compare the keys of two sources",
		Long: `Lists the keys that differ between --from and --to. Each of them is the live
cluster unless you pass it.

  -  removed: only --from has the key
  +  added: only --to has the key
  ~  changed: the values differ

Revisions and leases are not compared. The exit code is 0 also if keys differ.

` + patternHelp + "\n\n" + sourcesHelp,
		Example: `  etcdplay keys diff /service/ --from latest
  etcdplay keys diff /service/ --from 2026-12-23 --to 2026-12-24 --values`,
		Args: console.Takes(0, 1, "one pattern"),
		RunE: func(_ *cobra.Command, args []string) error {
			if c.spellFrom() == "" && c.to == "" {
				return exit.Usagef("For example: "+advice.Command("keys", "diff", "--from", "latest"), "Pass the source to compare with the live cluster.")
			}
			q := query{newReader: keyspace.NewReader, selected: findPattern(args), sources: []string{c.spellFrom(), c.to}}
			q.print = func(ctx context.Context, states []*keyspace.State) error {
				return c.printDifferences(ctx, states[0], states[1], q.selected)
			}
			return c.run(q)
		},
	}
	cmd.Flags().StringVar(&c.to, "to", "", "the `SOURCE` to compare with (default: live)")
	cmd.Flags().BoolVar(&c.values, "values", false, "also print the values, which may be secrets")
	return cmd
}

// change is how a key differs between two sources.
type change struct{ sign, word string }

var (
	removed   = change{"-", "removed"}
	added     = change{"+", "added"}
	changed   = change{"~", "changed"}
	unchanged = change{"", "unchanged"}
)

// classify also returns the name of the key.
func classify(p keyspace.Pair) (change, []byte) {
	switch {
	case p.To.Name == nil:
		return removed, p.From.Name
	case p.From.Name == nil:
		return added, p.To.Name
	case p.IsEqual():
		return unchanged, p.To.Name
	}
	return changed, p.To.Name
}

func (c *command) printDifferences(ctx context.Context, from, to *keyspace.State, pattern string) error {
	c.announce("From", from)
	c.announce("To", to)
	counts := map[change]int{}
	for p, err := range from.Compare(ctx, to) {
		if err != nil {
			return err
		}
		how, name := classify(p)
		counts[how]++
		if how == unchanged {
			continue
		}
		if err := c.printDifference(how, name, p); err != nil {
			return err
		}
	}
	c.out.explainQuotes()
	text := fmt.Sprintf("%d removed, %d added, %d changed, %d unchanged.", counts[removed], counts[added], counts[changed], counts[unchanged])
	if len(counts) == 0 {
		text = describeNoMatch(pattern)
	}
	data := fields{}
	for _, how := range []change{removed, added, changed, unchanged} {
		data[how.word] = counts[how]
	}
	c.out.remark(render.Record{Type: "key_summary", Message: text, Data: data})
	return nil
}

func (c *command) printDifference(how change, name []byte, p keyspace.Pair) error {
	if c.ui.JSON {
		return c.out.printRecord(makeDifferenceRecord(how, name, p, c.values))
	}
	text := how.sign + " " + c.out.formatName(name) + "\n"
	if c.values && how != added {
		text += c.out.formatValue("    - ", p.From.Value)
	}
	if c.values && how != removed {
		text += c.out.formatValue("    + ", p.To.Value)
	}
	return c.out.printText(text)
}

func makeDifferenceRecord(how change, name []byte, p keyspace.Pair, withValues bool) render.Record {
	data := fields{"change": how.word}
	data.setBytes("key", name)
	if how != added {
		data["from"] = describeKey(p.From, withValues)
	}
	if how != removed {
		data["to"] = describeKey(p.To, withValues)
	}
	return render.Record{Type: "key_difference", Message: how.sign + " " + keyspace.Show(name), Data: data}
}
